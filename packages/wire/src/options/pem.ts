/**
 * Reads certificates and private keys for both servers and clients, so that a file means the same
 * to both. OpenSSL silently skips a block whose markers are not alone on their lines, so it must
 * only be given the blocks from `pemBlocks`. Callers pass in what is needed from `node:crypto`,
 * because this package also runs in browsers. No message quotes the content of a block.
 */
import { readUtf8 } from '../encoding/utf8.ts';

const DER_SEQUENCE = 0x30;
const LAYOUT = '-----BEGIN must have a line of its own, without quotes, \\n or base64 around the text';

/**
 * Decodes a PEM file. PEM is ASCII, so dropping all other bytes handles UTF-16, and byte order
 * marks anywhere in a concatenation of files.
 *
 * @throws Error if the file has a binary format, with the command that converts it.
 */
export function pemText(bytes: Uint8Array): string {
  const ascii = bytes.filter((byte) => byte < 0x80);
  const text = readUtf8(ascii, 0, ascii.length)
    .replaceAll(/[^\r\n -~]/g, '')
    .replaceAll(/\r\n?/g, '\n');
  const [tag, length = 0] = bytes;
  const isDer = tag === DER_SEQUENCE && (length >= 0x80 || length === bytes.length - 2);
  if (!isDer || text.includes('-----BEGIN ')) return text;
  // The first element of a PKCS#12 file is the integer 3, its version.
  const contentAt = 2 + Math.max(0, length - 0x80);
  throw new Error(
    bytes.subarray(contentAt, contentAt + 3).join() === '2,1,3'
      ? 'it is in PKCS#12 format, not PEM: convert it with `openssl pkcs12 -nodes`'
      : 'it is in DER format, not PEM: convert it with `openssl x509 -inform der`, or a key with `openssl pkey -inform der`',
  );
}

/**
 * Returns the blocks of one kind, in the layout that OpenSSL expects. A block may be indented, or
 * start on the line on which the previous block ends. A block that is commented out is ignored. A
 * truncated block is included, so that the caller can report it.
 *
 * @param file - How messages refer to the file.
 * @throws Error if there is no complete block of this kind.
 */
export function pemBlocks(text: string, kind: 'certificate' | 'private key', file: string): string[] {
  const all: { readonly label: string; pem: string; isComplete: boolean }[] = [];
  for (const padded of text.replaceAll(/-----END [A-Z0-9 ]+-----/g, '$&\n').split('\n')) {
    const line = padded.trim();
    // Vault prints a chain as a list in square brackets.
    const label = /^\[?-----BEGIN ([A-Z0-9 ]{1,40})-----$/.exec(line)?.[1];
    const last = all.at(-1);
    if (label !== undefined) all.push({ label, pem: `-----BEGIN ${label}-----\n`, isComplete: false });
    else if (last?.isComplete === false) {
      last.pem += `${line}\n`;
      last.isComplete = line.startsWith('-----END ');
    }
  }
  const blocks = all.filter(({ label }) => label.endsWith(kind.toUpperCase()));
  if (blocks.some(({ isComplete }) => isComplete)) return blocks.map(({ pem }) => pem);
  if (blocks.length > 0) throw new Error(`${kind} 1 of ${file} is corrupt or truncated`);
  const found = all[0]?.label ?? '';
  const question = /(?:CERTIFICATE|PRIVATE KEY)$/.test(found) ? ': are the files swapped?' : '';
  const cause = found ? `, but a block of type ${found}${question}` : `: ${LAYOUT}`;
  throw new Error(`${file} contains no PEM-encoded ${kind}${cause}`);
}

/**
 * Parses all certificates in a PEM text.
 *
 * @throws Error if there is none, or if one is corrupt.
 */
export function readCertificates<Certificate>(
  text: string,
  file: string,
  X509Certificate: new (pem: string) => Certificate,
): [Certificate, ...Certificate[]] {
  return pemBlocks(text, 'certificate', file).map((block, at) => {
    try {
      return new X509Certificate(block);
    } catch (cause) {
      throw new Error(`certificate ${at + 1} of ${file} is corrupt or truncated`, { cause });
    }
  }) as [Certificate, ...Certificate[]];
}

/**
 * Parses the first private key in a PEM text.
 *
 * @throws Error if there is none, or if it is encrypted or corrupt.
 */
export function readPrivateKey<Key>(
  text: string,
  file: string,
  createPrivateKey: (input: { key: string; passphrase: string }) => Key,
): Key {
  const key = pemBlocks(text, 'private key', file).join('');
  try {
    // Without a passphrase, OpenSSL may prompt for one on the terminal.
    return createPrivateKey({ key, passphrase: '' });
  } catch (cause) {
    const why = key.includes('ENCRYPTED')
      ? 'is encrypted: remove its passphrase with `openssl pkey`'
      : 'is corrupt, or is not in PKCS#8, PKCS#1 or SEC1 format';
    throw new Error(`the key in ${file} ${why}`, { cause });
  }
}

/** @throws Error unless the key belongs to the first certificate, as TLS requires. */
export function checkKeyPair<Key>(
  certificates: readonly { checkPrivateKey(key: Key): boolean }[],
  key: Key,
  certFile: string,
  keyFile: string,
): void {
  const at = certificates.findIndex((certificate) => certificate.checkPrivateKey(key));
  if (at < 0) throw new Error(`the key in ${keyFile} does not match ${certFile}`);
  if (at > 0)
    throw new Error(
      `${certFile} is in the wrong order: certificate ${at + 1} matches the key, and must come first, followed by its CAs`,
    );
}
