import { isRoot, isValidNow } from '../certificates/certificate-chain.ts';
import { hasUse } from '../certificates/certificate-info.ts';
import { checkName } from '../certificates/check-host-name.ts';
import { isWildcard } from '../../options/member-options.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { selfHandshake, type HandshakeOutcome } from './self-handshake.ts';
import type { TlsMaterial } from './tls-files.ts';

/** Something that is wrong with the TLS files of a server. */
export interface TlsProblem {
  readonly message: string;
  /** Whether `config check` fails. Otherwise it warns. */
  readonly failsCheck: boolean;
  /** Whether the server refuses to start, or to reload the files. Otherwise it logs the message. */
  readonly isRefused: boolean;
  /** Whether peers will refuse the certificate for another reason than its dates. */
  readonly isRefusedByPeers?: boolean;
}

const NO_ROOT =
  'tls.caFile contains no root CA, and an intermediate CA alone verifies nothing: add the self-signed root certificate';

/**
 * Tests the files with a real handshake. Established peer connections would hide an error until the
 * next restart.
 *
 * Most problems are only logged, because peers and clients may trust other CAs than this server
 * does, and because a refused reload would keep trusting a CA that the operator has removed.
 *
 * @param before - On a reload, the material that is in effect.
 */
export async function findTlsProblems(
  material: TlsMaterial,
  options: ServerOptions,
  before?: TlsMaterial,
): Promise<TlsProblem[]> {
  const certificates = options.tls.clientCertificates === 'required' ? 'required' : 'none';
  const outcome = await selfHandshake(material, { role: 'server', certificates });
  return [
    validityProblem(material, options, outcome, before),
    handshakeProblem(material, options, outcome, before !== undefined),
  ].filter((problem) => problem !== undefined);
}

function validityProblem(
  { chain, presented, pems }: TlsMaterial,
  { tls }: ServerOptions,
  { distrust }: HandshakeOutcome,
  before: TlsMaterial | undefined,
): TlsProblem | undefined {
  const at = chain.findIndex((link) => !isValidNow(link));
  const link = chain[at];
  if (link === undefined) return undefined;
  // Clients may have a newer copy of a CA that the server does not present. If the root is unknown,
  // a CA above the direct issuer may be a cross-certificate that clients do not need.
  const isPresented = !isRoot(link) && presented.some(({ subject }) => subject === link.subject);
  const isCertain = at === 0 || (distrust !== undefined && isPresented && (at === 1 || chain.some(isRoot)));
  const which = at === 0 ? '' : `the CA ${JSON.stringify(link.subject)} in the chain of `;
  return {
    message:
      `${which}tls.certFile ${tls.certFile ?? ''} is not valid now: it is valid from ${link.validFrom} to ${link.validTo}, ` +
      `so clients and peers ${isCertain ? 'will' : 'may'} reject it`,
    failsCheck: isCertain,
    // At startup there is no alternative, and the machine's clock may not be set yet.
    isRefused: isCertain && before !== undefined && before.pems.cert !== pems.cert,
  };
}

function handshakeProblem(
  material: TlsMaterial,
  { tls, members, join, isInitial, ownAddress, acceptsNewMembers }: ServerOptions,
  outcome: HandshakeOutcome,
  isReload: boolean,
): TlsProblem | undefined {
  const failure = outcome.failure && `a TLS handshake with its certificate and key fails (${outcome.failure})`;
  const noRoot = outcome.distrust && whyNoRoot(material, isReload);
  const [own] = material.chain;
  const noUse = hasUse(own, 'server') ? undefined : 'its certificate lacks the extended key usage serverAuth';
  const isSingle = members.size === 1 && isInitial && join.length === 0;
  if (isSingle || tls.peers === 'off') {
    const reason = failure ?? noUse ?? (tls.clientCertificates === 'none' ? undefined : noRoot);
    if (reason !== undefined)
      return { message: `TLS connections with clients may fail: ${reason}`, failsCheck: false, isRefused: false };
    if (tls.peers === 'off' || !acceptsNewMembers) return undefined;
  }
  const noClientUse =
    tls.clientCertificates === 'required' && !hasUse(own, 'client')
      ? 'with tls.clientCertificates required, its certificate needs both serverAuth and clientAuth'
      : undefined;
  const wrongName = checkName(ownAddress.host, own)?.message;
  // Peers know a server with a wildcard address by some other name.
  const hasName = !isWildcard(ownAddress.host);
  // These problems do not depend on which CAs a peer trusts.
  const certain = failure ?? noRoot ?? noUse ?? noClientUse ?? (hasName ? wrongName : undefined);
  const likely = certain ?? whyRejected(outcome, material);
  const reason = likely ?? wrongName;
  if (reason === undefined) return undefined;
  const failsCheck = tls.peers === 'required' && likely !== undefined && (hasName || !isSingle);
  const choice = failsCheck ? '. Fix that, or allow clear text between servers with tls.peers: optional' : '';
  return {
    message: `new TLS connections with peers will fail: ${reason}${choice}`,
    failsCheck,
    isRefusedByPeers: failsCheck && material.chain.every(isValidNow),
    // The options of a single server do not show whether others have joined, so it must start.
    isRefused: failsCheck && certain !== undefined && !isSingle,
  };
}

/** Returns why `tls.caFile` cannot verify any certificate at all, or undefined. */
function whyNoRoot({ trusted, pems }: TlsMaterial, isClockSet: boolean): string | undefined {
  // OpenSSL also ends a chain at a certificate that has explicit trust settings.
  if (pems.ca === undefined || pems.ca.includes('BEGIN TRUSTED')) return undefined;
  const roots = trusted.filter(isRoot);
  if (roots.length === 0) return NO_ROOT;
  return isClockSet && !roots.some(isValidNow) ? 'no root CA in tls.caFile is valid now' : undefined;
}

function whyRejected({ distrust, refusal }: HandshakeOutcome, { trusted, presented }: TlsMaterial): string | undefined {
  if (distrust === undefined) return refusal;
  // Without key identifiers, OpenSSL tries only one CA of the issuer's name.
  const isAmbiguous = presented.some((link) => {
    const named = trusted.filter(({ subject }) => subject === link.issuer);
    return named.length > 1 && named.some(({ publicKey }) => link.verify(publicKey));
  });
  if (isAmbiguous && distrust === 'CERT_SIGNATURE_FAILURE')
    return 'two CAs in tls.caFile have the same name: give the new CA another name, or issue certificates with an authority key identifier';
  return /^UNABLE_TO_|SELF_SIGNED|SIGNATURE/.test(distrust)
    ? `its certificate is not signed by any CA in tls.caFile, or a CA of its chain is missing (${distrust}): if an intermediate CA issued it, append that CA to tls.certFile`
    : `its certificate chain is not accepted (${distrust})`;
}
