import type { Disk, DiskFile, OpenMode } from './disk.ts';
import type { DiskOperation } from './disk-operation.ts';
import { type CrashFate, MemoryFile } from './memory-file.ts';

export interface MemoryDiskOptions {
  /**
   * Decides when an operation completes, to simulate latency. It must call `run` exactly once,
   * immediately or later. Default: in a microtask.
   */
  readonly schedule?: ((operation: DiskOperation, run: () => void) => void) | undefined;
  /**
   * Called before each operation takes effect. Return a code such as EIO or ENOSPC to make the
   * operation fail. A failed write is still visible to reads, as it would be in the page cache, and
   * may or may not survive a crash. Data of a failed sync is never made durable by a later sync.
   */
  readonly fault?: ((operation: DiskOperation) => string | undefined) | undefined;
  /** The capacity in bytes. Writes beyond it fail with ENOSPC. Default: unlimited. */
  readonly capacityBytes?: number | undefined;
}

/**
 * An in-memory disk that loses unsynced data in a crash, for simulations and crash tests. It models
 * the device: `attach` returns one process's view of it, and `crash` invalidates all views. Their
 * pending operations never settle, as if the process had died. It is deterministic, and uses no
 * clock and only the randomness that it is given.
 */
export class MemoryDisk {
  readonly #options: MemoryDiskOptions;
  #names = new Map<string, MemoryFile>();
  #durableNames = new Map<string, MemoryFile>();
  #changes: NameChange[] = [];
  #directories = new Set<string>(['']);
  #capacityBytes: number;
  #incarnation = 0;

  constructor(options: MemoryDiskOptions = {}) {
    this.#options = options;
    this.#capacityBytes = options.capacityBytes ?? Number.POSITIVE_INFINITY;
  }

  /** Returns a process's view of the disk, valid until the next crash. */
  attach(): Disk {
    const incarnation = this.#incarnation;
    const run = <T>(operation: DiskOperation, work: () => T, fail?: () => void): Promise<T> =>
      this.#run(incarnation, operation, work, fail);
    return {
      open: (path, mode) =>
        run({ kind: 'open', path }, () => this.#open(path, mode, run, () => incarnation === this.#incarnation)),
      list: (directory) => run({ kind: 'list', path: directory }, () => this.#list(directory)),
      makeFolder: (directory) => run({ kind: 'makeFolder', path: directory }, () => this.#addDirectories(directory)),
      rename: (from, to) => run({ kind: 'rename', path: from }, () => this.#rename(from, to)),
      remove: (path) => run({ kind: 'remove', path }, () => this.#remove(path)),
      syncFolder: (directory) => run({ kind: 'syncFolder', path: directory }, () => this.#syncFolder(directory)),
    };
  }

  /**
   * Simulates a power failure. Synced data survives. For the rest, `random` (like `Math.random`)
   * decides what survives: a prefix of the directory changes and, of each write, nothing,
   * everything, any subset of its sectors, or a prefix of its bytes.
   */
  crash(random: () => number): void {
    this.#incarnation += 1;
    const kept = Math.floor(random() * (this.#changes.length + 1));
    for (const change of this.#changes.slice(0, kept)) applyTo(this.#durableNames, change);
    this.#changes = [];
    this.#names = new Map(this.#durableNames);
    for (const file of new Set(this.#names.values())) file.crash(random);
  }

  /**
   * Simulates a power failure during a write to `path`, with the outcome given by `fate`. It uses
   * no randomness, so a test can try every crash point.
   */
  crashAt(path: string, fate: CrashFate): void {
    this.#incarnation += 1;
    const kept = fate.keepsUnsynced ? this.#changes : [];
    const hit = this.#names.get(path);
    for (const change of kept) applyTo(this.#durableNames, change);
    this.#changes = [];
    this.#names = new Map(this.#durableNames);
    for (const file of new Set(this.#names.values())) file.crashAt(fate, file === hit);
  }

  /**
   * Simulates killing the processes while the operating system keeps running: all completed writes
   * stay visible, durable or not. For a write in progress, `random` decides whether it reached the
   * page cache, where it is visible but not durable. Without `random`, none did.
   */
  kill(random?: () => number): void {
    this.#incarnation += 1;
    for (const file of this.#names.values()) file.kill(random);
  }

  /**
   * Returns a copy of the disk, including unsynced data. By default the copy has the same options.
   */
  fork(options: MemoryDiskOptions = this.#options): MemoryDisk {
    const copy = new MemoryDisk(options);
    const files = new Map<MemoryFile, MemoryFile>();
    const copyOf = (file: MemoryFile): MemoryFile => files.getOrInsertComputed(file, () => file.fork());
    copy.#names = new Map([...this.#names].map(([path, file]) => [path, copyOf(file)]));
    copy.#durableNames = new Map([...this.#durableNames].map(([path, file]) => [path, copyOf(file)]));
    copy.#directories = new Set(this.#directories);
    copy.#changes = this.#changes.map((change) => ({ ...change, file: change.file && copyOf(change.file) }));
    return copy;
  }

  /** The paths of all files. */
  get files(): readonly string[] {
    return [...this.#names.keys()].sort();
  }

  /** Returns a copy of the file's contents as a reader would see them. */
  contents(path: string): Uint8Array {
    return this.#need(path).contents();
  }

  /** Durably replaces a file's contents, or removes the file if `contents` is undefined. */
  plant(path: string, contents: Uint8Array | undefined): void {
    for (const names of [this.#names, this.#durableNames]) names.delete(path);
    if (contents === undefined) return;
    const file = MemoryFile.of(contents);
    this.#addDirectories(parentOf(path));
    for (const names of [this.#names, this.#durableNames]) names.set(path, file);
  }

  /** Durably flips one bit (0 to 7) of a byte, to simulate bit rot. */
  flipBit(path: string, offset: number, bit: number): void {
    this.#need(path).flipBit(offset, bit);
  }

  set capacityBytes(bytes: number) {
    this.#capacityBytes = bytes;
  }

  get usedBytes(): number {
    let sum = 0;
    for (const file of this.#names.values()) sum += file.size;
    return sum;
  }

  #run<T>(incarnation: number, operation: DiskOperation, work: () => T, fail?: () => void): Promise<T> {
    return new Promise((resolve, reject) => {
      const perform = (): void => {
        if (incarnation !== this.#incarnation) return;
        const code = this.#options.fault?.(operation);
        if (code !== undefined) {
          fail?.();
          reject(systemError(code, operation));
          return;
        }
        try {
          resolve(work());
        } catch (error) {
          reject(Error.isError(error) ? error : new Error(String(error)));
        }
      };
      if (incarnation !== this.#incarnation) return;
      if (this.#options.schedule === undefined) queueMicrotask(perform);
      else this.#options.schedule(operation, perform);
    });
  }

  #open(
    path: string,
    mode: OpenMode,
    run: <T>(operation: DiskOperation, work: () => T, fail?: () => void) => Promise<T>,
    isAlive: () => boolean,
  ): DiskFile {
    if (!this.#directories.has(parentOf(path))) throw systemError('ENOENT', { kind: 'open', path });
    let file = this.#names.get(path);
    if (file === undefined && mode !== 'create') throw systemError('ENOENT', { kind: 'open', path });
    if (file === undefined) {
      const made = new MemoryFile();
      file = made;
      this.#change({ directories: [parentOf(path)], from: undefined, to: path, file: made });
    } else if (mode === 'create') file.truncate(0);
    const room = (): number => this.#capacityBytes - this.usedBytes;
    return file.handle({ path, isDurable: mode === 'durable', isWritable: mode !== 'read', run, room, isAlive });
  }

  #list(directory: string): string[] {
    if (!this.#directories.has(directory)) throw systemError('ENOENT', { kind: 'list', path: directory });
    const names: string[] = [];
    for (const path of this.#names.keys())
      if (parentOf(path) === directory) names.push(path.slice(directory.length + 1));
    for (const path of this.#directories)
      if (path !== '' && parentOf(path) === directory) names.push(path.slice(directory.length + 1));
    return names.sort();
  }

  /** New directories are durable immediately, because no test depends on losing one. */
  #addDirectories(directory: string): void {
    for (let path = directory; path !== ''; path = parentOf(path)) this.#directories.add(path);
  }

  #rename(from: string, to: string): void {
    const file = this.#need(from);
    this.#change({ directories: [parentOf(from), parentOf(to)], from, to, file });
  }

  #remove(path: string): void {
    this.#need(path);
    this.#change({ directories: [parentOf(path)], from: path, to: undefined, file: undefined });
  }

  #change(change: NameChange): void {
    this.#changes.push(change);
    applyTo(this.#names, change);
  }

  /** Flushes the simulated file system journal up to the last change in this directory. */
  #syncFolder(directory: string): void {
    const count = this.#changes.findLastIndex((change) => change.directories.includes(directory)) + 1;
    for (const change of this.#changes.splice(0, count)) applyTo(this.#durableNames, change);
  }

  #need(path: string): MemoryFile {
    const file = this.#names.get(path);
    if (file === undefined) throw systemError('ENOENT', { kind: 'open', path });
    return file;
  }
}

/**
 * A file creation, removal or rename that is not durable yet. These changes are journaled, so a
 * crash keeps a prefix of them.
 */
interface NameChange {
  readonly directories: readonly string[];
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly file: MemoryFile | undefined;
}

function applyTo(names: Map<string, MemoryFile>, { from, to, file }: NameChange): void {
  if (from !== undefined) names.delete(from);
  if (to !== undefined && file !== undefined) names.set(to, file);
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(path.lastIndexOf('/'), 0));
}

function systemError(code: string, operation: DiskOperation): Error {
  return Object.assign(new Error(`${code}: ${operation.kind} '${operation.path}'`), { code });
}
