import type { Logger } from '../../base/logger.js';
import { isLoopback } from '../../options/members.js';
import type { ServerOptions } from '../../options/resolve-options.js';
import type { PolicyContent } from './policy.js';

/** How open a server is. */
export interface PolicyStatus {
  /** The first 8 digits of the SHA-256 of the policy in force; empty without one. */
  readonly digest: string;
  readonly enforced: boolean;
  /** It listens beyond loopback, and enforces no policy or takes anyone for a server. */
  readonly openToEverybody: boolean;
}

/** Who is taken for a server forwards writes and reads the log, and no grant is asked for. */
function takesAnyPeer({ members, peerSecret, peerSecretFile }: ServerOptions): boolean {
  return members.size > 1 && (peerSecret ?? peerSecretFile) === undefined;
}

/** How open a server is with these options and this policy. */
export function statusOf(options: ServerOptions, { digest, enforce }: PolicyContent): PolicyStatus {
  return {
    digest,
    enforced: enforce,
    openToEverybody: (!enforce || takesAnyPeer(options)) && !isLoopback(options.host),
  };
}

/** What a server says at each start and each new policy: what is open, and who cannot get in. */
export function logWarnings(logger: Logger, options: ServerOptions, { enforce, owners }: PolicyContent): void {
  const { host, tls, auth } = options;
  const hasPolicy = auth.policyFile !== undefined;
  if (!enforce && !isLoopback(host)) {
    const needsCertificate = tls.clientCertificates === 'required' && tls.mode !== 'off' && tls.mode !== 'optional';
    const who = needsCertificate ? 'anyone with a certificate of tls.caFile' : 'anyone who reaches this server';
    const cure = hasPolicy ? 'take "enforce: false" out of the policy' : 'give it an auth.policyFile';
    logger.warn({ event: 'open_to_everybody' }, `${who} may do everything: ${cure}`);
  }
  if (hasPolicy && takesAnyPeer(options)) {
    const message =
      'anyone who reaches this server can pose as another server, and so pass by the policy: give all servers a peerSecretFile';
    logger.warn({ event: 'peers_without_secret' }, message);
  }
  for (const message of unusableCredentials(options, owners)) {
    logger.warn({ event: 'credentials_do_not_count' }, message);
  }
}

function unusableCredentials({ host, tls, auth }: ServerOptions, owners: PolicyContent['owners']): string[] {
  const unusable = [
    auth.policyFile !== undefined &&
      tls.mode === 'off' &&
      !isLoopback(host) &&
      'tokens from other machines are refused without TLS: set tls.mode',
    owners.certificate.size > 0 &&
      (tls.mode === 'off' || tls.clientCertificates === 'none') &&
      'the policy names certificates, and this server asks for none: set tls.mode and tls.clientCertificates',
    owners.subject.size > 0 &&
      auth.jwksFile === undefined &&
      'the policy names subjects, and this server has no keys for signed tokens: set auth.jwksFile',
  ];
  return unusable.filter((message) => message !== false);
}
