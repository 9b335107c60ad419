import { certificatesIn, hasUse } from '../certificates/certificate-facts.js';
import { checkName } from '../certificates/check-name.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { TlsMaterial } from './tls-files.js';

/**
 * Why other servers with the same options would refuse this server's certificate. Links that stand
 * hide such a mistake until the next restart. It is for a warning only: OpenSSL decides.
 */
export function whyUnfitForPeers({ pems }: TlsMaterial, { tls, members, serverId }: ServerOptions): string | undefined {
  if (members.size === 1 || tls.peers === 'off') return undefined;
  const chain = certificatesIn(pems.cert, 'tls.certFile');
  const [own] = chain;
  const authorities = pems.ca === undefined ? undefined : certificatesIn(pems.ca, 'tls.caFile');
  const isVouchedFor = authorities?.some(({ publicKey }) => chain.some((link) => link.verify(publicKey)));
  if (isVouchedFor === false) return 'no authority in tls.caFile vouches for its certificate';
  if (!hasUse(own, 'server')) return 'its certificate lacks the use serverAuth';
  if (tls.clientCertificates === 'required' && !hasUse(own, 'client'))
    return 'its certificate lacks the use clientAuth';
  return checkName(members.get(serverId)?.host ?? '', own)?.message;
}
