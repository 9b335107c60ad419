import { pemText } from '@zkl/wire';
import { readTextFile } from '../../base/files/read-text-file.ts';
import { CertificateError } from './certificate-error.ts';
import { certificatesIn, certificateInfoOf, hasUse } from './certificate-info.ts';

/** A summary of a certificate for display. */
export interface CertificateDescription {
  readonly subject: string;
  readonly issuer: string;
  /** DNS names, URIs and IP addresses. */
  readonly names: readonly string[];
  readonly uses: readonly ('authority' | 'server' | 'client')[];
  readonly validFrom: Date;
  readonly validUntil: Date;
  /** The SHA-256 fingerprint of the certificate. */
  readonly fingerprint: string;
}

/**
 * Describes each certificate in a PEM file.
 *
 * @throws {@link CertificateError} if the file cannot be read or contains no certificate.
 */
export async function describeCertificates(file: string): Promise<CertificateDescription[]> {
  try {
    return certificatesIn(await readTextFile('certificate', file, pemText), file).map((certificate) => {
      const { names, addresses, expiresAtMs } = certificateInfoOf(certificate);
      const uses = (['server', 'client'] as const).filter((use) => hasUse(certificate, use));
      return {
        subject: inOneLine(certificate.subject),
        issuer: inOneLine(certificate.issuer),
        names: [...names, ...addresses],
        uses: certificate.ca ? ['authority'] : uses,
        validFrom: new Date(certificate.validFrom),
        validUntil: new Date(expiresAtMs),
        fingerprint: certificate.fingerprint256,
      };
    });
  } catch (cause) {
    throw new CertificateError((cause as Error).message, 'Give the path of a PEM file, such as ca.pem.', { cause });
  }
}

/** Joins a distinguished name into one line. Node.js returns undefined for an empty name. */
function inOneLine(name: string | undefined): string {
  return name?.replaceAll('\n', ', ') ?? '';
}
