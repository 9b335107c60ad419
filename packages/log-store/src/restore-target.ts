import { readdir, rm, stat } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { HardState, Zxid } from '@zkl/consensus';
import { checkIdentity, reach, refuseForeign } from './data-folder.js';
import { LogStoreError } from './errors.js';
import { FileLogStore } from './file-log-store.js';
import { type FolderLock, lockFolder } from './folder-lock.js';
import { HARD_STATE_FILE, META_FILE, RESTORE_FILE, RESTORE_FOLDER, sequenceOf, snapshotZxidOf } from './format.js';
import { readHardState } from './hard-state-file.js';
import { type FolderIdentity, writeIdentity } from './identity.js';
import { nodeDisk } from './node-disk.js';
import { readableIdentity, readStoppedFolder } from './stopped-folder.js';
import { swapData, undoBrokenSwap } from './swap-data.js';

/** Subfolders with data that this folder had earlier. */
const EARLIER_DATA = /^(?:before-restore|set-aside)-\d+$/;

/** All that a restored folder holds: one snapshot, and an empty log behind it. */
export interface RestoredData {
  readonly zxid: Zxid;
  readonly chunks: Iterable<Uint8Array>;
  readonly hardState: HardState;
  readonly notes: Readonly<Record<string, string | undefined>>;
  readonly format: number;
  readonly segmentBytes: number;
}

/** A data folder whose data are being replaced. It is locked until it is closed. */
export class RestoreTarget {
  readonly folder: string;
  readonly #identity: FolderIdentity;
  readonly #lock: FolderLock;
  readonly #disk = nodeDisk();

  private constructor(folder: string, identity: FolderIdentity, lock: FolderLock) {
    this.folder = folder;
    this.#identity = identity;
    this.#lock = lock;
  }

  /**
   * Takes the folder, and undoes what an interrupted restore has left. Its data may be damaged.
   *
   * @throws LogStoreError as `openDataFolder` does.
   */
  static async open(path: string, identity: FolderIdentity): Promise<RestoreTarget> {
    const folder = resolve(path);
    await reach(folder);
    const lock = await lockFolder(folder);
    try {
      await undoBrokenSwap(nodeDisk(), folder);
      await checkOwner(folder, identity);
      return new RestoreTarget(folder, identity, lock);
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /** Its history, and the latest epoch that it tells of, also in data that were set aside. */
  async past(): Promise<{ readonly history: string | undefined; readonly epochMax: number }> {
    const found = await readStoppedFolder(this.folder);
    let { epochMax } = found;
    for (const name of await readdir(this.folder)) {
      const path = join(this.folder, name);
      if (!EARLIER_DATA.test(name) || !(await readdir(path)).includes(HARD_STATE_FILE)) continue;
      epochMax = Math.max(epochMax, (await readHardState(this.#disk, path)).newest?.acceptedEpoch ?? 0);
    }
    return { history: found.notes.get('history'), epochMax };
  }

  /** Writes the new data beside the old ones, durably, and reads them back. */
  async prepare({ zxid, chunks, hardState, notes, format, segmentBytes }: RestoredData): Promise<void> {
    await this.#discard();
    const folder = join(this.folder, RESTORE_FOLDER);
    const store = new FileLogStore({ folder, segmentBytes });
    try {
      await store.open();
      await store.installSnapshot(zxid, oneByOne(chunks));
      await store.note(notes);
      await store.write({ blocks: [], hardState });
    } finally {
      await store.close();
    }
    await writeIdentity(this.#disk, folder, this.#identity, format);
  }

  /** The prepared data take the place of the old ones. Resolves with where those are now. */
  async commit(): Promise<string | undefined> {
    const aside = await swapData(this.#disk, this.folder);
    // The folder itself may be new. A user who may not read the one above has not made it.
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

  #discard(): Promise<void> {
    return rm(join(this.folder, RESTORE_FOLDER), { recursive: true, force: true });
  }
}

/** Whether files of these names make a data folder, perhaps a damaged or half restored one. */
export function isDataFolder(names: readonly string[]): boolean {
  return names.some(
    (name) =>
      [HARD_STATE_FILE, RESTORE_FILE].includes(name) ||
      sequenceOf(name) !== undefined ||
      snapshotZxidOf(name) !== undefined,
  );
}

async function checkOwner(folder: string, identity: FolderIdentity): Promise<void> {
  const found = await readableIdentity(nodeDisk(), folder);
  if (found === undefined) {
    const names = (await readdir(folder)).filter((name) => name !== RESTORE_FOLDER && !EARLIER_DATA.test(name));
    if (!isDataFolder(names)) refuseForeign(folder, names);
    return;
  }
  checkIdentity(folder, found, identity);
  const { uid } = await stat(join(folder, META_FILE));
  if (process.geteuid?.() !== 0 || uid === 0) return;
  throw new LogStoreError(
    'FOLDER_NOT_WRITABLE',
    `The data in ${folder} belongs to user ${uid}, who could not write to files that root creates: run the restore as that user.`,
  );
}

/** Nothing is read ahead: the bytes of a chunk are good only until the next is asked for. */
async function* oneByOne(chunks: Iterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}
