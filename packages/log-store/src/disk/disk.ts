import { systemCodeOf } from '../base/errors.ts';

/**
 * The file system interface of the store. `nodeDisk` implements it for production, and `MemoryDisk`
 * for simulation and crash tests. Errors carry a system `code` such as ENOENT, EEXIST, ENOSPC or
 * EIO. Paths are complete and use `/` as the separator.
 */
export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  /**
   * Lists the names in a directory, in no particular order. Rejects with ENOENT if it does not
   * exist.
   */
  list(directory: string): Promise<readonly string[]>;
  /** Creates a directory and its parents. Does nothing if it exists. */
  makeFolder(directory: string): Promise<void>;
  /** Replaces `to` atomically. Durable after `syncFolder` of both directories. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file. Durable after `syncFolder`. */
  remove(path: string): Promise<void>;
  /** Makes all creations, renames and removals in this directory durable. */
  syncFolder(directory: string): Promise<void>;
}

/**
 * How to open a file. `read`: an existing file, read-only. `create`: a new or truncated file, for
 * reading and writing. `durable`: an existing file for reading and writing, in which each `write`
 * resolves only once it is durable (O_DSYNC).
 */
export type OpenMode = 'read' | 'create' | 'durable';

/** An open file. Reads may overlap, but at most one write, sync or truncate runs at a time. */
export interface DiskFile {
  size(): Promise<number>;
  /**
   * Reads into `target`, starting at `position` in the file. Resolves with the number of bytes
   * read, which is less than requested only at the end of the file.
   */
  read(target: Uint8Array, position: number): Promise<number>;
  /**
   * Writes all of `source`, which must not change until the call resolves. The data is durable
   * immediately in mode `durable`, and otherwise after `sync`.
   */
  write(source: Uint8Array, position: number): Promise<void>;
  /**
   * Makes the file's contents and size durable. Never retry a failed sync: the kernel marks the
   * pages as clean, so the retry would succeed without writing them.
   */
  sync(): Promise<void>;
  /** Truncates the file. Durable after `sync`. */
  truncate(size: number): Promise<void>;
  close(): Promise<void>;
}

/**
 * Reads a whole file, padded with zeros to at least `minimumBytes`.
 *
 * @param reusable - Is overwritten and holds the result, if it is large enough.
 */
export async function readWholeFile(
  disk: Disk,
  path: string,
  minimumBytes = 0,
  reusable?: ArrayBufferLike,
): Promise<{ bytes: Uint8Array; size: number }> {
  const file = await disk.open(path, 'read');
  try {
    const size = await file.size();
    const length = Math.max(size, minimumBytes);
    const fits = reusable !== undefined && reusable.byteLength >= length;
    const bytes = fits ? new Uint8Array(reusable, 0, length).fill(0) : new Uint8Array(length);
    const read = await file.read(bytes.subarray(0, size), 0);
    return { bytes, size: read };
  } finally {
    await file.close();
  }
}

/** Creates or replaces a small file atomically, by syncing a temporary file and renaming it. */
export async function writeAtomically(disk: Disk, directory: string, name: string, bytes: Uint8Array): Promise<void> {
  const temporary = `${directory}/${name}.tmp`;
  const file = await disk.open(temporary, 'create');
  try {
    await file.write(bytes, 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(temporary, `${directory}/${name}`);
  await disk.syncFolder(directory);
}

/** Reads a whole file as text. Returns undefined if it does not exist. */
export async function readTextFile(disk: Disk, path: string, encoding: BufferEncoding): Promise<string | undefined> {
  try {
    const { bytes, size } = await readWholeFile(disk, path);
    return Buffer.from(bytes.subarray(0, size)).toString(encoding);
  } catch (error) {
    if (systemCodeOf(error) === 'ENOENT') return undefined;
    throw error;
  }
}
