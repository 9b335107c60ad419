import { readFileSync } from 'node:fs';
import { readFile, rm, stat, statfs, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { LogStoreError, DISK_FULL_CODES, systemCodeOf } from '../base/errors.js';
import { acquireLockSocket, type LockSocket } from './lock-socket.js';
import { LOCK_FILE } from '../base/format.js';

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
}

/**
 * Locks a data directory against other users on this machine: in this process, in another process,
 * or in another container. A killed process leaves no stale lock to remove by hand.
 *
 * The lock has three parts, and none of them outlasts the process:
 *
 * 1. A system-wide name derived from the directory's device and inode. On Linux it is an abstract
 *    socket, which is exclusive within one network namespace; on Windows it is a named pipe.
 * 2. A socket inside the directory (`acquireLockSocket`), which other containers can see.
 * 3. A file that names the holder, for operators and as a fallback where neither of the others is
 *    available. On a network file system, another machine's file is the only sign that its server
 *    may run, so it stays in place unless `replacesRemote` is set.
 */
export async function lockFolder(directory: string, { replacesRemote = false } = {}): Promise<FolderLock> {
  const ownsFile = replacesRemote || (await remoteHostOf(directory)) === undefined;
  const name = await bindSystemName(directory);
  let socket: LockSocket | undefined;
  try {
    socket = process.platform === 'win32' ? undefined : await acquireLockSocket(directory);
    if (socket === undefined && process.platform !== 'win32') throw await inUse(directory);
    if (ownsFile) await writeLockFile(directory, name !== undefined || socket?.missing === undefined);
  } catch (error) {
    await socket?.release();
    await closed(name);
    throw error;
  }
  return {
    weakness: socket?.missing,
    release: async () => {
      if (ownsFile) await rm(`${directory}/${LOCK_FILE}`, { force: true });
      await socket?.release();
      await closed(name);
    },
  };
}

/** The `statfs` types of NFS, SMB2 and CIFS on Linux. */
const NETWORK_TYPES: ReadonlySet<number> = new Set([0x6969, 0xfe534d42, 0xff534d42]);

/** A lock socket of another machine looks dead, so only the lock file tells of its holder. */
async function remoteHostOf(directory: string): Promise<string | undefined> {
  const host = (await readHolder(directory))?.host;
  if (host === undefined || host === hostname()) return undefined;
  return NETWORK_TYPES.has((await statfs(directory)).type) ? host : undefined;
}

/** Call this before `lockFolder`, which removes the socket of a holder on another machine. */
export async function refuseRemoteHolder(directory: string): Promise<void> {
  const host = await remoteHostOf(directory);
  if (host === undefined) return;
  throw new LogStoreError(
    'FOLDER_IN_USE',
    `The data directory ${directory} is on a network file system, and in use on ${host}: stop that server first. If it has crashed, delete ${directory}/${LOCK_FILE}.`,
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

function closed(server: Server | undefined): Promise<void> {
  return new Promise((resolve) => {
    if (server === undefined) resolve();
    else server.close(() => resolve());
  });
}

/**
 * Writes the lock file, which names this process as the holder. It fails if the existing file names
 * a live process and nothing better is known: either no socket lock works here, or the file has no
 * `host`. Its writer may then hold no socket lock, and may have been left running during an
 * upgrade.
 *
 * @param isOurs - True if a socket lock already excludes other processes of this release.
 */
async function writeLockFile(directory: string, isOurs: boolean): Promise<void> {
  const path = `${directory}/${LOCK_FILE}`;
  const before = await readHolder(directory);
  const decides = !isOurs || (process.platform !== 'linux' && before?.host === undefined);
  if (decides && before !== undefined && isAlive(before)) throw await inUse(directory);
  await rm(path, { force: true });
  const holder: Holder = { pid: process.pid, started: startOf(process.pid), host: hostname() };
  try {
    await writeFile(path, `${JSON.stringify(holder)}\n`, { flag: 'wx' });
  } catch (error) {
    if (systemCodeOf(error) === 'EEXIST') throw await inUse(directory);
    // A full disk must not prevent the start, because the lock file is only informational here.
    if (!isOurs || !DISK_FULL_CODES.has(systemCodeOf(error) ?? '')) throw error;
  }
}

async function inUse(directory: string): Promise<LogStoreError> {
  const holder = await readHolder(directory);
  const where = holder?.host === undefined || holder.host === hostname() ? '' : ` on ${holder.host}`;
  const who = holder === undefined ? 'another process' : `process ${holder.pid}${where}`;
  return new LogStoreError(
    'FOLDER_IN_USE',
    `The data directory ${directory} is in use by ${who}: stop that server first, or give this server its own directory.`,
  );
}

async function readHolder(directory: string): Promise<Holder | undefined> {
  try {
    const holder = JSON.parse(await readFile(`${directory}/${LOCK_FILE}`, 'utf8')) as Partial<Holder> | null;
    if (typeof holder?.pid !== 'number' || typeof holder.started !== 'string') return undefined;
    return {
      pid: holder.pid,
      started: holder.started,
      host: typeof holder.host === 'string' ? holder.host : undefined,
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
