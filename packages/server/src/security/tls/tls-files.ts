import { createPrivateKey } from 'node:crypto';
import { createSecureContext, type SecureContext } from 'node:tls';
import { checkKeyPair, pemBlocks, pemText, readPrivateKey } from '@zkl/wire';
import { certificatesIn, factsOf } from '../certificates/certificate-facts.js';
import type { Watched, WatchedFiles } from '../../base/watched-files.js';
import type { ServerOptions } from '../../options/resolve-options.js';

/** The server's certificate, key and trusted CAs, as loaded from their files. */
export interface TlsMaterial {
  readonly pems: { readonly cert: string; readonly key: string; readonly ca: string | undefined };
  /** The secure context shared by all outgoing peer connections. */
  readonly context: SecureContext;
  /** The fingerprints of the certificates in `tls.caFile`. */
  readonly authorities: ReadonlySet<string>;
  /**
   * When the server's certificate expires, and when the first of its CAs does, in ms since 1970.
   */
  readonly expiresAtMs: number;
  readonly authorityExpiresAtMs: number | undefined;
  /** An error message if the certificate was expired or not yet valid when it was loaded. */
  readonly validityError: string | undefined;
}

/**
 * Loads the certificate, key and CA files, and reloads them together whenever one changes.
 *
 * @throws {@link ServerError} `CONFIGURATION` if a file is unreadable, or the key does not match
 *   the certificate.
 */
export function watchTlsFiles(
  options: ServerOptions['tls'],
  files: WatchedFiles,
  onChange: (material: TlsMaterial, before: TlsMaterial) => void,
): Watched<TlsMaterial> {
  let currentCert: string | undefined;
  return files.watch({
    what: 'tls',
    files: { 'tls.certFile': options.certFile, 'tls.keyFile': options.keyFile, 'tls.caFile': options.caFile },
    decode: pemText,
    parse: ({ 'tls.certFile': cert = '', 'tls.keyFile': key = '', 'tls.caFile': ca }) => {
      const material = materialOf({ cert, key, ca }, options);
      // On a reload, reject a new certificate that is outside its validity period. At startup
      // accept it: there is no alternative, and the machine's clock may not be set yet.
      if (material.validityError !== undefined && (currentCert ?? cert) !== cert)
        throw new Error(material.validityError);
      currentCert = cert;
      return material;
    },
    onChange,
  });
}

function materialOf(texts: TlsMaterial['pems'], options: ServerOptions['tls']): TlsMaterial {
  const certFile = `tls.certFile ${options.certFile ?? ''}`;
  const caFile = `tls.caFile ${options.caFile ?? ''}`;
  const presented = certificatesIn(texts.cert, certFile);
  const [own] = presented;
  const authorities = texts.ca === undefined ? [] : certificatesIn(texts.ca, caFile);
  const ends = authorities.map((authority) => factsOf(authority).expiresAtMs);
  const { expiresAtMs } = factsOf(own);
  const isValid = Date.parse(own.validFrom) <= Date.now() && Date.now() < expiresAtMs;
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
    authorities: new Set(authorities.map(({ fingerprint256 }) => fingerprint256)),
    expiresAtMs,
    authorityExpiresAtMs: ends.length === 0 ? undefined : Math.min(...ends),
    validityError: isValid
      ? undefined
      : `${certFile} is not valid now: it is valid from ${own.validFrom} to ${own.validTo}`,
  };
}

function contextOf(pems: TlsMaterial['pems'], file: string): SecureContext {
  try {
    return createSecureContext({ ...pems, minVersion: 'TLSv1.3' });
  } catch (cause) {
    throw new Error(`${file} cannot be used: ${(cause as Error).message}`, { cause });
  }
}
