import { readFile, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import { decodeText } from '../../base/decode-text.ts';
import { ClusterError } from '../errors.ts';
import { checkCluster, type checkMember } from './cluster-schema.ts';

/** The default directory of a local cluster, and the name of the file that describes it. */
export const CLUSTER_FOLDER = '.zkl';
export const CLUSTER_FILE = 'cluster.json';

/**
 * `cluster.json` describes a local cluster, so that later `zkl` processes can find and stop its
 * servers. It is replaced atomically, by rename, while `cluster.lock` is held.
 *
 * - `format`: 1. Any other number is rejected.
 * - `clusterId`: the cluster id, which servers check when they connect to each other.
 * - `configFile`: absolute path of the configuration file for all servers, or null.
 * - `directory`: path, device and inode of the directory in which the servers were started. This
 *   detects a copy of the directory, whose file lists the original's processes and addresses.
 *   Absent in files written by early versions.
 * - `tls`, `policyFile`: the certificate files of the caller `ops`, and the policy, relative to the
 *   directory. Present only if the cluster uses them.
 * - `zookeeper`: the servers also serve ZooKeeper clients.
 * - `isResized`: the servers' logs may contain a member list, with their addresses.
 * - `members[]`: `id`, `host` and `port` (one port for clients and peers), `dataFolder` and
 *   `logFile` (relative, so that the directory can be moved), and `process`: the process id and
 *   start time, or null if the server was stopped. `isJoining` marks the new servers of a resize
 *   that has not finished.
 */
export type ClusterFile = ReturnType<typeof checkCluster>;

/** One entry of `members` in `cluster.json`. */
export type ClusterFileMember = ReturnType<typeof checkMember>;

/**
 * @param directory - The directory that contains `cluster.json`.
 * @returns undefined if the file does not exist.
 * @throws ClusterError CLUSTER_FILE_INVALID if it is not a valid cluster file.
 */
export async function readClusterFile(directory: string): Promise<ClusterFile | undefined> {
  const path = join(directory, CLUSTER_FILE);
  let bytes: Uint8Array;
  try {
    bytes = await readFile(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT' || code === 'ENOTDIR') return undefined;
    throw invalid(path, (error as Error).message, error);
  }
  // An editor may have saved the file as UTF-16, or with a byte-order mark.
  const text = decodeText(bytes);
  if (text === undefined) throw invalid(path, 'it is encoded in neither UTF-8 nor UTF-16', undefined);
  try {
    return checkCluster(JSON.parse(text), '');
  } catch (error) {
    throw invalid(path, (error as Error).message, error);
  }
}

/** Replaces the file atomically: readers see the old or the new content, even after a crash. */
export async function writeClusterFile(directory: string, cluster: ClusterFile): Promise<void> {
  await replaceFile(join(directory, CLUSTER_FILE), `${JSON.stringify(checkCluster(cluster, ''), undefined, 2)}\n`);
}

/**
 * Looks for `.zkl/cluster.json` in `from` and each of its parent directories.
 *
 * @returns The absolute path of the directory that contains the file, or undefined.
 */
export async function findClusterFolder(from: string): Promise<string | undefined> {
  for (let here = resolve(from); ; here = dirname(here)) {
    const directory = join(here, CLUSTER_FOLDER);
    const found = await stat(join(directory, CLUSTER_FILE)).catch(() => undefined);
    if (found?.isFile()) return directory;
    if (dirname(here) === here) return undefined;
  }
}

function invalid(path: string, why: string, cause: unknown): ClusterError {
  return new ClusterError(
    'CLUSTER_FILE_INVALID',
    `${path} is not a valid cluster file for this version of zkl: ${why}`,
    'Stop any of its servers that are still running, then remove the file. Their data directories are not affected.',
    { cause },
  );
}
