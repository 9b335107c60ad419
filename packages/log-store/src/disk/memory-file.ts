import type { DiskFile } from './disk.ts';
import type { DiskOperation } from './disk-operation.ts';
import { SECTOR_BYTES } from '../base/format.ts';

interface PendingState {
  /**
   * True after a failed write or sync. The data may survive a crash, but no sync makes it durable.
   */
  isLost: boolean;
  /** True until the simulated disk has completed this write or truncation. */
  isInProgress: boolean;
}

/** A write or truncation that is not durable yet. */
type Pending = PendingState &
  (
    | { readonly kind: 'write'; readonly position: number; readonly bytes: Uint8Array }
    | { readonly kind: 'truncate'; readonly size: number }
  );

/** Specifies which data survives a simulated power failure. */
export interface CrashFate {
  /** Whether unsynced writes and directory changes survive. */
  readonly keepsUnsynced: boolean;
  /**
   * The part of the write in progress that survives: its first `count` bytes, or all sectors but
   * one. If undefined, the write is treated like any other unsynced data.
   */
  readonly under?:
    | { readonly kind: 'bytes'; readonly count: number }
    | { readonly kind: 'sectors'; readonly missing: number }
    | undefined;
  /** Whether `under` applies to all writes in progress, in all files. Default: to one write. */
  readonly tearsAll?: boolean | undefined;
}

export interface HandleOptions {
  readonly path: string;
  readonly isDurable: boolean;
  readonly isWritable: boolean;
  readonly run: <T>(operation: DiskOperation, work: () => T, fail?: () => void) => Promise<T>;
  readonly room: () => number;
  /** False once the simulated process that opened the file has died. */
  readonly isAlive: () => boolean;
}

/** A growable byte buffer. */
class Contents {
  #bytes = new Uint8Array(0);
  size = 0;

  static of(bytes: Uint8Array): Contents {
    const contents = new Contents();
    contents.write(0, bytes);
    return contents;
  }

  view(): Uint8Array {
    return this.#bytes.subarray(0, this.size);
  }

  write(position: number, bytes: Uint8Array): void {
    this.#grow(position + bytes.byteLength);
    this.#bytes.set(bytes, position);
  }

  truncate(size: number): void {
    if (size > this.size) this.#grow(size);
    this.#bytes.fill(0, size, Math.max(size, this.size));
    this.size = size;
  }

  #grow(size: number): void {
    if (size > this.#bytes.byteLength) {
      const larger = new Uint8Array(Math.max(size, this.#bytes.byteLength * 2));
      larger.set(this.view());
      this.#bytes = larger;
    }
    this.size = Math.max(this.size, size);
  }
}

/**
 * A file of a `MemoryDisk`: its visible contents, its durable contents, and the unsynced writes.
 */
export class MemoryFile {
  #seen = new Contents();
  #durable = new Contents();
  #pending: Pending[] = [];

  static of(contents: Uint8Array): MemoryFile {
    const file = new MemoryFile();
    file.#seen = Contents.of(contents);
    file.#durable = Contents.of(contents);
    return file;
  }

  get size(): number {
    return this.#seen.size;
  }

  contents(): Uint8Array {
    return this.#seen.view().slice();
  }

  flipBit(offset: number, bit: number): void {
    for (const contents of [this.#seen, this.#durable]) {
      const bytes = contents.view();
      if (offset < bytes.byteLength) bytes[offset] = (bytes[offset] ?? 0) ^ (1 << bit);
    }
  }

  fork(): MemoryFile {
    const copy = new MemoryFile();
    copy.#seen = Contents.of(this.#seen.view());
    copy.#durable = Contents.of(this.#durable.view());
    copy.#pending = this.#pending.map((pending) => ({ ...pending }));
    return copy;
  }

  truncate(size: number): void {
    this.#pending.push({ kind: 'truncate', size, isLost: false, isInProgress: false });
    this.#seen.truncate(size);
  }

  /**
   * Simulates a killed process: each write in progress is either lost or reaches only the page
   * cache.
   */
  kill(random: () => number = () => 0): void {
    this.#pending = this.#pending.filter((pending) => !pending.isInProgress || random() >= 0.5);
    for (const pending of this.#pending) {
      if (!pending.isInProgress || pending.kind !== 'write') continue;
      pending.isInProgress = false;
      this.#seen.write(pending.position, pending.bytes);
    }
  }

  crash(random: () => number): void {
    for (const pending of this.#pending) {
      const fate = random();
      if (fate < 0.3) continue;
      if (pending.kind === 'truncate') this.#durable.truncate(pending.size);
      else if (fate < 0.5) this.#durable.write(pending.position, pending.bytes);
      else if (fate < 0.75)
        this.#durable.write(
          pending.position,
          pending.bytes.subarray(0, Math.floor(random() * pending.bytes.byteLength)),
        );
      else this.#tear(pending.position, pending.bytes, random);
    }
    this.#pending = [];
    this.#seen = Contents.of(this.#durable.view());
  }

  /**
   * Simulates a power failure like `crash`, but with an outcome that is specified instead of
   * random.
   */
  crashAt({ keepsUnsynced, under, tearsAll = false }: CrashFate, isHit: boolean): void {
    const last = this.#pending.findLast(({ kind, isInProgress }) => kind === 'write' && isInProgress);
    for (const pending of this.#pending) {
      const isTorn = tearsAll ? pending.isInProgress : isHit && pending === last;
      if (isTorn && pending.kind === 'write' && under !== undefined) this.#cut(pending, under);
      else if (!keepsUnsynced) continue;
      else if (pending.kind === 'truncate') this.#durable.truncate(pending.size);
      else this.#durable.write(pending.position, pending.bytes);
    }
    this.#pending = [];
    this.#seen = Contents.of(this.#durable.view());
  }

  #cut(
    { position, bytes }: { readonly position: number; readonly bytes: Uint8Array },
    under: NonNullable<CrashFate['under']>,
  ): void {
    if (under.kind === 'bytes') return this.#durable.write(position, bytes.subarray(0, under.count));
    const sectorOf = (at: number): number => Math.floor((position + at) / SECTOR_BYTES);
    for (let at = 0; at < bytes.byteLength; at += 1) {
      if (sectorOf(at) - sectorOf(0) !== under.missing) this.#durable.write(position + at, bytes.subarray(at, at + 1));
    }
  }

  #tear(position: number, bytes: Uint8Array, random: () => number): void {
    let from = 0;
    while (from < bytes.byteLength) {
      const to = Math.min(from + SECTOR_BYTES - ((position + from) % SECTOR_BYTES), bytes.byteLength);
      if (random() < 0.5) this.#durable.write(position + from, bytes.subarray(from, to));
      from = to;
    }
  }

  handle(options: HandleOptions): DiskFile {
    const { path, run } = options;
    return {
      size: () => run({ kind: 'size', path }, () => this.#seen.size),
      read: (target, position) =>
        run({ kind: 'read', path, position, bytes: target.byteLength }, () => this.#read(target, position)),
      write: (source, position) => this.#write(source, position, options),
      sync: () =>
        run(
          { kind: 'sync', path },
          () => this.#settle(),
          () => this.#lose(),
        ),
      truncate: (size) => run({ kind: 'truncate', path }, () => this.truncate(size)),
      close: () => run({ kind: 'close', path }, () => undefined),
    };
  }

  #read(target: Uint8Array, position: number): number {
    const source = this.#seen.view().subarray(position, position + target.byteLength);
    target.set(source);
    return source.byteLength;
  }

  /** Starts a write, which is in progress until it completes. A crash in between can tear it. */
  #write(source: Uint8Array, position: number, options: HandleOptions): Promise<void> {
    const pending: Pending = { kind: 'write', position, bytes: source.slice(), isLost: false, isInProgress: true };
    const operation: DiskOperation = { kind: 'write', path: options.path, position, bytes: source.byteLength };
    // A write from a process that has already died must not reach the disk, even partly.
    if (!options.isAlive()) return options.run(operation, () => undefined);
    const grows = Math.max(0, position + source.byteLength - this.#seen.size);
    if (!options.isWritable) return options.run(operation, () => fail('EBADF', options.path));
    if (grows > 0 && grows > options.room()) return options.run(operation, () => fail('ENOSPC', options.path));
    this.#pending.push(pending);
    const complete = (): void => {
      pending.isInProgress = false;
      this.#seen.write(position, pending.bytes);
      if (options.isDurable) this.#makeDurable(pending);
    };
    return options.run(operation, complete, () => {
      // As on Linux, the data of a failed write stays readable in the page cache, but is marked
      // clean.
      this.#seen.write(position, pending.bytes);
      pending.isLost = true;
      pending.isInProgress = false;
    });
  }

  #makeDurable(pending: Pending): void {
    this.#pending = this.#pending.filter((other) => other !== pending);
    this.#apply(pending);
  }

  /** Makes an operation durable. It supersedes earlier failed writes to the same range. */
  #apply(pending: Pending): void {
    if (pending.kind === 'truncate') return this.#durable.truncate(pending.size);
    const { position, bytes } = pending;
    this.#durable.write(position, bytes);
    this.#pending = this.#pending.filter(
      (other) =>
        !other.isLost ||
        other.kind !== 'write' ||
        other.position >= position + bytes.byteLength ||
        position >= other.position + other.bytes.byteLength,
    );
  }

  /** Makes all earlier writes durable, except those that a failed write or sync has lost. */
  #settle(): void {
    const settled = this.#pending.filter((pending) => !pending.isLost);
    this.#pending = this.#pending.filter((pending) => pending.isLost);
    for (const pending of settled) this.#apply(pending);
  }

  #lose(): void {
    for (const pending of this.#pending) pending.isLost = true;
  }
}

function fail(code: string, path: string): never {
  throw Object.assign(new Error(`${code}: write '${path}'`), { code });
}
