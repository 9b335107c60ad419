import type { Logger } from '../../base/logging/logger.ts';
import { isLoopback } from '../../options/parse-member-addresses.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import { ANYONE } from './caller.ts';
import type { Policy, PolicyContent } from './policy.ts';
import { READ, WRITE } from './rights.ts';

/** Whether, and with which policy, a server restricts access. */
export interface PolicyStatus {
  /**
   * The first 8 hex digits of the SHA-256 of the current policy, or empty if there is no policy.
   */
  readonly digest: string;
  readonly enforced: boolean;
  /**
   * True if the server listens on a non-loopback address, and either enforces no policy or does not
   * authenticate its peers.
   */
  readonly openToEverybody: boolean;
}

/**
 * Whether peers are accepted without a secret. This bypasses the policy, because a peer can forward
 * writes and read the log without any grant.
 */
function takesAnyPeer({ members, peerSecret, peerSecretFile }: ServerOptions): boolean {
  return members.size > 1 && (peerSecret ?? peerSecretFile) === undefined;
}

/** Computes the access-control status from the options and the current policy. */
export function statusOf(options: ServerOptions, { digest, enforce }: PolicyContent): PolicyStatus {
  return {
    digest,
    enforced: enforce,
    openToEverybody: (!enforce || takesAnyPeer(options)) && !isLoopback(options.host),
  };
}

/**
 * Why a ZooKeeper ACL at `path` would protect nothing on this server, and how to fix that.
 * Undefined if it protects the znode. Only the ZooKeeper protocol enforces ACLs, so strangers must
 * have no access through any other.
 *
 * @param policy - Undefined if the server has none.
 */
export function aclBypass(options: ServerOptions, policy: Policy | undefined, path: string): string | undefined {
  if (isLoopback(options.host)) return undefined;
  const fix = 'enforce a policy (auth.policyFile) that gives "anyone" no right but "zookeeper" there';
  const anyone = policy?.content.enforce === true ? policy.caller(ANYONE) : undefined;
  if (anyone === undefined || anyone.mayAt(READ, path) || anyone.mayAt(WRITE, path)) {
    return `anyone can bypass it with zkl's own protocols: ${fix}`;
  }
  return takesAnyPeer(options) ? 'anyone can bypass it by impersonating a peer: set peerSecretFile' : undefined;
}

/**
 * Warns about unprotected access and about credentials that cannot work. Called at startup and
 * after each policy reload.
 */
export function logWarnings(logger: Logger, options: ServerOptions, { enforce, owners }: PolicyContent): void {
  const { host, tls, auth } = options;
  const hasPolicy = auth.policyFile !== undefined;
  if (hasPolicy && !enforce && !isLoopback(host)) {
    const needsCertificate = tls.clientCertificates === 'required' && tls.mode !== 'off' && tls.mode !== 'optional';
    const who = needsCertificate
      ? 'anyone with a certificate signed by tls.caFile'
      : 'anyone who can reach this server';
    logger.warn({ event: 'open_to_everybody' }, `${who} has full access: remove "enforce: false" from the policy`);
  }
  if (hasPolicy && takesAnyPeer(options)) {
    const message =
      'anyone who can reach this server can impersonate a peer and bypass the policy: set peerSecretFile on all servers';
    logger.warn({ event: 'peers_without_secret' }, message);
  }
  for (const message of unusableCredentials(options, owners)) {
    logger.warn({ event: 'credentials_do_not_count' }, message);
  }
}

function unusableCredentials({ host, tls, auth }: ServerOptions, owners: PolicyContent['owners']): string[] {
  const unusable = [
    owners.token.size + owners.subject.size > 0 &&
      tls.mode === 'off' &&
      !isLoopback(host) &&
      'bearer tokens from other machines are rejected without TLS: set tls.mode',
    owners.certificate.size > 0 &&
      (tls.mode === 'off' || tls.clientCertificates === 'none') &&
      'the policy lists client certificates, but this server does not request any: set tls.mode and tls.clientCertificates',
    owners.subject.size > 0 &&
      auth.jwksFile === undefined &&
      'the policy lists JWT subjects, but this server has no keys to verify JWTs: set auth.jwksFile',
  ];
  return unusable.filter((message) => message !== false);
}
