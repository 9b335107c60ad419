import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { resolve } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { ClusterFile } from '../state/cluster-file.ts';
import { readConfigText } from './config-file.ts';

/** Relative to the cluster directory: for a cluster without TLS, and for one with it. */
export const SECRET_FILES = ['peer.secret', 'tls/peer.secret'] as const;

/** The absolute path of the peer secret that the cluster provides. The file may not exist. */
function secretFileOf(directory: string, { tls }: ClusterFile): string {
  return resolve(directory, SECRET_FILES[tls === undefined ? 0 : 1]);
}

/** Whether the user's configuration file sets the peer secret. With TLS, that is ignored. */
export async function isSecretConfigured(cluster: ClusterFile): Promise<boolean> {
  return cluster.tls === undefined && /^[^#\n]*peerSecret/m.test(await readConfigText(cluster));
}

/**
 * Provides the peer secret, without which no server can join, and any user of this machine could
 * pose as a server. No server may be running: all of them must have the same secret.
 *
 * @param isRenewed - Replace an existing secret.
 */
export async function ensurePeerSecret(directory: string, cluster: ClusterFile, isRenewed = false): Promise<void> {
  const file = secretFileOf(directory, cluster);
  if (await isSecretConfigured(cluster)) return rm(file, { force: true });
  if (existsSync(file) && !isRenewed) return;
  await replaceFile(file, `${randomBytes(32).toString('hex')}\n`, { mode: 0o600 });
}

/**
 * The `zkl-server` flags for the peer secret.
 *
 * @param settings - The server's other flags and the names of its variables, which may set one.
 */
export function secretArgs(directory: string, cluster: ClusterFile, settings: readonly string[]): string[] {
  const file = secretFileOf(directory, cluster);
  const hasOwn = settings.some((name) => /^(?:--peer-secret|ZKL_PEER_SECRET)/.test(name));
  return cluster.tls !== undefined || (existsSync(file) && !hasOwn) ? ['--peer-secret-file', file] : [];
}
