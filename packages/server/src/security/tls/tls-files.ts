import { createPrivateKey, type X509Certificate } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { checkKeyPair, pemBlocks, pemText, readPrivateKey } from '@zkl/wire';
import { chainOf, firstExpiryMs, isValidNow, type Chain } from '../certificates/certificate-chain.ts';
import { certificatesIn } from '../certificates/certificate-info.ts';
import type { FileGroup } from '../../base/files/watched-files.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';

/** The server's certificate, key and trusted CAs, as loaded from their files. */
export interface TlsMaterial {
  readonly pems: { readonly cert: string; readonly key: string; readonly ca: string | undefined };
  /** The secure context shared by all outgoing peer connections. */
  readonly context: SecureContext;
  /** The fingerprints of the certificates in `tls.caFile`. */
  readonly authorities: ReadonlySet<string>;
  /** The certificates in `tls.certFile`, and those in `tls.caFile`. */
  readonly presented: Chain;
  readonly trusted: readonly X509Certificate[];
  /** The server's certificate, and the CAs from both files on which it depends. */
  readonly chain: Chain;
}

type TlsTexts = Readonly<Record<`tls.${'cert' | 'key' | 'ca'}File`, string | undefined>>;

/**
 * The certificate, key and CA files, for `WatchedFiles`. Parsing fails if a file is malformed, or
 * the key does not match the certificate.
 */
export function tlsFiles(options: ServerOptions['tls']): FileGroup<TlsTexts, TlsMaterial> {
  return {
    what: 'tls',
    files: { 'tls.certFile': options.certFile, 'tls.keyFile': options.keyFile, 'tls.caFile': options.caFile },
    decode: pemText,
    parse: ({ 'tls.certFile': cert = '', 'tls.keyFile': key = '', 'tls.caFile': ca }) =>
      materialOf({ cert, key, ca }, options),
  };
}

/**
 * When the first CA in `tls.caFile` that is in use expires, in ms since 1970. A CA is in use if the
 * server's certificate depends on it, or if its name is among `clientIssuers`. If no CA is known to
 * be in use, all valid ones count.
 */
export function authorityExpiryMs(
  { chain, trusted }: TlsMaterial,
  clientIssuers: ReadonlySet<string>,
): number | undefined {
  const ofClients = [...clientIssuers].flatMap((name) => {
    const [latest] = trusted
      .filter(({ subject }) => subject === name)
      .sort((a, b) => firstExpiryMs([b]) - firstExpiryMs([a]));
    return latest === undefined ? [] : chainOf([latest], trusted);
  });
  const inUse = [...trusted.filter(({ raw }) => chain.some((link) => link.raw.equals(raw))), ...ofClients];
  const counted = [inUse, trusted.filter(isValidNow), trusted].find((list) => list.length > 0);
  return counted && firstExpiryMs(counted);
}

function materialOf(texts: TlsMaterial['pems'], options: ServerOptions['tls']): TlsMaterial {
  const certFile = `tls.certFile ${options.certFile ?? ''}`;
  const caFile = `tls.caFile ${options.caFile ?? ''}`;
  const presented = certificatesIn(texts.cert, certFile);
  const trusted = texts.ca === undefined ? [] : certificatesIn(texts.ca, caFile);
  const keyFile = `tls.keyFile ${options.keyFile ?? ''}`;
  checkKeyPair(presented, readPrivateKey(texts.key, keyFile, createPrivateKey), certFile, keyFile);
  const pems = {
    cert: pemBlocks(texts.cert, 'certificate', certFile).join(''),
    key: pemBlocks(texts.key, 'private key', keyFile).join(''),
    ca: texts.ca && pemBlocks(texts.ca, 'certificate', caFile).join(''),
  };
  return {
    pems,
    context: contextOf(pems, certFile),
    authorities: new Set(trusted.map(({ fingerprint256 }) => fingerprint256)),
    presented,
    trusted,
    chain: chainOf(presented, trusted),
  };
}

function contextOf(pems: TlsMaterial['pems'], file: string): SecureContext {
  try {
    return createSecureContext({ ...pems, minVersion: 'TLSv1.3' });
  } catch (cause) {
    throw new Error(`${file} cannot be used: ${(cause as Error).message}`, { cause });
  }
}
