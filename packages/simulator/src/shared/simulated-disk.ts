import { MemoryDisk, type Disk, type DiskFile, type DiskOperation, type MemoryDiskOptions } from '@zkl/log-store';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';

/** How long disk operations take, in units of virtual time, and how often one stalls. */
export interface DiskTimes {
  readonly readUnits: number;
  readonly writeUnits: number;
  readonly spreadUnits: number;
  readonly stallRate: number;
}

export interface WriteOffsets {
  readonly intended: number;
  readonly actual: number;
}

export interface DiskHost {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly plantedBugs: ReadonlySet<string>;
  /** Called before each disk operation. The server may lose power here. */
  onOperation(operation: DiskOperation): void;
  /**
   * Calls back unless the server's process has ended. A paused process calls back when it resumes.
   */
  whenAwake(callback: () => void): void;
  /** A write or a read went to a wrong offset of its file. */
  onMisdirected(path: string, write?: WriteOffsets): void;
}

const LOG_NAME = /\/log-[0-9a-f]+\.zkl$/;
const SECTOR = 512;

/** A server's disk: a `MemoryDisk` with latency and faults, which outlives the server's process. */
export class SimulatedDisk {
  readonly #host: DiskHost;
  device: MemoryDisk;
  times: DiskTimes;
  /** The number of upcoming writes and reads that fail. */
  writeErrors = 0;
  readErrors = 0;
  /** The number of upcoming log writes that go to a wrong offset of their file. */
  misdirects = 0;
  /** The number of upcoming reads that return data from a wrong offset of their file. */
  misreads = 0;
  isFull = false;
  /** The number of errors that the current process has been given, including a full disk. */
  errorsGiven = 0;
  /** The operations that wait while the disk hangs. Undefined if it does not. */
  #hung: (() => void)[] | undefined;
  #readsHang = false;

  constructor(host: DiskHost, times: DiskTimes) {
    this.#host = host;
    this.times = times;
    this.device = this.#make();
  }

  /** Replaces the disk with an empty one. */
  wipe(): void {
    this.device.kill();
    this.device = this.#make();
  }

  /** Clears all faults of the disk, and sets its latencies. */
  heal(times: DiskTimes): void {
    this.times = times;
    this.writeErrors = this.readErrors = this.misdirects = this.misreads = 0;
    this.full = false;
    for (const complete of this.#hung ?? []) this.#host.queue.after(0, complete);
    this.#hung = undefined;
  }

  /** Lets no write complete until `heal`, and with `readsHang` no read either. */
  hang(readsHang: boolean): void {
    this.#readsHang = readsHang;
    this.#hung ??= [];
  }

  /** Replaces the disk's contents with a copy of another disk's. */
  replace(by: MemoryDisk): void {
    this.device.kill();
    this.device = by.fork(this.#options());
    // A write that was in progress when the copy was made must not complete on the copy.
    this.device.kill();
  }

  set full(isFull: boolean) {
    this.isFull = isFull;
    if (isFull) this.errorsGiven++;
    this.device.capacityBytes = isFull ? this.device.usedBytes : Number.POSITIVE_INFINITY;
  }

  attach(): Disk {
    const disk = this.device.attach();
    const { plantedBugs } = this.#host;
    return {
      ...disk,
      open: async (path, mode) => this.#wrap(path, await disk.open(path, mode)),
      syncFolder: async (folder) => {
        if (!plantedBugs.has('disk-folder-never-synced')) await disk.syncFolder(folder);
      },
    };
  }

  /** The paths of the store's files of one kind, from which a fault picks its target. */
  files(kind: 'log' | 'snapshot' | 'hard-state'): string[] {
    return this.device.files.filter((path) => path.startsWith(`data/${kind}`) && !path.endsWith('.tmp'));
  }

  #make(): MemoryDisk {
    return new MemoryDisk(this.#options());
  }

  #options(): MemoryDiskOptions {
    return {
      schedule: (operation, run) => this.#schedule(operation, run),
      fault: (operation) => this.#fault(operation),
    };
  }

  #wrap(path: string, file: DiskFile): DiskFile {
    const { plantedBugs } = this.#host;
    const trustsCache = plantedBugs.has('store-trusts-the-cache');
    const write = (source: Uint8Array, position: number): Promise<void> => {
      if (trustsCache && LOG_NAME.test(path) && this.#isThere(path, source, position)) return Promise.resolve();
      return file.write(source, this.#positionOf(path, source, position));
    };
    const tolerant = (work: Promise<void>): Promise<void> => work.catch(() => undefined);
    const isTolerant = plantedBugs.has('disk-errors-ignored');
    return {
      size: () => file.size(),
      read: (target, position) => file.read(target, this.#readFrom(path, position)),
      truncate: (size) => file.truncate(size),
      close: () => file.close(),
      write: (source, position) => (isTolerant ? tolerant(write(source, position)) : write(source, position)),
      sync: () => (isTolerant ? tolerant(file.sync()) : file.sync()),
    };
  }

  /**
   * Whether the page cache already has these bytes, so that a write would only make them durable.
   */
  #isThere(path: string, source: Uint8Array, position: number): boolean {
    const there = this.device.contents(path).subarray(position, position + source.byteLength);
    return Buffer.compare(there, source) === 0;
  }

  /**
   * The offset that a read really uses. A misdirected read never returns only zeros, because no
   * store could tell those from a torn write (docs/internals/data-format.md).
   */
  #readFrom(path: string, position: number): number {
    const { random } = this.#host;
    if (this.misreads === 0 || !random.chance(0.2)) return position;
    const offset = SECTOR * random.between(1, 3);
    const elsewhere = position >= offset && random.chance(0.5) ? position - offset : position + offset;
    const found = this.device.contents(path).subarray(elsewhere, elsewhere + SECTOR);
    if (found.every((byte) => byte === 0)) return position;
    this.misreads--;
    this.#host.onMisdirected(path);
    return elsewhere;
  }

  /** The offset that a write really uses. A misdirected one lands a few sectors away. */
  #positionOf(path: string, source: Uint8Array, position: number): number {
    const { random } = this.#host;
    if (this.misdirects === 0 || position === 0 || source.byteLength > 2 * SECTOR || !LOG_NAME.test(path))
      return position;
    this.misdirects--;
    const offset = SECTOR * random.between(1, 3);
    const elsewhere = position - offset >= 2 * SECTOR && random.chance(0.5) ? position - offset : position + offset;
    this.#host.onMisdirected(path, { intended: position, actual: elsewhere });
    return elsewhere;
  }

  #schedule(operation: DiskOperation, run: () => void): void {
    const { queue, random } = this.#host;
    this.#host.onOperation(operation);
    const isQuick = operation.kind === 'open' || operation.kind === 'close' || operation.kind === 'size';
    if (isQuick || operation.kind === 'list') return queueMicrotask(run);
    const { readUnits, writeUnits, spreadUnits, stallRate } = this.times;
    const isRead = operation.kind === 'read';
    let time = isRead ? readUnits : writeUnits + random.below(spreadUnits);
    if (!isRead && random.chance(stallRate)) time *= 20;
    const complete = (): void => this.#host.whenAwake(run);
    if (this.#hung === undefined || (isRead && !this.#readsHang)) queue.after(time, complete);
    else this.#hung.push(complete);
  }

  #fault(operation: DiskOperation): string | undefined {
    const isWrite = ['write', 'sync', 'syncFolder', 'rename', 'truncate'].includes(operation.kind);
    if (isWrite && this.writeErrors > 0) {
      this.writeErrors--;
      this.errorsGiven++;
      return 'EIO';
    }
    if (operation.kind === 'read' && this.readErrors > 0) {
      this.readErrors--;
      this.errorsGiven++;
      return 'EIO';
    }
    return undefined;
  }
}
