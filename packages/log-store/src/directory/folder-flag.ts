import { randomBytes } from 'node:crypto';
import { chmod, mkdtemp, open, readdir, rename, rm, symlink } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { systemCodeOf } from '../base/errors.js';
import { FLAG_NAME, TEMPORARY_SUFFIX } from '../base/format.js';

/** How long a folder is asked for while others have it, or want it too. */
const PATIENCE_MS = 1_000;
/**
 * Between two tries, at least, and at most so much more: by chance, so that those who came together
 * part.
 */
const PAUSE_MS = 10;
const PAUSE_SPREAD_MS = 90;

/**
 * The longest path that the address of a socket holds: Linux has 108 bytes for it, others 104, with
 * a zero at the end.
 */
const SOCKET_PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;
/** What a flag adds to the folder's path. */
const NAME_BYTES_MAX = 24;

/**
 * What connecting says of a socket that nobody has open: its process is gone, or it was removed
 * just now.
 */
const DEAD = new Set(['ECONNREFUSED', 'ENOENT']);

/** Tells all who see the folder that somebody has it, as long as that process lives. */
export interface FolderFlag {
  /** Why there is no flag: others cannot know of this process. */
  readonly missing: string | undefined;
  lower(): Promise<void>;
}

/**
 * Raises a flag in the folder, unless somebody else's is there: then undefined. The flag is a
 * socket that listens. It can be asked from every container on this machine that has the folder,
 * and falls silent with its process.
 *
 * 1. Everybody raises a flag first and looks for others then. So of two, the later sees the
 *    earlier. 2. No name is used twice, so a flag that was found dead stays dead, and removing it
 *    can never strike another one. 3. It gets its name when it listens: before, it would seem dead.
 */
export async function raiseFlag(folder: string): Promise<FolderFlag | undefined> {
  const near = await shortPathTo(folder);
  try {
    const untilMs = performance.now() + PATIENCE_MS;
    for (;;) {
      const flag = await raise(folder, near.path);
      if (flag !== undefined) {
        if (!(await isHeldByOthers(folder, near.path, flag.name))) return flag;
        await flag.lower();
      }
      if (performance.now() > untilMs) return undefined;
      await delay(PAUSE_MS + Math.random() * PAUSE_SPREAD_MS);
    }
  } finally {
    await near.close();
  }
}

/** Undefined when whoever has the folder removed the unfinished flag. */
async function raise(folder: string, near: string): Promise<(FolderFlag & { readonly name: string }) | undefined> {
  const name = `lock-${randomBytes(6).toString('hex')}`;
  const unfinished = name + TEMPORARY_SUFFIX;
  const server = createServer((connection) => connection.destroy());
  try {
    await listen(server, `${near}/${unfinished}`);
  } catch (error) {
    // No sockets in this file system, or no room. What others raised can be asked all the same.
    return { name, missing: systemCodeOf(error) ?? String(error), lower: () => Promise.resolve() };
  }
  const lower = async (): Promise<void> => {
    await rm(`${folder}/${name}`, { force: true });
    await new Promise<void>((resolve) => server.close(() => resolve()));
  };
  try {
    // Servers of other users are to be able to ask.
    await chmod(`${folder}/${unfinished}`, 0o666);
    await rename(`${folder}/${unfinished}`, `${folder}/${name}`);
  } catch (error) {
    await lower();
    if (systemCodeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
  return { name, missing: undefined, lower };
}

function listen(server: Server, path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ path, exclusive: true }, () => {
      server.off('error', reject);
      // Such as too many open files when somebody asks: whoever asks has its answer by then.
      server.on('error', () => undefined);
      server.unref();
      resolve();
    });
  });
}

async function isHeldByOthers(folder: string, near: string, own: string): Promise<boolean> {
  for (const name of await readdir(folder)) {
    if (name === own || !FLAG_NAME.test(name)) continue;
    if (await isRaised(`${near}/${name}`)) return true;
    await rm(`${folder}/${name}`, { force: true });
  }
  return false;
}

/**
 * Whether a process has it. One that stands still has it too: the system takes connections for it.
 */
function isRaised(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', (error) => resolve(!DEAD.has(systemCodeOf(error) ?? '')));
  });
}

/**
 * A path to the folder that leaves room for a name in the address of a socket. It holds until it is
 * closed.
 */
async function shortPathTo(folder: string): Promise<{ readonly path: string; readonly close: () => Promise<void> }> {
  if (Buffer.byteLength(folder) + NAME_BYTES_MAX <= SOCKET_PATH_BYTES_MAX) {
    return { path: folder, close: () => Promise.resolve() };
  }
  if (process.platform === 'linux') {
    const handle = await open(folder, 'r');
    return { path: `/proc/self/fd/${handle.fd}`, close: () => handle.close() };
  }
  const above = await mkdtemp(join(tmpdir(), 'zkl-'));
  await symlink(folder, join(above, 'd'));
  return { path: join(above, 'd'), close: () => rm(above, { recursive: true, force: true }) };
}
