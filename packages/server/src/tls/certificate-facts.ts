import type { X509Certificate } from 'node:crypto';

/** What a certificate says of its owner. */
export interface CertificateFacts {
  /** Its DNS names and URIs, as they are written. */
  readonly names: readonly string[];
  /** Its IP addresses. */
  readonly addresses: readonly string[];
  /** For messages only: it proves nothing. */
  readonly commonName: string | undefined;
  /** When it expires, in milliseconds since 1970. */
  readonly expiresAtMs: number;
}

/**
 * One entry of `subjectAltName`. Node.js writes a value with a comma or a quote as a JSON string, so
 * a split at commas could find a second name within one (CVE-2021-44532).
 */
const ALT_NAME = /([^:,"]+):((?:"(?:[^"\\]|\\.)*"|[^,"])*)(?:, |$)/gy;

/** Reads a certificate. It does not judge whether anybody vouches for it. */
export function factsOf(certificate: X509Certificate): CertificateFacts {
  const entries = [...(certificate.subjectAltName ?? '').matchAll(ALT_NAME)];
  const valuesOf = (...kinds: string[]): string[] =>
    entries.filter(([, kind = '']) => kinds.includes(kind)).map(([, , value = '']) => unquote(value));
  return {
    names: valuesOf('DNS', 'URI'),
    addresses: valuesOf('IP Address'),
    commonName: /^CN=(.*)$/m.exec(certificate.subject)?.[1],
    expiresAtMs: Date.parse(certificate.validTo),
  };
}

function unquote(value: string): string {
  return value.startsWith('"') ? (JSON.parse(value) as string) : value;
}
