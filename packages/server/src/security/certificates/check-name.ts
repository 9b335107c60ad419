import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';

/**
 * An error unless the certificate names the host of a member. A common name does not count, though
 * Node.js would fall back on it.
 */
export function checkName(host: string, certificate: X509Certificate): Error | undefined {
  const fields = certificate.toLegacyObject();
  const isNamed =
    isIP(host) === 0
      ? checkServerIdentity(host, { ...fields, subject: { ...fields.subject, CN: '' } }) === undefined
      : certificate.checkIP(host.replace(/%.*/, '')) !== undefined;
  if (isNamed) return undefined;
  return new Error(`its certificate names ${certificate.subjectAltName ?? 'no host'}, and not ${host} as in members`);
}
