import { randomUUID } from 'node:crypto';
import { link, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { orElse } from '../../base/or-else.ts';
import { ClusterError } from '../errors.ts';
import { identifySelf, isRunning, type ProcessIdentity } from '../process/process-identity.ts';
import { isUnmetInTime, waitUntil } from '../wait-until.ts';

const LOCK_FILE = 'cluster.lock';
const WAIT_MS = 10_000;

/**
 * Runs `work` under an inter-process lock on the cluster directory. Without it, two terminals that
 * restart servers at the same time would overwrite each other's changes to `cluster.json`. If the
 * lock's holder has died, the lock is taken over.
 *
 * @param name - The lock file, for work that must not block other changes to `cluster.json`.
 * @throws ClusterError CLUSTER_LOCKED if a running process holds the lock for more than 10 s.
 */
export async function withClusterLock<T>(directory: string, work: () => Promise<T>, name = LOCK_FILE): Promise<T> {
  const path = join(directory, name);
  const release = await acquire(path, await identifySelf());
  try {
    return await work();
  } finally {
    await release();
  }
}

async function acquire(path: string, self: ProcessIdentity): Promise<() => Promise<void>> {
  let attempt: ReturnType<typeof tryAcquire> | undefined;
  try {
    return await waitUntil(() => (attempt = tryAcquire(path, self)), {
      what: `the lock ${path}`,
      timeoutMs: WAIT_MS,
      intervalMs: 5,
    });
  } catch (error) {
    // An abandoned attempt may still take the lock.
    attempt?.then((release) => release?.()).catch(() => undefined);
    if (!isUnmetInTime(error)) throw error;
    throw new ClusterError(
      'CLUSTER_LOCKED',
      `another zkl process is working on this cluster: it has held ${path} for more than ${WAIT_MS / 1000} s`,
      'Wait for that process to finish, or stop it, then try again.',
      { cause: error },
    );
  }
}

async function tryAcquire(path: string, self: ProcessIdentity): Promise<(() => Promise<void>) | undefined> {
  // Write a temporary file and hard-link it into place. Only one process can create the link, and
  // the lock file is never visible without its holder's identity.
  const written = `${path}.${randomUUID()}`;
  await writeFile(written, JSON.stringify({ ...self, nonce: randomUUID() }));
  try {
    await link(written, path);
    return () => rm(path, { force: true });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    // Windows reports EPERM for a file that was deleted while another process is reading it.
    if (code !== 'EEXIST' && !(code === 'EPERM' && process.platform === 'win32')) throw error;
    await removeIfAbandoned(path);
    return undefined;
  } finally {
    await rm(written, { force: true });
  }
}

/**
 * Removes the lock if its holder has died. Two processes may detect that at the same time, and the
 * slower one must not remove a lock that the faster one has just acquired. So the file is first
 * renamed, which is atomic, and is put back if its content differs from what was read.
 */
async function removeIfAbandoned(path: string): Promise<void> {
  const text = await readFile(path, 'utf8').catch(() => undefined);
  if (text === undefined) return;
  const holder = parseHolder(text);
  if (holder && (await isRunning(holder))) return;
  const aside = `${path}.${randomUUID()}`;
  try {
    await rename(path, aside);
    if ((await readFile(aside, 'utf8')) !== text) await link(aside, path);
  } catch {
    // Another process got there first. The next attempt will see the result.
  } finally {
    await rm(aside, { force: true });
  }
}

function parseHolder(text: string): ProcessIdentity | undefined {
  const { pid, startTime } = orElse(() => Object(JSON.parse(text)) as Partial<ProcessIdentity>, {});
  return typeof pid === 'number' && typeof startTime === 'string' ? { pid, startTime } : undefined;
}
