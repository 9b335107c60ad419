import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { chmod, mkdtemp, open, readdir, rename, rm, symlink } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { isOutOfDescriptors, systemCodeOf } from '../base/errors.ts';
import { LOCK_SOCKET_NAME, TEMPORARY_SUFFIX } from '../base/format.ts';

/**
 * How long to keep trying to lock a directory that another process holds or is also trying to lock.
 */
const ACQUIRE_TIMEOUT_MS = 1_000;
/**
 * The minimum delay between attempts to lock, and its random jitter, which separates contenders.
 */
const PAUSE_MS = 10;
const PAUSE_SPREAD_MS = 90;

/** The maximum length of a Unix socket path: 108 bytes on Linux and 104 elsewhere, minus a NUL. */
const SOCKET_PATH_BYTES_MAX = process.platform === 'linux' ? 107 : 103;
/** The maximum number of bytes that a lock socket's name adds to the directory's path. */
const NAME_BYTES_MAX = 24;

/** The errors from connecting to a socket whose process has exited, or that was just removed. */
const DEAD = new Set(['ECONNREFUSED', 'ENOENT']);

/**
 * A listening socket that shows other processes that the directory is in use while its owner lives.
 */
export interface LockSocket {
  /** If the socket could not be created, the reason. Other containers then cannot see the lock. */
  readonly missing: string | undefined;
  release(): Promise<void>;
}

/**
 * Locks a directory by listening on a Unix socket in it. Returns undefined if another process holds
 * the lock. The socket is reachable from every container that mounts the directory, and stops
 * accepting connections when its process dies. The lock is exclusive because:
 *
 * 1. Each process creates its socket before it looks for others, so of two contenders the later one
 *    always sees the earlier.
 * 2. Socket names are never reused, so removing a dead socket can never remove a live one.
 * 3. A socket gets its final name only once it listens. Before that it would appear dead.
 */
export async function acquireLockSocket(directory: string): Promise<LockSocket | undefined> {
  const shortPath = await shortPathTo(directory);
  try {
    const untilMs = performance.now() + ACQUIRE_TIMEOUT_MS;
    for (;;) {
      const socket = await createSocket(directory, shortPath.path);
      if (socket !== undefined) {
        const isHeld = await isHeldByOthers(directory, shortPath.path, socket.name).catch(async (error: unknown) => {
          await socket.release();
          throw error;
        });
        if (!isHeld) return socket;
        await socket.release();
      }
      if (performance.now() > untilMs) return undefined;
      await delay(PAUSE_MS + Math.random() * PAUSE_SPREAD_MS);
    }
  } finally {
    await shortPath.close();
  }
}

/** Creates a lock socket. Returns undefined if the lock's holder deleted it as a temporary file. */
async function createSocket(
  directory: string,
  shortPath: string,
): Promise<(LockSocket & { readonly name: string }) | undefined> {
  const name = `lock-${randomBytes(6).toString('hex')}`;
  const unfinished = name + TEMPORARY_SUFFIX;
  const server = createServer((connection) => connection.destroy());
  try {
    await once(server.listen({ path: `${shortPath}/${unfinished}`, exclusive: true }), 'listening');
  } catch (error) {
    if (isOutOfDescriptors(error)) throw error;
    // The file system does not support sockets, or is full. Other lock sockets can still be
    // checked.
    return { name, missing: systemCodeOf(error) ?? String(error), release: () => Promise.resolve() };
  }
  // Ignore accept errors such as EMFILE: the connecting process has already seen the lock.
  server.on('error', () => undefined).unref();
  const release = async (): Promise<void> => {
    await rm(`${directory}/${name}`, { force: true });
    await new Promise<void>((resolve) => server.close(() => resolve()));
  };
  try {
    // Servers that run as other users must be able to connect, to check the lock.
    await chmod(`${directory}/${unfinished}`, 0o666);
    await rename(`${directory}/${unfinished}`, `${directory}/${name}`);
  } catch (error) {
    await release();
    if (systemCodeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
  return { name, missing: undefined, release };
}

async function isHeldByOthers(directory: string, shortPath: string, own: string): Promise<boolean> {
  for (const name of await readdir(directory)) {
    if (name === own || !LOCK_SOCKET_NAME.test(name)) continue;
    if (await isListening(`${shortPath}/${name}`)) return true;
    await rm(`${directory}/${name}`, { force: true });
  }
  return false;
}

/**
 * Whether a live process listens on the socket. The kernel accepts connections for a stopped one.
 */
function isListening(path: string): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const socket = connect({ path });
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.on('error', (error) =>
      isOutOfDescriptors(error) ? reject(error) : resolve(!DEAD.has(systemCodeOf(error) ?? '')),
    );
  });
}

/**
 * Returns an alias of the directory that is short enough for a socket path, valid until `close`.
 */
async function shortPathTo(directory: string): Promise<{ readonly path: string; readonly close: () => Promise<void> }> {
  if (Buffer.byteLength(directory) + NAME_BYTES_MAX <= SOCKET_PATH_BYTES_MAX) {
    return { path: directory, close: () => Promise.resolve() };
  }
  if (process.platform === 'linux') {
    const handle = await open(directory, 'r');
    return { path: `/proc/self/fd/${handle.fd}`, close: () => handle.close() };
  }
  const above = await mkdtemp(join(tmpdir(), 'zkl-'));
  await symlink(directory, join(above, 'd'));
  return { path: join(above, 'd'), close: () => rm(above, { recursive: true, force: true }) };
}
