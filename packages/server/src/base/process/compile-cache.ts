/**
 * Node.js's compile cache, which saves a program from compiling its modules at every start. It
 * affects the whole process, so only zkl's own programs enable it, never an embedded server.
 */
import { existsSync, lstatSync, mkdirSync, readdirSync, realpathSync, rmSync, statfsSync } from 'node:fs';
import nodeModule from 'node:module';
import { homedir } from 'node:os';
import { basename, dirname, isAbsolute, join } from 'node:path';

/** Node.js never deletes an entry, and each installation of zkl adds about 600. */
const FILES_MAX = 5_000;
/** The cache must not take the last space of a disk, which a server's log may need. */
const FREE_BYTES_MIN = 256 * 1024 * 1024;
const WRITABLE_BY_OTHERS = 0o022;
const STICKY = 0o1000;

/** Bun and Deno imitate only a part of `node:module`, and must get as far as `requireNode`. */
const runtime: Partial<Pick<typeof nodeModule, 'enableCompileCache' | 'flushCompileCache'>> = nodeModule;

/**
 * Caches the modules that are imported from now on, if there is a safe place for them. Node.js's
 * default place is not safe: any user can create it first, in the temporary directory.
 */
export function enableCompileCache(): void {
  const { NODE_COMPILE_CACHE, NODE_DISABLE_COMPILE_CACHE } = process.env;
  if (NODE_COMPILE_CACHE || NODE_DISABLE_COMPILE_CACHE) return;
  const directory = prepareCacheDirectory(process.env);
  if (directory !== undefined) runtime.enableCompileCache?.(directory);
}

/** Writes the new entries. Node.js would do so at exit, which a killed process never reaches. */
export function flushCompileCache(): void {
  runtime.flushCompileCache?.();
}

/** Creates the cache's directory, or empties it if it is full. Undefined if it cannot be used. */
export function prepareCacheDirectory(variables: NodeJS.ProcessEnv, filesMax = FILES_MAX): string | undefined {
  try {
    const directory = privateDirectory(join(cacheHome(variables), 'zkl', 'compile-cache'));
    const versions = readdirSync(directory, { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .map(({ name }) => join(directory, name));
    if (versions.flatMap((version) => readdirSync(version)).length > filesMax) {
      for (const version of versions) rmSync(version, { recursive: true, force: true });
    }
    const { bavail, bsize } = statfsSync(directory);
    return bavail * bsize >= FREE_BYTES_MIN ? directory : undefined;
  } catch {
    // Without a cache the program only starts more slowly.
    return undefined;
  }
}

function cacheHome({ XDG_CACHE_HOME = '' }: NodeJS.ProcessEnv): string {
  // Modes say nothing about access on Windows, so only the user's profile is trusted there.
  if (process.platform === 'win32') return join(homedir(), 'AppData', 'Local');
  if (isAbsolute(XDG_CACHE_HOME)) return XDG_CACHE_HOME;
  if (!isAbsolute(homedir()) || !existsSync(homedir())) throw new Error('there is no home directory');
  return join(homedir(), '.cache');
}

/** Like `trustedDirectory`, for one that only this user can enter. */
function privateDirectory(path: string): string {
  const directory = trustedDirectory(path);
  if (process.platform !== 'win32' && (lstatSync(directory).mode & 0o077) !== 0) {
    throw new Error(`${directory} is open to other users`);
  }
  return directory;
}

/**
 * Creates a directory if necessary, and returns its real path. Throws if another user could replace
 * it or one of its parents. Parents are checked first, so `sudo` creates nothing in a user's home.
 */
function trustedDirectory(path: string): string {
  if (!existsSync(path) && dirname(path) !== path) {
    mkdirSync(join(trustedDirectory(dirname(path)), basename(path)), { mode: 0o700 });
  }
  const real = realpathSync.native(path);
  if (process.platform !== 'win32') requireTrusted(real);
  return real;
}

/** Checks from the root down, so that nobody can replace a directory after its check. */
function requireTrusted(path: string): void {
  if (dirname(path) !== path) requireTrusted(dirname(path));
  const stats = lstatSync(path);
  const isOwned = stats.uid === 0 || stats.uid === process.geteuid?.();
  const isShared = (stats.mode & WRITABLE_BY_OTHERS) !== 0 && (stats.mode & STICKY) === 0;
  if (!stats.isDirectory() || !isOwned || isShared) throw new Error(`another user can change ${path}`);
}
