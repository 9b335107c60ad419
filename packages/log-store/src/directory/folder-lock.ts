import { readFileSync } from 'node:fs';
import { readFile, rm, stat, writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:net';
import { hostname } from 'node:os';
import { LogStoreError, NO_ROOM, systemCodeOf } from '../base/errors.js';
import { raiseFlag, type FolderFlag } from './folder-flag.js';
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
  /**
   * When the process began, in the system's own units; empty where it cannot be known. Tells a
   * reused pid from the holder's.
   */
  readonly started: string;
  /** The machine or container that the process is in; undefined in files of older releases. */
  readonly host?: string | undefined;
}

/**
 * Locks a data directory against other users on this machine: in this process, in another process,
 * or in another container. A killed process leaves no stale lock to remove by hand.
 *
 * The lock has three parts, and none of them outlasts the process:
 *
 * 1. A system-wide name derived from the directory's device and inode. On Linux it is an abstract
 *    socket, which is exclusive within one network namespace; on Windows it is a named pipe. Older
 *    releases take this lock too.
 * 2. A socket inside the directory (`raiseFlag`), which other containers can see.
 * 3. A file that names the holder, for operators and as a fallback where neither of the others is
 *    available.
 */
export async function lockFolder(folder: string): Promise<FolderLock> {
  const name = await takeName(folder);
  let flag: FolderFlag | undefined;
  try {
    flag = process.platform === 'win32' ? undefined : await raiseFlag(folder);
    if (flag === undefined && process.platform !== 'win32') throw await inUse(folder);
    await tellHolder(folder, name !== undefined || flag?.missing === undefined);
  } catch (error) {
    await flag?.lower();
    await closed(name);
    throw error;
  }
  return {
    weakness: flag?.missing,
    release: async () => {
      await rm(`${folder}/${LOCK_FILE}`, { force: true });
      await flag?.lower();
      await closed(name);
    },
  };
}

/** Undefined where the system has no such names. */
async function takeName(folder: string): Promise<Server | undefined> {
  const space = { linux: '\0', win32: '\\\\.\\pipe\\' }[process.platform as string];
  if (space === undefined) return undefined;
  const { dev, ino } = await stat(folder, { bigint: true });
  const server = createServer((connection) => connection.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', (error) => {
      void inUse(folder).then((told) => reject(systemCodeOf(error) === 'EADDRINUSE' ? told : error));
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
 * Writes who holds the folder. `isOurs`: nobody else of this release has it. Where older releases
 * left nothing but this file, which names no host, one whose process lives refuses the folder.
 */
async function tellHolder(folder: string, isOurs: boolean): Promise<void> {
  const path = `${folder}/${LOCK_FILE}`;
  const before = await readHolder(folder);
  const decides = !isOurs || (process.platform !== 'linux' && before?.host === undefined);
  if (decides && before !== undefined && isAlive(before)) throw await inUse(folder);
  await rm(path, { force: true });
  const holder: Holder = { pid: process.pid, started: startOf(process.pid), host: hostname() };
  try {
    await writeFile(path, `${JSON.stringify(holder)}\n`, { flag: 'wx' });
  } catch (error) {
    if (systemCodeOf(error) === 'EEXIST') throw await inUse(folder);
    // A full disk is no reason not to start: the file is there to be read by people.
    if (!isOurs || !NO_ROOM.has(systemCodeOf(error) ?? '')) throw error;
  }
}

async function inUse(folder: string): Promise<LogStoreError> {
  const holder = await readHolder(folder);
  const where = holder?.host === undefined || holder.host === hostname() ? '' : ` on ${holder.host}`;
  const who = holder === undefined ? 'another process' : `process ${holder.pid}${where}`;
  return new LogStoreError(
    'FOLDER_IN_USE',
    `The data directory ${folder} is in use by ${who}: stop that server first, or give this server its own directory.`,
  );
}

async function readHolder(folder: string): Promise<Holder | undefined> {
  try {
    const holder = JSON.parse(await readFile(`${folder}/${LOCK_FILE}`, 'utf8')) as Partial<Holder> | null;
    if (typeof holder?.pid !== 'number' || typeof holder.started !== 'string') return undefined;
    return {
      pid: holder.pid,
      started: holder.started,
      host: typeof holder.host === 'string' ? holder.host : undefined,
    };
  } catch {
    // No file, or one that a crash cut short: it names nobody.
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
 * Field 22 of /proc/<pid>/stat, clock ticks after the boot. The name, which may hold anything, ends
 * at the last parenthesis.
 */
function startOf(pid: number): string {
  try {
    const line = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return line.slice(line.lastIndexOf(')') + 2).split(' ')[19] ?? '';
  } catch {
    return '';
  }
}
