import type { X509Certificate } from 'node:crypto';
import { isIP } from 'node:net';
import { checkServerIdentity } from 'node:tls';

/**
 * Returns an error unless the certificate's SANs include a member's host. The common name is
 * ignored, although Node.js would fall back to it.
 */
export function checkName(host: string, certificate: X509Certificate): Error | undefined {
  const fields = certificate.toLegacyObject();
  const isNamed =
    isIP(host) === 0
      ? checkServerIdentity(host, { ...fields, subject: { ...fields.subject, CN: '' } }) === undefined
      : certificate.checkIP(host.replace(/%.*/, '')) !== undefined;
  if (isNamed) return undefined;
  return new Error(
    `its certificate is for ${certificate.subjectAltName ?? 'no host'} and not ${host}, which is its host in members`,
  );
}
