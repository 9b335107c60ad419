import { certificatesIn, hasUse } from '../certificates/certificate-facts.js';
import { checkName } from '../certificates/check-name.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { TlsMaterial } from './tls-files.js';

/**
 * Returns why peers with the same options would reject this server's certificate, or undefined.
 * Established peer connections would hide such an error until the next restart. This is only for
 * diagnostics: OpenSSL does the real verification.
 */
export function whyPeersWouldReject(
  { pems }: TlsMaterial,
  { tls, members, serverId }: ServerOptions,
): string | undefined {
  if (members.size === 1 || tls.peers === 'off') return undefined;
  const chain = certificatesIn(pems.cert, 'tls.certFile');
  const [own] = chain;
  const authorities = pems.ca === undefined ? undefined : certificatesIn(pems.ca, 'tls.caFile');
  const isSigned = authorities?.some(({ publicKey }) => chain.some((link) => link.verify(publicKey)));
  if (isSigned === false) return 'its certificate is not signed by any CA in tls.caFile';
  if (!hasUse(own, 'server')) return 'its certificate lacks the extended key usage serverAuth';
  if (tls.clientCertificates === 'required' && !hasUse(own, 'client'))
    return 'its certificate lacks the extended key usage clientAuth';
  return checkName(members.get(serverId)?.host ?? '', own)?.message;
}
