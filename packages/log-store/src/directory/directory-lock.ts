import { readFileSync } from 'node:fs';
import { readFile, readlink, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { LogStoreError, DISK_FULL_CODES, systemCodeOf } from '../base/errors.ts';
import { acquireLockSocket, type LockSocket } from './lock-socket.ts';
import { LOCK_FILE } from '../base/format.ts';

/** The lock on a data directory, held for as long as the directory is open. */
export interface FolderLock {
  /**
   * If a server in another container could open the directory despite this lock, the reason why.
   */
  readonly weakness: string | undefined;
  release(): Promise<void>;
}

interface Holder {
  readonly pid: number;
  /** The process's start time in system units, or empty if unknown. It detects a reused PID. */
  readonly started: string;
  /** The host name of the process's machine or container. A stored file may lack it. */
  readonly host?: string | undefined;
  /** Who can see the process's socket locks: see `scopesOf`. A stored file may lack it. */
  readonly scope?: string | undefined;
}

/** What to do if a process on another machine may hold a directory on a network file system. */
type OnRemoteHolder = 'refuse' | 'replace' | 'skipLock';

/**
 * Locks a data directory against other users on this machine: in this process, in another process,
 * or in another container. On a local disk, a killed process leaves no lock to remove by hand.
 *
 * The lock has three parts:
 *
 * 1. A system-wide name derived from the directory's device and inode. On Linux it is an abstract
 *    socket, which is exclusive within one network namespace; on Windows it is a named pipe.
 * 2. A socket inside the directory (`acquireLockSocket`), which other containers can see.
 * 3. A file that names the holder, for operators and as a fallback where neither of the others is
 *    available. On a network file system, another machine's file is the only sign that its server
 *    may run, so after a crash there it must be removed by hand.
 */
export async function lockFolder(directory: string, onRemote: OnRemoteHolder = 'refuse'): Promise<FolderLock> {
  const type = (await statfs(directory).catch(() => undefined))?.type;
  const isShared = onRemote !== 'replace' && NETWORK_TYPES.has(type ?? 0);
  const scopes = await scopesOf(directory);
  // Check first, because `acquireLockSocket` removes the socket of another machine as dead.
  const refusal = isShared ? refusalOfRemote(directory, await readLockFile(directory), scopes) : undefined;
  if (refusal !== undefined && onRemote === 'skipLock') return { weakness: undefined, release: async () => {} };
  if (refusal !== undefined) throw refusal;
  const name = await bindSystemName(directory);
  let socket: LockSocket | undefined;
  let text: string | undefined;
  const release = async (): Promise<void> => {
    // The file may be incomplete, or another's if somebody has deleted this one.
    const found = await readLockFile(directory);
    if (found !== undefined && text?.startsWith(found)) await rm(`${directory}/${LOCK_FILE}`, { force: true });
    await socket?.release();
    await name?.[Symbol.asyncDispose]();
  };
  try {
    socket = process.platform === 'win32' ? undefined : await acquireLockSocket(directory);
    if (socket === undefined && process.platform !== 'win32') throw await inUse(directory);
    const isOurs = name !== undefined || socket?.missing === undefined;
    await removeStaleLockFile(directory, isOurs, isShared ? scopes : undefined);
    const scope = scopes[socket?.missing === undefined ? 0 : 1];
    const holder: Holder = { pid: process.pid, started: startOf(process.pid), host: hostname(), scope };
    text = `${JSON.stringify(holder)}\n`;
    await writeFile(`${directory}/${LOCK_FILE}`, text, { flag: 'wx' }).catch(async (error: unknown) => {
      if (systemCodeOf(error) === 'EEXIST') {
        text = undefined;
        throw await inUse(directory);
      }
      // A full disk must not prevent the start where the lock file is only informational.
      if (isShared || !isOurs || !DISK_FULL_CODES.has(systemCodeOf(error) ?? '')) throw error;
    });
  } catch (error) {
    await release();
    throw error;
  }
  return { weakness: socket?.missing, release };
}

/**
 * The `statfs` types on Linux of NFS, SMB2, CIFS, CephFS, Lustre, GPFS, GFS2 and OCFS2. FUSE, 9p
 * and virtiofs are left out: Docker Desktop and WSL mount local directories with them, in a virtual
 * machine that often stops without warning.
 */
const NETWORK_TYPES: ReadonlySet<number> = new Set([
  0x6969, 0xfe534d42, 0xff534d42, 0xc36400, 0xbd00bd0, 0x47504653, 0x1161970, 0x7461636f,
]);

/**
 * Where this process's socket locks are visible. The socket in the directory needs the same boot of
 * the kernel, and the same device: a second mount of one share may be another. The system-wide name
 * also needs the same network namespace. A host name proves neither, because a StatefulSet's pod
 * has the same one on every node. Empty if the system does not tell.
 */
async function scopesOf(directory: string): Promise<string[]> {
  try {
    const boot = (await readFile('/proc/sys/kernel/random/boot_id', 'utf8')).trim();
    const scope = `boot ${boot} device ${(await stat(directory)).dev}`;
    return [scope, `${scope} ${await readlink('/proc/self/ns/net').catch(hostname)}`];
  } catch {
    return [];
  }
}

/** The error for a lock file whose holder would look dead from here even while it runs. */
function refusalOfRemote(directory: string, text: string | undefined, scopes: string[]): LogStoreError | undefined {
  if (text === undefined) return undefined;
  // An incomplete file may be that of a server which is starting at this moment.
  const holder = parseHolder(text);
  const { scope, host = hostname() } = holder ?? {};
  if (holder !== undefined && (scope === undefined ? host === hostname() : scopes.includes(scope))) return undefined;
  return new LogStoreError(
    'FOLDER_IN_USE',
    `The data directory ${directory} is on a network file system, and may be in use on ${holder?.host ?? 'another machine'}: stop that server first. ` +
      'It may run on another machine even if the host name is the same. ' +
      `If you are sure that it has crashed, or that its machine is off or has restarted, delete ${directory}/${LOCK_FILE}.`,
  );
}

/**
 * Binds the system-wide name of the directory's lock. Undefined on platforms without such names.
 */
async function bindSystemName(directory: string): Promise<Server | undefined> {
  const space = { linux: '\0', win32: '\\\\.\\pipe\\' }[process.platform as string];
  if (space === undefined) return undefined;
  const { dev, ino } = await stat(directory, { bigint: true });
  const server = createServer((connection) => connection.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => {
      void inUse(directory).then((inUseError) => reject(systemCodeOf(error) === 'EADDRINUSE' ? inUseError : error));
    });
    server.listen({ path: `${space}zkl-data-folder-${dev}-${ino}`, exclusive: true }, resolve);
  });
  server.unref();
  return server;
}

/**
 * Removes the lock file of an earlier holder. It fails if the file names a live process and nothing
 * better is known: either no socket lock works here, or the file has no `host`. Its writer may then
 * hold no socket lock, and may have been left running during an upgrade.
 *
 * @param isOurs - True if a socket lock already excludes other processes of this release.
 * @param scopes - This process's, if the directory is on a network file system.
 */
async function removeStaleLockFile(directory: string, isOurs: boolean, scopes: string[] | undefined): Promise<void> {
  const text = await readLockFile(directory);
  // Another machine may create the file at any moment, and the exclusive create must then fail.
  if (text === undefined && scopes !== undefined) return;
  const refusal = scopes && refusalOfRemote(directory, text, scopes);
  if (refusal !== undefined) throw refusal;
  const before = parseHolder(text);
  const decides = !isOurs || (process.platform !== 'linux' && before?.host === undefined);
  if (decides && before !== undefined && isAlive(before)) throw await inUse(directory);
  await rm(`${directory}/${LOCK_FILE}`, { force: true });
}

async function inUse(directory: string): Promise<LogStoreError> {
  const holder = parseHolder(await readLockFile(directory));
  const where = holder?.host === undefined || holder.host === hostname() ? '' : ` on ${holder.host}`;
  const who = holder === undefined ? 'another process' : `process ${holder.pid}${where}`;
  return new LogStoreError(
    'FOLDER_IN_USE',
    `The data directory ${directory} is in use by ${who}: stop that server first, or give this server its own directory.`,
  );
}

function readLockFile(directory: string): Promise<string | undefined> {
  return readFile(`${directory}/${LOCK_FILE}`, 'utf8').catch(() => undefined);
}

function parseHolder(text = ''): Holder | undefined {
  try {
    const holder = JSON.parse(text) as Partial<Holder> | null;
    if (typeof holder?.pid !== 'number' || typeof holder.started !== 'string') return undefined;
    return {
      pid: holder.pid,
      started: holder.started,
      host: typeof holder.host === 'string' ? holder.host : undefined,
      scope: holder.scope,
    };
  } catch {
    // The lock file is missing, or was truncated by a crash, so there is no known holder.
    return undefined;
  }
}

function isAlive(holder: Holder): boolean {
  try {
    process.kill(holder.pid, 0);
  } catch (error) {
    return systemCodeOf(error) === 'EPERM';
  }
  const started = startOf(holder.pid);
  return started === '' || holder.started === '' || started === holder.started;
}

/**
 * Returns a process's start time, in clock ticks since boot: field 22 of /proc/<pid>/stat. The
 * command name before it may contain any character, so count from the last parenthesis.
 */
function startOf(pid: number): string {
  try {
    const line = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return line.slice(line.lastIndexOf(')') + 2).split(' ')[19] ?? '';
  } catch {
    return '';
  }
}
