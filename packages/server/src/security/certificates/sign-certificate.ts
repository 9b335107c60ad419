import { createPrivateKey, KeyObject, webcrypto } from 'node:crypto';
import type * as X509 from '@peculiar/x509';
import { importEsModule } from '../../base/process/import-es-module.ts';
import type { AltName } from './alt-names.ts';
import { KEY_USAGES } from './certificate-info.ts';

/** A PEM-encoded certificate and its private key. */
export interface Pems {
  readonly cert: string;
  readonly key: string;
}

/** The contents of a certificate that is to be signed. */
export interface Subject {
  readonly use: 'authority' | 'server' | 'client';
  readonly commonName: string;
  readonly names: readonly AltName[];
  readonly expiresAtMs: number;
}

const P256 = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' } as const;

/** New certificates are backdated by this much, so that machines with a slow clock accept them. */
const BACKDATED_MS = 3_600_000;

/** The maximum length of a common name in X.509. */
const COMMON_NAME_LENGTH_MAX = 64;

/**
 * The library takes no `Date` of another realm, as under Jest, but it takes milliseconds, except 0.
 * A certificate has only whole seconds, so 1 gives the same time.
 */
const timeOf = (ms: number): Date => (ms || 1) as unknown as Date;

/**
 * Generates a key and a certificate for it. Without `authority`, the certificate is self-signed.
 */
export async function signCertificate(subject: Subject, authority?: Pems): Promise<Pems> {
  // Import lazily, because most servers never create a certificate. The X.509 library needs the
  // polyfill loaded first.
  await import('reflect-metadata');
  const x509 = await importEsModule(() => import('@peculiar/x509'), 'reflect-metadata', '@peculiar/x509');
  const keys = await webcrypto.subtle.generateKey(P256, true, ['sign', 'verify']);
  const issuer = authority && new x509.X509Certificate(authority.cert);
  const name = new x509.Name([{ CN: [subject.commonName.slice(0, COMMON_NAME_LENGTH_MAX)] }]);
  const issuerKeyId = issuer?.getExtension(x509.SubjectKeyIdentifierExtension)?.keyId;
  const certificate = await x509.X509CertificateGenerator.create({
    subject: name,
    issuer: issuer?.subjectName ?? name,
    notBefore: timeOf(Math.min(Date.now(), subject.expiresAtMs) - BACKDATED_MS),
    notAfter: timeOf(Math.min(subject.expiresAtMs, issuer?.notAfter.getTime() ?? Infinity)),
    publicKey: keys.publicKey,
    signingKey: authority && issuer ? await importKey(authority.key, issuer) : keys.privateKey,
    signingAlgorithm: P256,
    extensions: [
      ...extensionsOf(x509, subject),
      await x509.SubjectKeyIdentifierExtension.create(keys.publicKey),
      ...(issuerKeyId === undefined ? [] : [new x509.AuthorityKeyIdentifierExtension(issuerKeyId)]),
    ],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { cert: `${certificate.toString('pem')}\n`, key: key.toString() };
}

/**
 * Imports the CA's key with the algorithm of its certificate, because an external CA may not use
 * P-256.
 */
function importKey(pem: string, { publicKey }: X509.X509Certificate): Promise<webcrypto.CryptoKey> {
  const der = createPrivateKey(pem).export({ type: 'pkcs8', format: 'der' });
  return webcrypto.subtle.importKey(
    'pkcs8',
    der,
    { ...(publicKey.algorithm as webcrypto.Algorithm), hash: 'SHA-256' },
    false,
    ['sign'],
  );
}

function extensionsOf(x509: typeof X509, { use, names }: Subject): X509.Extension[] {
  const { keyCertSign, digitalSignature } = x509.KeyUsageFlags;
  if (use === 'authority')
    return [new x509.BasicConstraintsExtension(true, 0, true), new x509.KeyUsagesExtension(keyCertSign, true)];
  return [
    new x509.BasicConstraintsExtension(false, undefined, true),
    new x509.KeyUsagesExtension(digitalSignature, true),
    // A server certificate also needs clientAuth, to connect to peers. A client certificate lacks
    // serverAuth, so it cannot impersonate a server.
    new x509.ExtendedKeyUsageExtension(use === 'server' ? Object.values(KEY_USAGES) : [KEY_USAGES.client]),
    new x509.SubjectAlternativeNameExtension([...names]),
  ];
}
