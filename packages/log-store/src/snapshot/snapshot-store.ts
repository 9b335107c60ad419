import { compareZxid, type LoggedMemberList, type Zxid } from '@zkl/consensus';
import type { Disk } from '../disk/disk.ts';
import { diskError, LogStoreError, systemCodeOf } from '../base/errors.ts';
import { snapshotName, TEMPORARY_SUFFIX } from '../base/format.ts';
import type { LogPosition } from '../log/segment-file.ts';
import { readSnapshotInfo, type SnapshotInfo, verifySnapshot } from './snapshot-file.ts';
import type { SnapshotFooter, SnapshotHeader } from './snapshot-format.ts';
import { SnapshotWriter } from './snapshot-writer.ts';

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** A snapshot that is durable under a temporary name, and not yet published. */
export interface PendingSnapshot {
  readonly info: SnapshotInfo;
  readonly temporary: string;
}

/** The snapshot files of a data directory: writes, publishes and removes them. */
export class SnapshotStore {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #random: () => number;
  /** The complete snapshots in the data directory, newest first. */
  #snapshots: readonly SnapshotInfo[];
  #written = 0;

  constructor(disk: Disk, directory: string, random: () => number, found: readonly SnapshotInfo[]) {
    this.#disk = disk;
    this.#directory = directory;
    this.#random = random;
    this.#snapshots = found;
  }

  get all(): readonly SnapshotInfo[] {
    return this.#snapshots;
  }

  get newest(): SnapshotInfo | undefined {
    return this.#snapshots[0];
  }

  get sizeBytes(): number {
    return this.#snapshots.reduce((sum, info) => sum + info.fileBytes, 0);
  }

  /**
   * Writes a snapshot under a temporary name, which is removed on failure. `check` is called for
   * each chunk, and may throw to cancel. `end` supplies the footer's fields after the last chunk.
   * Disk errors become a LogStoreError, and errors from `chunks` are rethrown unchanged.
   */
  async write(
    zxid: Zxid,
    chunks: Chunks,
    check: () => void,
    end: () => Promise<{ origin: SnapshotFooter['origin']; position: LogPosition }>,
  ): Promise<PendingSnapshot> {
    const header: SnapshotHeader = { zxid, saltLow: this.#random(), saltHigh: this.#random() };
    this.#written += 1;
    // Number the temporary files, because one snapshot may be saved while another with the same
    // zxid is being installed. The salt keeps them apart from the files of an earlier store.
    const temporary = `${this.#directory}/${snapshotName(zxid)}.${this.#written}-${header.saltLow}${TEMPORARY_SUFFIX}`;
    try {
      const footer = await this.#writeFile(temporary, header, chunks, check, end);
      return { temporary, info: await this.#infoOf(temporary, header, footer) };
    } catch (error) {
      await this.#disk.remove(temporary).catch(() => undefined);
      throw error;
    }
  }

  async #writeFile(
    path: string,
    header: SnapshotHeader,
    chunks: Chunks,
    check: () => void,
    end: () => Promise<{ origin: SnapshotFooter['origin']; position: LogPosition }>,
  ): Promise<SnapshotFooter> {
    const file = await typed(this.#disk.open(path, 'create'));
    try {
      const writer = await typed(SnapshotWriter.begin(file, header));
      for await (const chunk of chunks) {
        check();
        await typed(writer.add(chunk));
      }
      check();
      return await typed(writer.finish(await end()));
    } finally {
      await typed(file.close());
    }
  }

  async #infoOf(temporary: string, header: SnapshotHeader, footer: SnapshotFooter): Promise<SnapshotInfo> {
    const written = await typed(readSnapshotInfo(this.#disk, temporary, header.zxid));
    return { ...written, ...footer, path: `${this.#directory}/${snapshotName(header.zxid)}` };
  }

  /**
   * Reads a pending snapshot back, and returns its member list, if it has one.
   * @throws LogStoreError SNAPSHOT_DAMAGED.
   */
  verify(pending: PendingSnapshot): Promise<LoggedMemberList | undefined> {
    return verifySnapshot(this.#disk, { ...pending.info, path: pending.temporary });
  }

  discard(pending: PendingSnapshot): Promise<void> {
    return this.#disk.remove(pending.temporary);
  }

  /** Durably renames a pending snapshot to its final name, after which recovery uses it. */
  async publish(pending: PendingSnapshot): Promise<void> {
    await this.#disk.rename(pending.temporary, pending.info.path);
    await this.#disk.syncFolder(this.#directory);
    this.#snapshots = [pending.info, ...this.#snapshots.filter(({ path }) => path !== pending.info.path)].sort((a, b) =>
      compareZxid(b.zxid, a.zxid),
    );
  }

  /**
   * Publishes a snapshot that may replace one with the same zxid. If Windows refuses that because a
   * reader has the old file open, discards the new one and returns the error.
   */
  async tryPublish(pending: PendingSnapshot): Promise<LogStoreError | undefined> {
    try {
      await this.publish(pending);
      return undefined;
    } catch (error) {
      const isInUse = ['EPERM', 'EBUSY', 'EACCES'].includes(systemCodeOf(error) ?? '');
      if (!isInUse || this.newest?.path !== pending.info.path) throw error;
      await this.discard(pending);
      const message = `The snapshot ${pending.info.path} is in use and was not replaced: close its readers, then retry.`;
      return new LogStoreError('STORE_BUSY', message, { cause: error });
    }
  }

  /** Durably removes all snapshots that satisfy `test`. */
  async removeWhere(test: (info: SnapshotInfo, rank: number) => boolean): Promise<void> {
    const gone = this.#snapshots.filter(test);
    if (gone.length === 0) return;
    this.#snapshots = this.#snapshots.filter((info) => !gone.includes(info));
    for (const { path } of gone) await this.#disk.remove(path);
    await this.#disk.syncFolder(this.#directory);
  }
}

async function typed<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    throw diskError('writing a snapshot', error);
  }
}
