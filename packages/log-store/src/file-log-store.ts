// A server acknowledges a write only once it is on disk, so its log must survive a crash at any
// moment, and recovery must distinguish an unfinished write from corruption of acknowledged data.
// This store keeps the log in preallocated, checksummed segment files, and orders every change to
// them so that a crash between any two steps is recoverable.
import {
  compareZxid,
  endOf,
  maxZxid,
  minZxid,
  sameZxid,
  ZXID_ZERO,
  type Block,
  type EpochMark,
  type LogRead,
  type LogStore,
  type LogWrite,
  type RecoveredLog,
  type SnapshotReader,
  type Zxid,
} from '@zkl/consensus';
import {
  chainOfBlocksFault,
  checkedChunks,
  copyChunkArray,
  copyStoredBlock,
  observePrefix,
  truncationFault,
  writeFault,
  zxidFault,
} from '@zkl/consensus/internal';
import { entriesAfter, type LogEntry } from './log/entries-after.ts';
import { EntryAppender } from './log/entry-appender.ts';
import { hasForeignRecord } from './log/record.ts';
import { DamageMarker } from './directory/damage-marker.ts';
import { BlockCache } from './log/block-cache.ts';
import { EpochMarks } from './log/epoch-leader-tracker.ts';
import { refuse } from './base/argument-error.ts';
import { directoryLost, diskError, invariant, isDiskFull, isStoreFailure, LogStoreError } from './base/errors.ts';
import { DirectoryFormat } from './directory/directory-format.ts';
import { FORMAT_OF_MEMBERS } from './base/format.ts';
import { HardStateFile } from './directory/hard-state-file.ts';
import { LogIndex } from './log/log-index.ts';
import { readFromDisk, type ReadAhead } from './log/log-reader.ts';
import { LogWriter, type WritePlan } from './log/log-writer.ts';
import { Mutex } from './base/mutex.ts';
import { isNodeDisk } from './disk/node-disk.ts';
import { nudgeThreadPool } from './disk/nudge-thread-pool.ts';
import { describeMissingFiles, fingerprintOf, isReplaced } from './directory/detect-replaced-files.ts';
import { Notes } from './directory/metadata-entries-file.ts';
import { type FileLogStoreOptions, settingsOf, type StoreSettings } from './options.ts';
import { recoverDirectory, type Recovery } from './directory/recovery.ts';
import type { SegmentFile } from './log/segment-file.ts';
import { finishSettingAside } from './directory/set-aside.ts';
import { openSnapshotFile } from './snapshot/snapshot-file.ts';
import { SnapshotStore } from './snapshot/snapshot-store.ts';
import { UnfinishedSnapshots } from './snapshot/unfinished-snapshots.ts';
import { type DirectoryScan, scanDirectory } from './directory/directory-scan.ts';

type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** How often writes check that the directory is still there. */
const DIRECTORY_CHECK_MS = 1_000;

/** The components that exist only while the store is open. */
interface Parts {
  readonly writer: LogWriter;
  readonly hardState: HardStateFile;
  readonly snapshots: SnapshotStore;
  readonly damage: DamageMarker;
}

/**
 * A `LogStore` that keeps one server's log and snapshots in files. docs/internals/data-format.md
 * describes the layout and the recovery rules.
 *
 * Durability: `write` resolves once everything in it is durable. Appending blocks takes exactly one
 * write to a file opened with O_DSYNC.
 *
 * Member lists: the store raises its format before it stores the first one. A joining server
 * receives a list before it has applied the cluster's feature level, and the format must cover all
 * that the directory contains.
 *
 * Arguments: what recovery would not return is refused with ARGUMENT_INVALID, and the store stays
 * usable. Bytes are copied in both directions, unless `reuseBuffers` is set.
 *
 * Errors: a `write` that needs a new segment on a full disk rejects with DISK_FULL before anything
 * is written, and may be retried. Truncations and hard state updates still succeed then. Within a
 * second, all writes get DISK_FULL too if the directory is deleted, moved or replaced. Every
 * other disk error is DISK_FAILED, after which the store accepts no more writes: it is unknown what
 * reached the disk, and a retry could report success for data that was lost. The same
 * holds after TOO_MANY_OPEN_FILES.
 */
export class FileLogStore implements LogStore {
  readonly storesMemberLists: boolean = true;
  readonly #settings: StoreSettings;
  readonly #map: LogIndex;
  readonly #cache: BlockCache;
  readonly #marks = new EpochMarks();
  readonly #notes: Notes;
  readonly #format: DirectoryFormat;
  /** Serializes the operations that rename or remove files. */
  readonly #fileMutex = new Mutex();
  /** The segments that contain log data, oldest first. The last is the one being appended to. */
  #segments: SegmentFile[] = [];
  readonly #snapshotWrites = new UnfinishedSnapshots();
  #nudging: Disposable | undefined;
  #parts: Parts | undefined;
  /** Set once a store on a real disk is open. */
  #fingerprint: string | undefined;
  #checkDirectoryAtMs = Infinity;
  #opening: Promise<RecoveredLog> | undefined;
  #closing: Promise<void> | undefined;
  #failure: Error | undefined;
  #isWriting = false;
  #writeStartedMs = 0;
  #isTruncating = false;
  /** The latest write, for which `close` waits. */
  #written: Promise<void> | undefined;
  readonly #appender = new EntryAppender({
    end: () => this.#endForAppend(),
    write: (blocks) => this.#startWrite({ blocks }),
  });
  /**
   * Incremented whenever blocks are removed from the log, so that a concurrent read knows to retry.
   */
  #generation = 0;
  readonly #readAhead: ReadAhead = {};
  #saving: { readonly zxid: Zxid; overtaken: boolean } | undefined;

  constructor(options: FileLogStoreOptions) {
    this.#settings = settingsOf(options);
    this.#map = new LogIndex(this.#settings.indexEveryBytes);
    this.#cache = new BlockCache(this.#settings.cacheBytes);
    this.#notes = new Notes(this.#settings.disk, this.#settings.folder);
    this.#format = new DirectoryFormat(this.#settings.disk, this.#settings.folder, this.#notes);
  }

  async open(): Promise<RecoveredLog> {
    invariant(this.#parts === undefined && !this.#closed, 'open() must be called only once');
    if (isNodeDisk(this.#settings.disk)) this.#nudging ??= nudgeThreadPool();
    try {
      return await (this.#opening = this.#recover());
    } catch (error) {
      throw diskError('opening the data directory', error);
    }
  }

  async #recover(): Promise<RecoveredLog> {
    const { disk, folder: directory, random, onNotice } = this.#settings;
    await disk.makeFolder(directory);
    const setAside = await finishSettingAside(disk, directory);
    if (setAside !== undefined) onNotice(setAside);
    // The cache starts empty, because the scan overwrites the bytes of the blocks that it reports.
    const scan = await scanDirectory(disk, directory, this.#map, {
      onBlock: (block) => this.#marks.push(block),
      onTruncate: (to) => this.#marks.truncate(to),
    });
    const recovery = await recoverDirectory(disk, directory, scan, this.#map);
    if (this.#map.runs.length === 0) this.#marks.clear();
    const writer = await LogWriter.start(this.#settings, recovery);
    const hardState = await HardStateFile.open(disk, directory, recovery.hardState);
    const snapshots = new SnapshotStore(disk, directory, random, scan.snapshots);
    const damage = new DamageMarker(disk, directory, this.#fileMutex, recovery.damage !== undefined);
    this.#parts = { writer, hardState, snapshots, damage };
    this.#segments = recovery.segments.filter((segment) => segment !== writer.active);
    this.#segments.push(writer.active);
    await this.#finishRecovery(this.#parts, recovery, scan.salvaged);
    for (const notice of recovery.notices) onNotice(notice);
    const unreadable = await this.#notes.open();
    if (unreadable !== undefined) onNotice(unreadable);
    await this.#format.open();
    if (isNodeDisk(disk)) [this.#fingerprint, this.#checkDirectoryAtMs] = [await fingerprintOf(directory), 0];
    return this.#report(scan, recovery);
  }

  /**
   * Finishes the recovery steps that need a writable log: appends the intact blocks salvaged from a
   * broken frame, resets the log end that the hard state records if it is invalid, and removes
   * obsolete files.
   */
  async #finishRecovery({ writer, hardState }: Parts, recovery: Recovery, salvaged: readonly Block[]): Promise<void> {
    const { disk, folder: directory } = this.#settings;
    if (salvaged.length > 0) await this.#append(writer, await writer.plan(salvaged, undefined));
    if (recovery.isLogEndInvalid) await hardState.write(recovery.hardState, writer.position);
    for (const name of recovery.obsolete) {
      await disk.remove(`${directory}/${name}`);
      await disk.syncFolder(directory);
    }
  }

  #report(scan: DirectoryScan, recovery: Recovery): RecoveredLog {
    const { acceptedEpoch, currentEpoch } = recovery.hardState;
    const snapshotZxid = scan.snapshots[0]?.zxid;
    const committed = maxZxid(scan.log.committed, snapshotZxid ?? ZXID_ZERO);
    return {
      hardState: { acceptedEpoch, currentEpoch },
      lastZxid: copyZxid(this.#map.last),
      firstZxid: copyZxid(this.#map.base),
      snapshotZxid: snapshotZxid && copyZxid(snapshotZxid),
      committedZxid: copyZxid(minZxid(committed, this.#map.last)),
      damage: recovery.damage,
      memberLists: scan.memberLists,
    };
  }

  /**
   * Appends entries to a log that no `ConsensusNode` uses, all or none, and resolves with the zxid
   * of the last once they are durable. Calls may overlap each other, but not `write`: they keep
   * their order and share disk writes. If a disk write fails, the waiting calls fail too.
   *
   * @throws LogStoreError ARGUMENT_INVALID, LOG_DAMAGED, DISK_FULL, or STORE_BUSY if 65,536 calls
   *   are waiting: nothing was appended. After DISK_FAILED, that is unknown.
   */
  async append(entries: readonly Uint8Array[]): Promise<Zxid> {
    this.#requireOpen();
    return this.#appender.append(entries);
  }

  #endForAppend(): Zxid {
    const { hardState, snapshots } = this.#requireUndamaged();
    const { last } = this.#map;
    if (hardState.acceptedEpoch > 0) refuse("append() would make a replica's log diverge, so use its node's propose()");
    if (isAfter(snapshots.newest, last) || isAfter(this.#saving, last)) {
      refuse("a snapshot's zxid is beyond the log and would hide these entries, so reopen the store first");
    }
    return last;
  }

  /**
   * Yields the entries after the zxid `after`, oldest first, up to the end of the log.
   *
   * @param after - Default: the zxid of the newest snapshot, or the start if there is none.
   * @throws LogStoreError LOG_DAMAGED, or ARGUMENT_INVALID if some of them were purged.
   */
  async *entries(after?: Zxid): AsyncGenerator<LogEntry, void> {
    const { snapshots } = this.#requireUndamaged();
    yield* entriesAfter(this, copyZxid(after ?? snapshots.newest?.zxid ?? ZXID_ZERO, 'after'));
  }

  #requireUndamaged(): Parts {
    invariant(this.#parts !== undefined, 'open() must be called first');
    if (!this.#parts.damage.isNoted) return this.#parts;
    throw new LogStoreError(
      'LOG_DAMAGED',
      `The log in ${this.#settings.folder} may have lost entries (see "damage" in the result of open), so nothing was read or appended. Restore a copy, or accept the loss with write({ blocks: [], repaired: true }).`,
    );
  }

  async write(write: LogWrite): Promise<void> {
    this.#requireOpen();
    refuse(writeFault(write));
    const { blocks, truncateTo, hardState, repaired } = write;
    const isShared = this.#settings.reuseBuffers && !blocks.some(hasForeignRecord);
    await this.#startWrite({
      blocks: isShared ? blocks : blocks.map(copyStoredBlock),
      truncateTo: truncateTo && copyZxid(truncateTo),
      hardState: hardState && { acceptedEpoch: hardState.acceptedEpoch, currentEpoch: hardState.currentEpoch },
      repaired,
    });
  }

  #startWrite(write: LogWrite): Promise<void> {
    invariant(!this.#isWriting, 'calls to write() must not overlap');
    this.#written = this.#write(this.#writable(), write);
    return this.#written;
  }

  async #write(parts: Parts, write: LogWrite): Promise<void> {
    this.#isWriting = true;
    this.#isTruncating = write.truncateTo !== undefined;
    this.#writeStartedMs = performance.now();
    try {
      if (this.#writeStartedMs >= this.#checkDirectoryAtMs) await this.#requireDirectory();
      const truncateTo = write.truncateTo && (await this.#checkTruncation(parts, write.truncateTo));
      refuse(chainOfBlocksFault(write.blocks, truncateTo ?? this.#map.last));
      const hasMembers = write.blocks.some(({ members }) => members !== undefined);
      if (hasMembers && this.format < FORMAT_OF_MEMBERS) await this.raiseFormat(FORMAT_OF_MEMBERS);
      let plan = this.#plan(parts.writer, write.blocks, truncateTo);
      if (plan instanceof Promise) {
        plan = await plan;
        // The write opens another segment, and a failure to do so would be fatal.
        if (this.#fingerprint !== undefined) await this.#requireDirectory();
      }
      await this.#runOrFailStore('writing the log', () => this.#commit(parts, plan, write, truncateTo));
      if (write.blocks.length > 0) this.#settings.onSynced(this.pendingWriteMs);
    } finally {
      this.#isWriting = false;
      this.#isTruncating = false;
    }
  }

  /** Writes to an open file succeed even after its directory is gone, but no start finds them. */
  async #requireDirectory(): Promise<void> {
    const { folder } = this.#settings;
    const isLost = await isReplaced(folder, this.#fingerprint!);
    this.#checkDirectoryAtMs = isLost ? 0 : performance.now() + DIRECTORY_CHECK_MS;
    if (isLost) throw directoryLost(folder);
  }

  /** Reserves space for the write, so that a full disk is detected before anything is written. */
  #plan(writer: LogWriter, blocks: readonly Block[], truncateTo: Zxid | undefined): WritePlan | Promise<WritePlan> {
    const noted = (error: unknown): never => {
      const rethrowAsDiskError = diskError('allocating space for the log', error);
      if (!isDiskFull(rethrowAsDiskError)) this.#failure ??= rethrowAsDiskError;
      throw rethrowAsDiskError;
    };
    try {
      const plan = writer.plan(blocks, truncateTo);
      return plan instanceof Promise ? plan.catch(noted) : plan;
    } catch (error) {
      return noted(error);
    }
  }

  async #commit(parts: Parts, plan: WritePlan, write: LogWrite, truncateTo: Zxid | undefined): Promise<void> {
    if (plan.length > 0) await this.#append(parts.writer, plan);
    if (truncateTo !== undefined) {
      // The truncation is already durable in the log. A crash before the snapshots beyond it are
      // removed is harmless, because recovery sees that they predate the truncation.
      if (this.#saving !== undefined && compareZxid(this.#saving.zxid, truncateTo) > 0) this.#saving.overtaken = true;
      await this.#fileMutex.run(() => parts.snapshots.removeWhere((info) => compareZxid(info.zxid, truncateTo) > 0));
    }
    if (write.hardState !== undefined) await parts.hardState.write(write.hardState, parts.writer.position);
    if (write.repaired === true) await parts.damage.forget();
  }

  #append(writer: LogWriter, plan: WritePlan): Promise<void> {
    return writer.write(plan, ({ segment, offset, next, blocks, truncateTo }) => {
      if (this.#segments.at(-1) !== segment) this.#segments.push(segment);
      if (truncateTo !== undefined) {
        this.#map.truncate(truncateTo);
        this.#cache.truncate(truncateTo);
        this.#marks.truncate(truncateTo);
        this.#generation += 1;
      }
      const last = blocks.at(-1);
      if (last === undefined) return;
      this.#map.append(segment, offset, next, this.#map.last, endOf(last));
      for (const block of blocks) {
        this.#cache.push(block);
        this.#marks.push(block);
      }
    });
  }

  /**
   * Returns the zxid to truncate to, which must be the end of a block, or undefined if the log
   * and its snapshots already end there.
   */
  async #checkTruncation({ snapshots }: Parts, to: Zxid): Promise<Zxid | undefined> {
    if (sameZxid(to, this.#map.last) && !isAfter(snapshots.newest, to)) return undefined;
    // A purge that has already started may remove the snapshot that this truncation needs.
    if (isAfter(this.#saving, to)) await this.#fileMutex.run(() => Promise.resolve());
    refuse(truncationFault(to, await this.read(to, 1), this.#map.base, snapshots.all));
    return to;
  }

  async noteDamage(reason: string): Promise<void> {
    await this.#failOnDiskError(
      this.#requireOpen().damage.note(reason).catch(rethrowAsDiskError('recording that the data is damaged')),
    );
  }

  async setAside(reason: string, damage?: string): Promise<void> {
    await this.#failOnDiskError(
      this.#requireOpen().damage.setAside(reason, damage).catch(rethrowAsDiskError('marking the data to be set aside')),
    );
  }

  async read(after: Zxid, maxBytes: number = Infinity): Promise<LogRead> {
    const from = copyZxid(after, 'after');
    if (typeof maxBytes !== 'number' || Number.isNaN(maxBytes)) refuse('maxBytes must be a number');
    for (;;) {
      invariant(this.#parts !== undefined, 'the store must be open');
      const answer = this.#readFromMemory(from, maxBytes);
      if (answer !== undefined) return answer;
      const generation = this.#generation;
      try {
        // Other callers may modify the blocks that they receive.
        const ahead = this.#settings.reuseBuffers ? this.#readAhead : {};
        const read = await readFromDisk(this.#settings.disk, this.#map, from, maxBytes, ahead);
        if (generation === this.#generation) return read;
      } catch (error) {
        // A concurrent purge or snapshot installation may have removed the file. In that case the
        // generation has changed, and the loop retries the read.
        if (generation === this.#generation) throw diskError('reading the log', error);
      }
    }
  }

  #readFromMemory(after: Zxid, maxBytes: number): LogRead | undefined {
    if (compareZxid(after, this.#map.base) < 0) return { kind: 'gone' };
    const beyond = compareZxid(after, this.#map.last);
    if (beyond === 0) return { kind: 'blocks', blocks: [] };
    if (beyond > 0) return { kind: 'diverged', at: copyZxid(this.#map.last) };
    const cached = this.#cache.read(after, maxBytes);
    if (this.#settings.reuseBuffers || cached?.kind !== 'blocks') return cached;
    return { kind: 'blocks', blocks: cached.blocks.map(copyStoredBlock) };
  }

  /**
   * Saves a snapshot, then purges the snapshots and segments that are not needed any more. It
   * stands for the whole log up to the zxid `upTo`, and replaces a snapshot with the same zxid.
   *
   * Rejects with SNAPSHOT_OVERTAKEN if a later snapshot exists, or if in the meantime the store is
   * closed, or the log is replaced or truncated to before `upTo`.
   * Rejects with DISK_FULL, and changes nothing, if the snapshot does not fit, and with STORE_BUSY
   * while another one is being saved.
   */
  async saveSnapshot(upTo: Zxid, chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<void> {
    await this.#snapshotWrites.run(this.#checkAndCopy(chunks), overtaken, (own) => this.#save(upTo, own));
  }

  async #save(upTo: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const { snapshots, writer } = this.#requireOpen();
    if (this.#saving !== undefined) {
      const message = 'Nothing was saved: only one snapshot may be saved at a time. Await the earlier call first.';
      throw new LogStoreError('STORE_BUSY', message);
    }
    const zxid = copyZxid(upTo);
    const { newest } = snapshots;
    const saving = { zxid, overtaken: isAfter(newest, zxid) };
    const check = (): void => {
      if (saving.overtaken || this.#closed) throw overtaken();
    };
    // An installed snapshot tells recovery which files are obsolete, so its replacement must too.
    const inherits = newest?.origin === 'installed' && sameZxid(newest.zxid, zxid);
    const { origin, position } = inherits ? newest : { origin: 'saved' as const, position: writer.position };
    this.#saving = saving;
    try {
      check();
      if (this.#fingerprint !== undefined) await this.#requireDirectory();
      // Recovery would reject a snapshot that starts with a malformed member list.
      const checked = observePrefix(zxid, chunks, () => undefined);
      let written = snapshots.write(zxid, checked, check, () => Promise.resolve({ origin, position }));
      // A missing file would be fatal, and this process may have the only copy of the data.
      if (this.#fingerprint !== undefined) written = written.finally(() => this.#requireDirectory());
      const pending = await this.#failOnDiskError(written);
      await this.#fileMutex.run(async () => {
        saving.overtaken ||= this.#closed;
        if (saving.overtaken) return snapshots.discard(pending);
        const refusal = await this.#runOrFailStore('renaming a finished snapshot', () => snapshots.tryPublish(pending));
        if (refusal !== undefined) throw refusal;
        // A truncation during the rename could not see this snapshot yet, so remove it here. One
        // that is still under way may need the older snapshots, so the next save purges instead.
        if (saving.overtaken) await snapshots.removeWhere((info) => info === pending.info);
        else if (!this.#isTruncating) await this.#runOrFailStore('purging the log', () => this.#purge(snapshots));
      });
      if (saving.overtaken) throw overtaken();
    } finally {
      this.#saving = undefined;
    }
  }

  #checkAndCopy(chunks: Chunks): AsyncIterable<Uint8Array> {
    return checkedChunks(this.#settings.reuseBuffers ? chunks : copyChunkArray(chunks), refuse);
  }

  /**
   * Removes all but the newest `snapshotsKept` snapshots, and then, oldest first, the segments that
   * neither those snapshots nor `logRetainedBytes` require.
   */
  async #purge(snapshots: SnapshotStore): Promise<void> {
    const { disk, folder: directory, snapshotsKept, logRetainedBytes } = this.#settings;
    await snapshots.removeWhere((_, rank) => rank >= snapshotsKept);
    const newest = snapshots.newest?.zxid;
    const oldest = snapshots.all.at(-1)?.zxid;
    if (newest === undefined || oldest === undefined) return;
    while (this.#segments.length > 1) {
      const segment = this.#segments[0] as SegmentFile;
      const last = this.#map.lastIn(segment);
      if (last !== undefined && compareZxid(last, oldest) > 0) return;
      if (last !== undefined && this.#map.bytesAfter(last) - this.#map.bytesAfter(newest) < logRetainedBytes) return;
      this.#segments.shift();
      this.#map.dropSegment(segment);
      this.#marks.purge(this.#map.base);
      this.#generation += 1;
      await disk.remove(segment.path);
      // Sync after each removal. If a crash undid an earlier removal but not a later one, the log
      // would have a gap.
      await disk.syncFolder(directory);
    }
  }

  async openSnapshot(): Promise<(SnapshotReader & AsyncDisposable) | undefined> {
    const { snapshots } = this.#requireOpen();
    const { disk, reuseBuffers } = this.#settings;
    if (snapshots.newest === undefined) return undefined;
    // Take the file lock, so that a concurrent purge cannot remove the snapshot while it is being
    // opened.
    return this.#fileMutex.run(
      async () => snapshots.newest && (await openSnapshotFile(disk, snapshots.newest, reuseBuffers)),
    );
  }

  async installSnapshot(upTo: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#snapshotWrites.run(this.#checkAndCopy(chunks), closed, (own) => this.#install(upTo, own));
  }

  async #install(upTo: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts = this.#requireOpen();
    const zxid = copyZxid(upTo);
    let fresh: SegmentFile | undefined;
    let isHeld = false;
    const end = async (): Promise<{ origin: 'installed'; position: { sequence: number; offset: number } }> => {
      this.#requireOpen();
      invariant(!this.#isWriting, 'a snapshot must not be installed during a write');
      this.#isWriting = true;
      isHeld = true;
      fresh = await parts.writer.freshSegment();
      return { origin: 'installed', position: { sequence: fresh.id.sequence, offset: 0 } };
    };
    try {
      const pending = await this.#failOnDiskError(
        parts.snapshots.write(zxid, chunks, () => void this.#requireOpen(), end),
      );
      try {
        if ((await parts.snapshots.verify(pending)) !== undefined) await this.raiseFormat(FORMAT_OF_MEMBERS);
        this.#requireOpen();
      } catch (error) {
        await parts.snapshots.discard(pending);
        throw error;
      }
      await this.#fileMutex.run(() =>
        this.#runOrFailStore('installing a snapshot', () => this.#replaceBy(parts, pending, fresh as SegmentFile)),
      );
    } finally {
      if (isHeld) this.#isWriting = false;
    }
  }

  /**
   * Replaces the log and all snapshots with a received snapshot. Publishing (renaming) the snapshot
   * is the commit point: after a crash beyond it, recovery completes the replacement.
   */
  async #replaceBy(parts: Parts, pending: Parameters<SnapshotStore['publish']>[0], fresh: SegmentFile): Promise<void> {
    const { disk, folder: directory } = this.#settings;
    await parts.snapshots.publish(pending);
    if (this.#saving !== undefined) this.#saving.overtaken = true;
    const old = this.#segments;
    this.#map.reset(pending.info.zxid);
    this.#cache.clear();
    this.#marks.clear();
    this.#generation += 1;
    this.#segments = [fresh];
    await parts.writer.switchTo(fresh);
    for (const { path } of old) await disk.remove(path);
    await parts.snapshots.removeWhere((info) => info !== pending.info);
    await disk.syncFolder(directory);
    // The damage marker stays, because acknowledged blocks after the snapshot may still be missing
    // (simulation, seed 16). It is cleared by a `write` with `repaired`, once the leader has sent
    // the epoch's whole history.
  }

  /**
   * Writes to an open file succeed even after it has been deleted or unmounted. This resolves with
   * a sentence that says so, or with undefined if the next start would find the store's files.
   * It rejects if the directory cannot be read for another reason.
   */
  async findMissingFiles(): Promise<string | undefined> {
    const fingerprint = this.#fingerprint;
    if (fingerprint === undefined) return undefined;
    return this.#fileMutex.run(async () => {
      if (this.#closed) return undefined;
      const paths = [...this.#segments, ...this.#parts!.snapshots.all].map(({ path }) => path);
      return describeMissingFiles(this.#settings.folder, fingerprint, paths);
    });
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  get pendingWriteMs(): number {
    return this.#isWriting ? performance.now() - this.#writeStartedMs : 0;
  }

  get epochMarks(): readonly EpochMark[] {
    return this.#marks.all;
  }

  get notes(): ReadonlyMap<string, string> {
    return this.#notes.all;
  }

  /**
   * Updates metadata entries durably. It holds the file lock, so a snapshot that is being saved
   * concurrently is published only after this update.
   */
  async note(changes: Readonly<Record<string, string | undefined>>): Promise<void> {
    this.#requireOpen();
    const copy = { ...changes };
    const noted = this.#fileMutex.run(() => this.#notes.change(copy));
    // If the disk is full, the entries are unchanged and the store stays usable.
    await this.#failOnDiskError(noted.catch(rethrowAsDiskError('saving the cluster metadata')));
  }

  get format(): number {
    return this.#format.value;
  }

  /**
   * Raises the format version of the data directory. On a full disk nothing changes, and the call
   * may be retried.
   */
  raiseFormat(format: number): Promise<void> {
    this.#requireOpen();
    return this.#fileMutex.run(() =>
      this.#failOnDiskError(
        this.#format.raise(format).catch(rethrowAsDiskError('updating the format version of the data directory')),
      ),
    );
  }

  get bytesSinceSnapshot(): number {
    const newest = this.#parts?.snapshots.newest?.zxid;
    return this.#map.bytesAfter(newest === undefined ? this.#map.base : maxZxid(newest, this.#map.base));
  }

  get sizeBytes(): number {
    const files = [...this.#segments, ...(this.#parts?.writer.ready ?? [])];
    return files.reduce((sum, segment) => sum + segment.sizeBytes, this.#parts?.snapshots.sizeBytes ?? 0);
  }

  /**
   * Waits for `open` and for pending appends and writes, abandons unfinished snapshots, and closes
   * the store. Later calls wait for the first, which alone reports a failure.
   */
  close(): Promise<void> {
    if (this.#closing !== undefined) return this.#closing.catch(() => undefined);
    return (this.#closing = this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #closed(): boolean {
    return this.#closing !== undefined;
  }

  async #close(): Promise<void> {
    try {
      await Promise.allSettled([this.#opening, this.#appender.idle, this.#written, this.#snapshotWrites.abandon()]);
      await this.#fileMutex.run(() => Promise.resolve());
      await this.#parts?.writer.close();
      await this.#parts?.hardState.close();
    } finally {
      using _ = this.#nudging;
      await this.#settings.release();
    }
  }

  #requireOpen(): Parts {
    if (this.#closed) throw closed();
    return this.#writable();
  }

  #writable(): Parts {
    if (this.#failure !== undefined) throw this.#failure;
    invariant(this.#parts !== undefined, 'open() must be called first');
    return this.#parts;
  }

  /**
   * Runs an operation that must not fail halfway. If it does, the store rejects all later writes.
   */
  async #runOrFailStore<T>(doing: string, work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      const rethrowAsDiskError = diskError(doing, error);
      const half = `The disk ran out of space partway through ${doing}: free some space, then start the server again.`;
      this.#failure ??= isDiskFull(rethrowAsDiskError)
        ? new LogStoreError('DISK_FAILED', half, { cause: error })
        : rethrowAsDiskError;
      throw this.#failure;
    }
  }

  /** Rethrows any error of `work`. After a store failure, it also rejects all later writes. */
  async #failOnDiskError<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      if (isStoreFailure(error)) this.#failure ??= error;
      throw error;
    }
  }
}

/** Checks and copies a zxid, so that the store and its caller never share one. */
function copyZxid(zxid: Zxid, name = 'zxid'): Zxid {
  refuse(zxidFault(name, zxid));
  return { epoch: zxid.epoch, counter: zxid.counter };
}

function isAfter(snapshot: { readonly zxid: Zxid } | undefined, zxid: Zxid): boolean {
  return snapshot !== undefined && compareZxid(snapshot.zxid, zxid) > 0;
}

function rethrowAsDiskError(doing: string): (error: unknown) => never {
  return (error) => {
    throw diskError(doing, error);
  };
}

function closed(): LogStoreError {
  return new LogStoreError('STORE_CLOSED', 'The log store is closed.');
}

function overtaken(): LogStoreError {
  return new LogStoreError(
    'SNAPSHOT_OVERTAKEN',
    'The snapshot was discarded: one with a later zxid exists, or the log was truncated, replaced or closed while it was being saved.',
  );
}
