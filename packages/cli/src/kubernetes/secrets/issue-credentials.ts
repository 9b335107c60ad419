/** Runs the code of `zkl cert cluster` on the data of Secrets, in a temporary directory. */
import { mkdir, mkdtempDisposable, readFile, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, sep } from 'node:path';
import { describeCertificates } from '@zkl/server/internal/certificates';
import { CommandError } from '../../output/explain-error.ts';
import { renewClusterCertificate, writeClusterSecrets } from '../../secrets/cluster-secrets.ts';
import type { SecretData } from './secrets-api.ts';

/** The keys that both Secrets have, and that are never replaced. */
export const CREDENTIAL_KEYS = ['ca.pem', 'peer.secret', 'ops.token', 'backup.token'];
const RENEW_BEFORE_MS = 60 * 86_400_000;

interface Renewal {
  /** The new certificate and its key, if the old ones must be replaced. */
  readonly data?: SecretData | undefined;
  /** Why the certificate cannot be renewed, now or when it is due. */
  readonly problem?: string | undefined;
}

/** Creates a CA, a peer secret and tokens. */
export function newAuthority(): Promise<SecretData> {
  return withDirectories(async (directory, authorityFolder) => {
    await writeClusterSecrets({ folder: directory, authorityFolder, names: ['localhost'] });
    return { ...(await readKeys(directory, CREDENTIAL_KEYS)), ...(await readKeys(authorityFolder, ['ca.key'])) };
  });
}

/**
 * Replaces a certificate that is missing, expires soon, or lacks one of `names`. It signs one even
 * if none is due, so that an unusable CA is noticed long before it is needed.
 */
export function renewIfDue(servers: SecretData, authority: SecretData, names: readonly string[]): Promise<Renewal> {
  return withDirectories(async (directory, authorityFolder) => {
    await writeKeys(directory, servers, ['ca.pem', 'server.pem']);
    await writeKeys(authorityFolder, authority, ['ca.pem', 'ca.key']);
    const file = join(directory, 'server.pem');
    const [old] = servers['server.key'] ? await describeCertificates(file).catch(() => []) : [];
    try {
      await renewClusterCertificate({ folder: directory, authorityFolder, names: [...names, ...(old?.names ?? [])] });
    } catch (error) {
      const message = (error as Error).message.replaceAll(join(directory, '..', sep), '');
      return { problem: message.replace('; nothing was written', '') };
    }
    const { validUntil } = (await describeCertificates(file))[0]!;
    const soon = new Date(Date.now() + RENEW_BEFORE_MS);
    // A certificate never outlives its CA, so near the CA's expiry a new one may gain nothing.
    const isDue =
      old === undefined ||
      names.some((name) => !old.names.includes(name)) ||
      (old.validUntil < soon && old.validUntil < validUntil);
    return {
      data: isDue ? await readKeys(directory, ['server.pem', 'server.key']) : undefined,
      problem: validUntil < soon ? `the CA expires at ${validUntil.toISOString()}` : undefined,
    };
  });
}

async function withDirectories<T>(use: (servers: string, authority: string) => Promise<T>): Promise<T> {
  await using root = await mkdtempDisposable(join(tmpdir(), 'zkl-secrets-')).catch((error: Error) => {
    throw new CommandError('SECRETS_FAILED', error.message, 'Set TMPDIR to an emptyDir volume in memory.');
  });
  return await use(join(root.path, 'servers'), join(root.path, 'authority'));
}

async function writeKeys(directory: string, data: SecretData, keys: readonly string[]): Promise<void> {
  await mkdir(directory);
  for (const key of keys) await writeFile(join(directory, key), data[key] ?? '', 'base64');
}

async function readKeys(directory: string, keys: readonly string[]): Promise<SecretData> {
  const data: Record<string, string> = {};
  for (const key of keys) data[key] = await readFile(join(directory, key), 'base64');
  return data;
}
