import { isLoopback } from '../options/members.js';
import type { ServerOptions } from '../options/resolve-options.js';
import type { PolicyContent } from './policy.js';

/** How open a server is. */
export interface PolicyStatus {
  /** The first 8 digits of the SHA-256 of the policy in force; empty without one. */
  readonly digest: string;
  readonly enforced: boolean;
  /** It listens beyond loopback, and enforces no policy. */
  readonly openToEverybody: boolean;
}

/** What a server says at each start and each new policy: what is open, and who cannot get in. */
export function warningsOf(
  { host, tls, auth }: ServerOptions,
  { enforce, owners }: PolicyContent,
): { readonly event: string; readonly message: string }[] {
  const hasPolicy = auth.policyFile !== undefined;
  const warnings = [];
  if (!enforce && !isLoopback(host)) {
    const needsCertificate = tls.clientCertificates === 'required' && tls.mode !== 'off' && tls.mode !== 'optional';
    const who = needsCertificate ? 'anyone with a certificate of tls.caFile' : 'anyone who reaches this server';
    const cure = hasPolicy ? 'take "enforce: false" out of the policy' : 'give it an auth.policyFile';
    warnings.push({ event: 'open_to_everybody', message: `${who} may do everything: ${cure}` });
  }
  const unusable = [
    hasPolicy &&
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
  for (const message of unusable) if (message !== false) warnings.push({ event: 'credentials_do_not_count', message });
  return warnings;
}
