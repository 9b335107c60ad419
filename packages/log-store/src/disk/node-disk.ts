import * as fs from 'node:fs';
import * as fsp from 'node:fs/promises';
import { promisify } from 'node:util';
import type { Disk, DiskFile, OpenMode } from './disk.ts';
import { renameFile } from './rename-file.ts';

/**
 * Returns a `Disk` for real files. It uses the thread pool and never blocks the event loop.
 *
 * Durable writes use a descriptor opened with O_DSYNC, which saves one trip through the pool
 * compared with write + fdatasync. Each write is followed by a sync instead on Windows, which lacks
 * that flag, and on macOS, where only F_FULLFSYNC (which Node's fsync uses) reaches stable storage.
 */
export function nodeDisk(): Disk {
  return {
    open,
    list: (directory) => fsp.readdir(directory),
    makeFolder,
    rename: renameFile,
    remove: (path) => fsp.unlink(path),
    syncFolder,
  };
}

/** Whether a disk is that of `nodeDisk`, as opposed to a simulated one. */
export function isNodeDisk(disk: Disk): boolean {
  return disk.open === open;
}

const hasDurableWrites = process.platform === 'linux' && typeof fs.constants.O_DSYNC === 'number';

async function open(path: string, mode: OpenMode): Promise<DiskFile> {
  const fd = await promisify(fs.open)(path, flagsOf(mode), 0o600);
  return new NodeFile(fd, mode === 'durable' && !hasDurableWrites);
}

function flagsOf(mode: OpenMode): number {
  const { O_RDONLY, O_RDWR, O_CREAT, O_TRUNC, O_DSYNC } = fs.constants;
  if (mode === 'read') return O_RDONLY;
  if (mode === 'create') return O_RDWR | O_CREAT | O_TRUNC;
  return hasDurableWrites ? O_RDWR | O_DSYNC : O_RDWR;
}

async function makeFolder(directory: string): Promise<void> {
  await fsp.mkdir(directory, { recursive: true, mode: 0o700 });
}

async function syncFolder(directory: string): Promise<void> {
  // Windows cannot open a directory to sync it, and journals its renames instead.
  if (process.platform === 'win32') return;
  const handle = await fsp.open(directory, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/**
 * A real file. It uses callbacks and a raw descriptor because it is on the hot path, where a
 * FileHandle would cost a second promise per call.
 */
class NodeFile implements DiskFile {
  readonly #fd: number;
  readonly #syncEachWrite: boolean;

  constructor(fd: number, syncEachWrite: boolean) {
    this.#fd = fd;
    this.#syncEachWrite = syncEachWrite;
  }

  async size(): Promise<number> {
    return (await promisify(fs.fstat)(this.#fd)).size;
  }

  async read(target: Uint8Array, position: number): Promise<number> {
    let done = 0;
    while (done < target.byteLength) {
      const count = await this.#readOnce(target, done, position + done);
      if (count === 0) break;
      done += count;
    }
    return done;
  }

  #readOnce(target: Uint8Array, at: number, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.read(this.#fd, target, at, target.byteLength - at, position, (error, count) =>
        error === null ? resolve(count) : reject(error),
      );
    });
  }

  async write(source: Uint8Array, position: number): Promise<void> {
    let done = 0;
    // A short write is not an error, so continue with the remaining bytes.
    while (done < source.byteLength) done += await this.#writeOnce(source, done, position + done);
    if (this.#syncEachWrite) await this.sync();
  }

  #writeOnce(source: Uint8Array, at: number, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      fs.write(this.#fd, source, at, source.byteLength - at, position, (error, count) => {
        if (error === null && count > 0) resolve(count);
        else reject(error ?? Object.assign(new Error('the write call wrote 0 bytes'), { code: 'EIO' }));
      });
    });
  }

  sync(): Promise<void> {
    return new Promise((resolve, reject) => {
      fs.fsync(this.#fd, (error) => (error === null ? resolve() : reject(error)));
    });
  }

  truncate(size: number): Promise<void> {
    return promisify(fs.ftruncate)(this.#fd, size);
  }

  close(): Promise<void> {
    return promisify(fs.close)(this.#fd);
  }
}
