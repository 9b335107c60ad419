import { X509Certificate } from 'node:crypto';
import { readCertificates } from '@zkl/wire';

/** The identity and the expiry time stated in a certificate. */
export interface CertificateInfo {
  /** The DNS names and URIs among the subject alternative names, not normalized. */
  readonly names: readonly string[];
  /** The IP addresses among the subject alternative names. */
  readonly addresses: readonly string[];
  /** Used only in messages, never for authentication. */
  readonly commonName: string | undefined;
  /** The distinguished name of the issuer. Used only for metrics. */
  readonly issuer: string;
  /** When the certificate expires, in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/**
 * Matches one entry of `subjectAltName`. Node.js encodes a value that contains a comma or a quote
 * as a JSON string, so splitting at commas would let one name inject another (CVE-2021-44532).
 */
const ALT_NAME = /([^:,"]+):((?:"(?:[^"\\]|\\.)*"|[^,"])*)(?:, |$)/gy;

/** Extracts the names and the expiry time of a certificate, without verifying its signature. */
export function certificateInfoOf(certificate: X509Certificate): CertificateInfo {
  const entries = [...(certificate.subjectAltName ?? '').matchAll(ALT_NAME)];
  const valuesOf = (...kinds: string[]): string[] =>
    entries.filter(([, kind = '']) => kinds.includes(kind)).map(([, , value = '']) => unquote(value));
  return {
    names: valuesOf('DNS', 'URI'),
    addresses: valuesOf('IP Address'),
    commonName: /^CN=(.*)$/m.exec(certificate.subject)?.[1],
    issuer: certificate.issuer,
    expiresAtMs: Date.parse(certificate.validTo),
  };
}

function unquote(value: string): string {
  return value.startsWith('"') ? (JSON.parse(value) as string) : value;
}

/** The OIDs of the extended key usages serverAuth and clientAuth (RFC 5280). */
export const KEY_USAGES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;

/**
 * Whether a certificate has an extended key usage. A certificate without that extension allows all
 * usages.
 */
export function hasUse(certificate: X509Certificate, use: keyof typeof KEY_USAGES): boolean {
  return (certificate.keyUsage as string[] | undefined)?.includes(KEY_USAGES[use]) ?? true;
}

/**
 * Parses all certificates in a PEM text. Throws if there is none or if one is corrupt, because
 * Node.js would silently skip a corrupt CA and trust fewer CAs than configured.
 */
export function certificatesIn(text: string, file: string): [X509Certificate, ...X509Certificate[]] {
  return readCertificates(text, file, X509Certificate);
}
