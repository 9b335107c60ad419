import { randomInt } from 'node:crypto';
import type { Disk } from './disk/disk.ts';
import { nodeDisk } from './disk/node-disk.ts';

export interface FileLogStoreOptions {
  /**
   * The data directory, which is created if it is missing. No other store may have it open;
   * `openDataFolder` enforces that with a lock.
   */
  readonly folder: string;
  /** The file system to use. Default: the real one. */
  readonly disk?: Disk | undefined;
  /**
   * Returns a random integer from 0 to 2^32 - 1, for the salts that distinguish a file's current
   * contents from stale ones. Default: uses node:crypto.
   */
  readonly random?: (() => number) | undefined;
  /** The size of a log segment in bytes, at least 4 KiB. Default 16 MiB. */
  readonly segmentBytes?: number | undefined;
  /**
   * The size of the in-memory cache of the newest blocks, in bytes; 0 disables it. Default 1 MiB.
   */
  readonly cacheBytes?: number | undefined;
  /** The number of snapshots to keep, at least 1. Default 2. */
  readonly snapshotsKept?: number | undefined;
  /**
   * The minimum bytes of log to keep before the newest snapshot, so that a lagging follower can
   * catch up without a snapshot. Default 64 MiB.
   */
  readonly logRetainedBytes?: number | undefined;
  /** The distance between entries of the log's index, in bytes. Default 64 KiB. */
  readonly indexEveryBytes?: number | undefined;
  /**
   * Saves copies by sharing memory with the caller. The caller must then never change a block that
   * it has written or read, `Block.record` must be that block's encoding, and a snapshot's chunk is
   * valid only until the next is requested. Default false.
   */
  readonly reuseBuffers?: boolean | undefined;
  /** Called at the end of `close`, even after an error, to release the lock on the directory. */
  readonly release?: (() => Promise<void>) | undefined;
  /**
   * Receives a message for each action of recovery, such as discarding an incomplete write or
   * setting a corrupt snapshot aside.
   */
  readonly onNotice?: ((notice: string) => void) | undefined;
  /** Receives the duration of each write of blocks, including its sync. */
  readonly onSynced?: ((durationMs: number) => void) | undefined;
}

/** The options with every default filled in. */
export type StoreSettings = {
  readonly [Key in keyof FileLogStoreOptions]-?: Exclude<FileLogStoreOptions[Key], undefined>;
};

/** Leaves space for frames beside a segment's header and its control reserve. */
export const SEGMENT_BYTES_MIN = 4096;

const MEBIBYTE = 1024 * 1024;

export function settingsOf(options: FileLogStoreOptions): StoreSettings {
  const settings: StoreSettings = {
    folder: options.folder,
    disk: options.disk ?? nodeDisk(),
    random: options.random ?? ((): number => randomInt(0x1_0000_0000)),
    segmentBytes: options.segmentBytes ?? 16 * MEBIBYTE,
    cacheBytes: options.cacheBytes ?? MEBIBYTE,
    snapshotsKept: options.snapshotsKept ?? 2,
    logRetainedBytes: options.logRetainedBytes ?? 64 * MEBIBYTE,
    indexEveryBytes: options.indexEveryBytes ?? 65_536,
    reuseBuffers: options.reuseBuffers ?? false,
    release: options.release ?? ((): Promise<void> => Promise.resolve()),
    onSynced: options.onSynced ?? ((): void => undefined),
    onNotice: options.onNotice ?? ((): void => undefined),
  };
  if (!Number.isInteger(settings.segmentBytes) || settings.segmentBytes < SEGMENT_BYTES_MIN)
    throw new RangeError(`segmentBytes must be at least ${SEGMENT_BYTES_MIN}, and an integer`);
  // Recovery reads a segment in one call, which Node.js limits.
  if (settings.segmentBytes >= 2 ** 31) throw new RangeError('segmentBytes must be less than 2 GiB');
  if (settings.snapshotsKept < 1) throw new RangeError('snapshotsKept must be at least 1');
  return settings;
}
