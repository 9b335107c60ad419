/** Creates the directory of secrets for `zkl cert cluster`. `deploy/` relies on its file names. */
import { randomBytes } from 'node:crypto';
import { existsSync, realpathSync } from 'node:fs';
import { readFile, rm, writeFile } from 'node:fs/promises';
import { basename, dirname, join, resolve, sep } from 'node:path';
import {
  altNameOf,
  authorityFilesIn,
  describeCertificates,
  writeAuthority,
  writeCertificate,
} from '@zkl/server/internal/certificates';
import { UsageError } from '../output/explain-error.ts';
import { newToken } from './new-token.ts';

export interface ClusterSecretsOptions {
  /** The output directory. Everything in it is safe to copy to the servers. */
  readonly folder: string;
  readonly authorityFolder: string;
  /** The host names and addresses of all servers. */
  readonly names: readonly string[];
  /** How long the servers' certificate is valid. Default: 365. */
  readonly days?: number | undefined;
}

const SERVER = { use: 'server', fileName: 'server' } as const;
const SERVER_FILES = ['server.pem', 'server.key'];

/**
 * Writes all files, or none. Never overwrites a file, because a running cluster may depend on it.
 *
 * @returns The names of the files.
 * @throws UsageError, CertificateError
 */
export async function writeClusterSecrets(options: ClusterSecretsOptions): Promise<readonly string[]> {
  const { folder: directory, authorityFolder, names, days } = options;
  if (names.length === 0)
    throw new UsageError(
      'no server names were given',
      'List all of them, for example: db1.example db2.example db3.example',
    );
  for (const name of names) altNameOf(name, 'server');
  checkKeyIsElsewhere(options);
  const texts = newSecrets();
  const files = [...SERVER_FILES, 'ca.pem', ...Object.keys(texts)];
  const paths = files.map((file) => resolve(directory, file));
  const present = paths.find((path) => existsSync(path));
  if (present !== undefined) {
    const hint = 'To replace the certificate, add --renew. For another cluster, choose another directory with --out.';
    throw new UsageError(`${present} exists; nothing was written`, hint);
  }

  const unwritable = (error: unknown): UsageError =>
    new UsageError(
      `${directory} cannot be written: ${(error as Error).message}`,
      'Choose another directory with --out.',
    );
  const { makePrivateDirectory } = await import('@zkl/client-sdk/backup');
  await makePrivateDirectory(directory).catch((error: unknown) => Promise.reject(unwritable(error)));
  const authority = authorityFilesIn(authorityFolder);
  if (![authority.certFile, authority.keyFile].some(existsSync)) await writeAuthority({ folder: authorityFolder });
  await writeCertificate({ ...SERVER, folder: directory, authority, names, days });
  try {
    await writeFile(join(directory, 'ca.pem'), await readFile(authority.certFile), { flush: true });
    for (const [file, text] of Object.entries(texts))
      await writeFile(join(directory, file), `${text}\n`, { flag: 'wx', mode: 0o600, flush: true });
  } catch (error) {
    await Promise.allSettled(paths.map((path) => rm(path)));
    throw unwritable(error);
  }
  return files;
}

/**
 * Replaces the servers' certificate and its key. Without `names` it keeps those of the old one.
 *
 * @returns The names of the files.
 * @throws UsageError, CertificateError
 */
export async function renewClusterCertificate(options: ClusterSecretsOptions): Promise<readonly string[]> {
  const { folder: directory, authorityFolder, days } = options;
  const [certFile, caFile] = [resolve(directory, 'server.pem'), resolve(directory, 'ca.pem')];
  if (!existsSync(certFile))
    throw new UsageError(`there is no ${certFile} to renew`, 'Specify the secrets directory with --out.');
  checkKeyIsElsewhere(options);
  const authority = authorityFilesIn(authorityFolder);
  const hint = "Specify the directory of this cluster's ca.key with --authority.";
  if (!existsSync(authority.keyFile)) throw new UsageError(`there is no ${authority.keyFile} to sign with`, hint);
  // Servers would load a certificate signed by another CA, and then reject each other's
  // connections.
  const trusted = new Set((await describeCertificates(caFile)).map(({ fingerprint }) => fingerprint));
  if (!(await describeCertificates(authority.certFile)).every(({ fingerprint }) => trusted.has(fingerprint)))
    throw new UsageError(
      `${caFile} does not contain the CA certificate ${authority.certFile}; nothing was written`,
      hint,
    );
  const names = options.names.length > 0 ? options.names : ((await describeCertificates(certFile))[0]?.names ?? []);
  await writeCertificate({ ...SERVER, folder: directory, authority, names, days, force: true });
  return SERVER_FILES;
}

function checkKeyIsElsewhere({ folder: directory, authorityFolder }: ClusterSecretsOptions): void {
  const isWithin = join(realPath(authorityFolder), sep).startsWith(join(realPath(directory), sep));
  if (!isWithin && !existsSync(authorityFilesIn(directory).keyFile)) return;
  throw new UsageError(
    `the CA's key would be inside ${resolve(directory)}, which is copied to the servers; nothing was written`,
    'Keep ca.key in a directory outside --out, and specify that directory with --authority.',
  );
}

/** Resolves symbolic links, even if the last components of the path do not exist yet. */
function realPath(path: string): string {
  if (existsSync(path)) return realpathSync(path);
  return dirname(path) === path ? path : join(realPath(dirname(path)), basename(path));
}

function newSecrets(): Record<string, string> {
  const [ops, backup] = [newToken(), newToken()];
  const policy = `# \`zkl auth token NAME\` adds a caller. \`zkl-server policy check\` validates this file.
callers:
  ops: { token: "${ops.hash}" }
  backup: { token: "${backup.hash}" }
grants:
  - { to: ops, path: /, allow: [admin] }
  - { to: backup, path: /, allow: [read] }
cluster:
  - { to: [ops, backup], allow: [operate] }`;
  return {
    'peer.secret': randomBytes(32).toString('hex'),
    'policy.yaml': policy,
    'ops.token': ops.token,
    'backup.token': backup.token,
  };
}
