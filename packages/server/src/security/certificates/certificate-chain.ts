import type { X509Certificate } from 'node:crypto';

/** A certificate, followed by its issuers. */
export type Chain = readonly [X509Certificate, ...X509Certificate[]];

/** Whether a certificate is its own issuer. OpenSSL ends a chain only at such a certificate. */
export function isRoot(certificate: X509Certificate): boolean {
  return certificate.subject === certificate.issuer || certificate.checkIssued(certificate);
}

export function isValidNow({ validFrom, validTo }: X509Certificate): boolean {
  return Date.parse(validFrom) <= Date.now() && Date.now() < Date.parse(validTo);
}

/** When the first of the certificates expires, in ms since 1970. */
export function firstExpiryMs(certificates: readonly X509Certificate[]): number {
  return Math.min(...certificates.map(({ validTo }) => Date.parse(validTo)));
}

/**
 * Finds the certificates on which the first of `presented` depends. Bundles often also contain
 * unrelated, superseded or cross-signed CAs, which are left out. This is only for expiry times and
 * messages: Node.js does not expose the chain that OpenSSL has verified.
 */
export function chainOf([own, ...presented]: Chain, trusted: readonly X509Certificate[]): Chain {
  const chain: [X509Certificate, ...X509Certificate[]] = [own];
  // A verifier uses its own copy of a root, never the presented one.
  const candidates = [...trusted, ...presented.filter((certificate) => !isRoot(certificate))];
  const rankOf = (issuer: X509Certificate): number =>
    4 * Number(isValidNow(issuer)) + 2 * Number(trusted.includes(issuer)) + Number(isRoot(issuer));
  for (let link = own; !isRoot(link);) {
    const [issuer] = candidates
      .filter((one) => !chain.includes(one) && link.checkIssued(one) && link.verify(one.publicKey))
      .sort((a, b) => rankOf(b) - rankOf(a) || firstExpiryMs([b]) - firstExpiryMs([a]));
    if (issuer === undefined) break;
    chain.push(issuer);
    link = issuer;
  }
  return chain;
}
