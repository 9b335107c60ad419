import { X509Certificate } from 'node:crypto';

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
 * One entry of `subjectAltName`. Node.js writes a value with a comma or a quote as a JSON string,
 * so a split at commas could find a second name within one (CVE-2021-44532).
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

/** The extended key usages that TLS asks for (RFC 5280). */
export const KEY_USAGES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;

/** A certificate that names no use is good for all. */
export function hasUse(certificate: X509Certificate, use: keyof typeof KEY_USAGES): boolean {
  return (certificate.keyUsage as string[] | undefined)?.includes(KEY_USAGES[use]) ?? true;
}

/**
 * The certificates of a PEM text. Throws when there is none, or one is damaged: Node.js passes over
 * that in a list of authorities, and then trusts fewer than it was told to.
 */
export function certificatesIn(text: string, file: string): [X509Certificate, ...X509Certificate[]] {
  const blocks = text.split(/(?=-----BEGIN )/).filter((block) => /^-----BEGIN (?:\w+ )?CERTIFICATE-/.test(block));
  const [first, ...rest] = blocks.map((block, at) => {
    try {
      return new X509Certificate(block);
    } catch (cause) {
      throw new Error(`certificate ${at + 1} of ${file} is damaged or cut off`, { cause });
    }
  });
  const instead = text.includes('PRIVATE KEY-') ? ', but a key: are the files swapped?' : ' (BEGIN CERTIFICATE)';
  if (first === undefined) throw new Error(`${file} holds no PEM text of a certificate${instead}`);
  return [first, ...rest];
}
