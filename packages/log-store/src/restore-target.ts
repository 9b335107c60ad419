import { readdir, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { encodeSnapshotPrefix, type HardState, type LoggedMemberList, type Zxid } from '@zkl/consensus';
import { checkIdentity, prepareDirectory, refuseForeign } from './data-directory.ts';
import { LogStoreError } from './base/errors.ts';
import { FileLogStore } from './file-log-store.ts';
import { type FolderLock, lockFolder } from './directory/directory-lock.ts';
import { HARD_STATE_FILE, isSegmentOrSnapshot, META_FILE, RESTORE_FILE, RESTORE_DIRECTORY } from './base/format.ts';
import { readHardState } from './directory/hard-state-file.ts';
import { type FolderIdentity, refuseInvalidIdentity, writeIdentity } from './directory/identity.ts';
import { nodeDisk } from './disk/node-disk.ts';
import { movedCopiesOf } from './move-data-aside.ts';
import { readableIdentity, readStoppedFolder } from './directory/read-offline-data.ts';
import { swapData, rollBackInterruptedSwap } from './directory/swap-in-restored-data.ts';

/** The names of subdirectories that hold this directory's earlier data. */
const EARLIER_DATA = /^(?:before-restore|set-aside)-\d+$/;

/** The contents of a restored data directory: one snapshot, followed by an empty log. */
export interface RestoredData {
  readonly zxid: Zxid;
  /** The serialized state machine, which becomes the restored snapshot. */
  readonly chunks: Iterable<Uint8Array>;
  /** The snapshot's member list. Its zxid must not be after `zxid`, and may have the counter 0. */
  readonly memberList?: LoggedMemberList | undefined;
  readonly hardState: HardState;
  readonly notes: Readonly<Record<string, string | undefined>>;
  readonly format: number;
  readonly segmentBytes: number;
}

/** A data directory whose data is being replaced by a restore. It stays locked until `close`. */
export class RestoreTarget {
  readonly folder: string;
  readonly #identity: FolderIdentity;
  readonly #lock: FolderLock;
  readonly #disk = nodeDisk();

  private constructor(directory: string, identity: FolderIdentity, lock: FolderLock) {
    this.folder = directory;
    this.#identity = identity;
    this.#lock = lock;
  }

  /**
   * Locks the directory, and rolls back an interrupted restore. The existing data may be damaged.
   *
   * @throws LogStoreError with the same codes as `openDataFolder`.
   */
  static async open(path: string, identity: FolderIdentity): Promise<RestoreTarget> {
    refuseInvalidIdentity(identity);
    const directory = resolve(path);
    await prepareDirectory(directory);
    const lock = await lockFolder(directory);
    try {
      await rollBackInterruptedSwap(nodeDisk(), directory);
      await checkOwner(directory, identity);
      return new RestoreTarget(directory, identity, lock);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * Returns the directory's cluster UUID and the highest epoch recorded in it, including in data
   * that was set aside.
   */
  async past(): Promise<{ readonly history: string | undefined; readonly epochMax: number }> {
    const found = await readStoppedFolder(this.folder);
    let epochMax = Math.max(found.epochMax, await this.#earlierEpochIn(this.folder));
    for (const copy of await movedCopiesOf(this.folder)) {
      // A copy may have been moved because it is damaged, which must not prevent a restore.
      const epochs = [this.#epochOf(copy), this.#earlierEpochIn(copy)].map((epoch) => epoch.catch(() => 0));
      epochMax = Math.max(epochMax, ...(await Promise.all(epochs)));
    }
    return { history: found.notes.get('history'), epochMax };
  }

  /** The highest epoch in the subdirectories with earlier data. */
  async #earlierEpochIn(directory: string): Promise<number> {
    let epoch = 0;
    for (const name of await readdir(directory))
      if (EARLIER_DATA.test(name)) epoch = Math.max(epoch, await this.#epochOf(join(directory, name)));
    return epoch;
  }

  async #epochOf(directory: string): Promise<number> {
    if (!(await readdir(directory)).includes(HARD_STATE_FILE)) return 0;
    return (await readHardState(this.#disk, directory)).newest?.acceptedEpoch ?? 0;
  }

  /** Durably writes the new data next to the old data, and reads it back to verify it. */
  async prepare({ zxid, chunks, memberList, hardState, notes, format, segmentBytes }: RestoredData): Promise<void> {
    await this.#discard();
    const directory = join(this.folder, RESTORE_DIRECTORY);
    const store = new FileLogStore({ folder: directory, segmentBytes });
    try {
      await store.open();
      await store.installSnapshot(zxid, snapshotOf(memberList, chunks));
      // Until `meta` exists, the store keeps a raised format among the notes.
      await store.note({ ...notes, format: undefined });
      await store.write({ blocks: [], hardState });
    } finally {
      await store.close();
    }
    await writeIdentity(this.#disk, directory, this.#identity, Math.max(format, store.format));
  }

  /**
   * Replaces the old data with the prepared data. Resolves with the path that the old data was
   * moved to.
   */
  async commit(): Promise<string | undefined> {
    const aside = await swapData(this.#disk, this.folder);
    // Sync the parent, because the data directory may be new. A user who cannot read the parent did
    // not create it, so ignore errors.
    await this.#disk.syncFolder(dirname(this.folder)).catch(() => undefined);
    return aside === undefined ? undefined : join(this.folder, aside);
  }

  async close(): Promise<void> {
    try {
      await this.#discard();
    } finally {
      await this.#lock.release();
    }
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #discard(): Promise<void> {
    return rm(join(this.folder, RESTORE_DIRECTORY), { recursive: true, force: true });
  }
}

/** Whether these file names belong to a data directory, even a damaged or partly restored one. */
export function isDataFolder(names: readonly string[]): boolean {
  return names.some((name) => [HARD_STATE_FILE, RESTORE_FILE].includes(name) || isSegmentOrSnapshot(name));
}

async function checkOwner(directory: string, identity: FolderIdentity): Promise<void> {
  const found = await readableIdentity(nodeDisk(), directory);
  if (found === undefined) {
    const names = (await readdir(directory)).filter((name) => name !== RESTORE_DIRECTORY && !EARLIER_DATA.test(name));
    if (!isDataFolder(names)) refuseForeign(directory, names);
    return;
  }
  checkIdentity(directory, found, identity);
  const { uid } = await stat(join(directory, META_FILE));
  if (process.geteuid?.() !== 0 || uid === 0) return;
  throw new LogStoreError(
    'FOLDER_NOT_WRITABLE',
    `The data in ${directory} belongs to user ${uid}, who could not write to files that root creates: run the restore as that user.`,
  );
}

/**
 * Yields the member list prefix and then the chunks. It never reads ahead, because a chunk is valid
 * only until the next one is requested.
 */
async function* snapshotOf(
  memberList: LoggedMemberList | undefined,
  chunks: Iterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  if (memberList !== undefined) yield encodeSnapshotPrefix(memberList);
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}
