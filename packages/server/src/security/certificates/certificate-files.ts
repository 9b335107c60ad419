import { createPrivateKey, randomBytes, type X509Certificate } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, rename, rm, writeFile } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { readTextFile } from '../../base/read-text-file.js';
import { altNameOf } from './alt-names.js';
import { CertificateError } from './certificate-error.js';
import { certificatesIn, factsOf } from './certificate-facts.js';
import { signCertificate, type Pems } from './sign-certificate.js';

const DAY_MS = 86_400_000;
const AUTHORITY_DAYS = 3_650;
const CERTIFICATE_DAYS = 365;

/** A certificate and its key. The paths are absolute. */
export interface CertificateFiles {
  readonly certFile: string;
  readonly keyFile: string;
}

/** Where a certificate is written, and how long it holds. */
export interface WriteOptions {
  /** It is made if it is missing. */
  readonly folder: string;
  /** Default: 3,650 for an authority, else 365. No certificate outlasts its authority. */
  readonly days?: number | undefined;
  /** Replaces files that are there. Default: they are an error. */
  readonly force?: boolean | undefined;
}

/** A certificate of a server or a client. */
export interface CertificateOptions extends WriteOptions {
  readonly authority: CertificateFiles;
  readonly use: 'server' | 'client';
  /** Host names and IP addresses; for a client also URIs, such as `zkl:billing`. */
  readonly names: readonly string[];
  /** The files are `<fileName>.pem` and `<fileName>.key`. */
  readonly fileName: string;
}

/** Where the authority of a folder is kept: `ca.pem` and `ca.key`. */
export function authorityFilesIn(folder: string): CertificateFiles {
  return filesOf({ folder, fileName: 'ca' });
}

/**
 * Makes an authority. Only the owner can read its key.
 *
 * @throws {@link CertificateError}
 */
export function writeAuthority({ folder, days = AUTHORITY_DAYS, force }: WriteOptions): Promise<CertificateFiles> {
  // During a rotation two stand in one file, and OpenSSL looks them up by name.
  const commonName = `zkl authority ${randomBytes(4).toString('hex')}`;
  const subject = { use: 'authority', commonName, names: [], expiresAtMs: Date.now() + days * DAY_MS } as const;
  return writePair(authorityFilesIn(folder), force, () => signCertificate(subject));
}

/**
 * Makes a certificate that the authority vouches for. Only the owner can read its key.
 *
 * @throws {@link CertificateError}
 */
export async function writeCertificate(options: CertificateOptions): Promise<CertificateFiles> {
  const { use, days = CERTIFICATE_DAYS, fileName, force } = options;
  const names = [...new Set(options.names)].map((name) => altNameOf(name, use));
  if (names[0] === undefined) throw new CertificateError('the certificate has no name', 'Give at least one.');
  if (fileName.toLowerCase() === 'ca')
    throw new CertificateError('ca.pem and ca.key are the files of an authority', 'Choose another name.');
  const authority = await readAuthority(options.authority);
  const subject = { use, commonName: names[0].value, names, expiresAtMs: Date.now() + days * DAY_MS };
  return writePair(filesOf(options), force, () => signCertificate(subject, authority));
}

/** As `writeAuthority`, but one that the folder has is kept: clients trust it. */
export async function ensureAuthority(folder: string): Promise<CertificateFiles> {
  const files = authorityFilesIn(folder);
  return existsSync(files.certFile) ? files : writeAuthority({ folder, force: true });
}

/**
 * As `writeCertificate`, but one that is there is kept when it is of this authority, has these
 * names, and holds for half of `days` still.
 */
export async function ensureCertificate(options: CertificateOptions): Promise<CertificateFiles> {
  const isKept = await isFit(options).catch(() => false);
  return isKept ? filesOf(options) : writeCertificate({ ...options, force: true });
}

async function isFit(options: CertificateOptions): Promise<boolean> {
  const { use, authority, days = CERTIFICATE_DAYS } = options;
  const { certificate } = await readPair(filesOf(options));
  const { names, expiresAtMs } = factsOf(certificate);
  const hasNames = options.names
    .map((name) => altNameOf(name, use))
    .every(({ type, value }) => (type === 'ip' ? certificate.checkIP(value) !== undefined : names.includes(value)));
  const isSigned = (await readCertificates(authority.certFile)).some(({ publicKey }) => certificate.verify(publicKey));
  return hasNames && isSigned && expiresAtMs > Date.now() + (days * DAY_MS) / 2;
}

function filesOf({ folder, fileName }: { folder: string; fileName: string }): CertificateFiles {
  return { certFile: resolve(folder, `${fileName}.pem`), keyFile: resolve(folder, `${fileName}.key`) };
}

async function readCertificates(file: string): Promise<X509Certificate[]> {
  return certificatesIn(await readTextFile('certificate', file), file);
}

/** Of several certificates in the file, the one of the key counts. */
async function readPair(files: CertificateFiles): Promise<{ certificate: X509Certificate; key: string }> {
  const certificates = await readCertificates(files.certFile);
  const key = await readTextFile('key', files.keyFile);
  const privateKey = createPrivateKey({ key, passphrase: '' });
  const certificate = certificates.find((candidate) => candidate.checkPrivateKey(privateKey));
  if (certificate === undefined) throw new Error(`${files.keyFile} is not the key of ${files.certFile}`);
  return { certificate, key };
}

async function readAuthority(files: CertificateFiles): Promise<Pems> {
  try {
    const { certificate, key } = await readPair(files);
    if (!certificate.ca) throw new Error('its certificate may not sign others');
    if (factsOf(certificate).expiresAtMs < Date.now()) throw new Error(`it expired on ${certificate.validTo}`);
    return { cert: certificate.toString(), key };
  } catch (cause) {
    throw new CertificateError(
      `the authority in ${dirname(files.certFile)} cannot be used: ${(cause as Error).message}`,
      'It needs ca.pem, and ca.key without a passphrase. `zkl cert ca` makes them.',
      { cause },
    );
  }
}

async function writePair(
  files: CertificateFiles,
  force: boolean | undefined,
  sign: () => Promise<Pems>,
): Promise<CertificateFiles> {
  const { certFile, keyFile } = files;
  const present = force === true ? undefined : [certFile, keyFile].find((file) => existsSync(file));
  if (present !== undefined)
    throw new CertificateError(
      `${present} exists; nothing was written`,
      'Choose another folder, or replace it with --force.',
    );
  const { cert, key } = await sign();
  try {
    await mkdir(dirname(certFile), { recursive: true });
    // The key first: a certificate that is there says that the pair is whole.
    await replaceFile(keyFile, key, 0o600);
    await replaceFile(certFile, cert, 0o644);
  } catch (cause) {
    const message = `${certFile} cannot be written: ${(cause as Error).message}`;
    throw new CertificateError(message, 'Choose a folder that you may write to.', { cause });
  }
  return files;
}

/**
 * By rename: a running server never reads half a file, and the mode of an old one does not stay.
 */
async function replaceFile(file: string, text: string, mode: number): Promise<void> {
  const temporary = `${file}.${randomBytes(4).toString('hex')}.tmp`;
  try {
    await writeFile(temporary, text, { mode, flag: 'wx', flush: true });
    await rename(temporary, file);
  } finally {
    await rm(temporary, { force: true });
  }
}
