import type { LoggedMemberList } from '../../core/member-list.ts';
import type { ServerId } from '../../core/server-id.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from '../../core/zxid.ts';
import type { SnapshotPacer } from './snapshot-pacer.ts';
import type { Clock, LogStore, PeerTransport, SnapshotReader, StateMachine } from '../ports.ts';
import type { SnapshotBacklog } from './snapshot-backlog.ts';
import { encodeSnapshotPrefix } from './snapshot-prefix.ts';
import { asError, codeOf } from '../as-error.ts';

/**
 * A transfer reports progress to the core every this many chunks. The number is small, because
 * chunks are far apart at a low rate limit.
 */
const PROGRESS_EVERY = 4;
/**
 * A snapshot of a large state is due only once the log has grown by this fraction of the last
 * snapshot's size, so that the cost of writing it is proportional to the log that it frees.
 */
const SIZE_SHARE = 0.5;
/**
 * A snapshot is due up to this fraction earlier, at random, so that the servers of a cluster do not
 * all take their snapshots at the same moment.
 */
const EARLY_SHARE = 0.3;
/**
 * While a learner catches up from the newest snapshot, the next snapshot is delayed so that the log
 * that the learner needs is not purged. The delay ends at this multiple of the usual log size.
 */
const DELAY_FACTOR_MAX = 4;

export interface SnapshotsOptions {
  readonly stateMachine: StateMachine<unknown>;
  readonly logStore: LogStore;
  readonly transport: PeerTransport;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Returns a number in [0, 1), like `Math.random`. */
  readonly random: () => number;
  /** The log growth after which a snapshot is due: see `NodeLimits.snapshotEveryBytes`. */
  readonly everyBytes: number;
  readonly pacer: SnapshotPacer;
  readonly backlog: SnapshotBacklog;
  readonly applied: () => Zxid;
  /** Returns the zxid up to which committed blocks are only on disk. */
  readonly replayEnd: () => Zxid;
  /** Returns the member list in effect at the last applied zxid. */
  readonly memberList: () => LoggedMemberList | undefined;
  /** Returns the zxid up to which the log is durable. */
  readonly durable: () => Zxid;
  /** Whether this leader is still synchronizing the learner in the given attempt. */
  readonly isSynchronising: (learner: ServerId, attempt: number) => boolean;
  readonly onProgress: (peer: ServerId, attempt: number) => void;
  readonly onSent: (to: ServerId, attempt: number, zxid: Zxid | undefined) => void;
  /** Called when the disk becomes too full for a snapshot, or has space for one again. */
  readonly onRoom: () => void;
  readonly onFatal: (error: Error) => void;
}

/** The state machine's bytes at one zxid, read from memory. */
export type UnsavedSnapshot = Pick<SnapshotReader, 'zxid' | 'chunks' | 'close'>;

/**
 * The delay before retrying a snapshot that did not fit on the disk. Each attempt fills the disk
 * completely, and the log needs that space.
 */
const DISK_FULL_PAUSE_MS = 30_000;

/**
 * Takes a snapshot whenever the log has grown enough, and streams the newest one to learners whose
 * next blocks were purged. Both are rate-limited, so that the disk, the event loop and the network
 * remain available for writes.
 *
 * Deleting a large snapshot briefly stalls the log on a file system mounted with `discard`. The
 * file is not shrunk gradually, because it may still be open for reading, and because the other
 * servers form a quorum during the stall.
 */
export class Snapshots {
  readonly #options: SnapshotsOptions;
  readonly #sending = new Map<AbortController, Promise<void>>();
  #saving: Promise<void> | undefined;
  #abandon = false;
  /** Ends the snapshot that `openUnsaved` has begun. */
  #closeUnsaved: (() => void) | undefined;
  /**
   * True once the snapshot that is being saved has nothing more to wait for, and is being
   * published.
   */
  #isFinishing = false;
  /** Wakes a snapshot that is waiting for the log to be durable, or for a learner to catch up. */
  #wake: () => void = () => undefined;
  /** The sync attempt of each learner that is receiving a snapshot or the log after it. */
  readonly #learners = new Map<ServerId, number>();
  /** The zxid of the newest snapshot on disk, if one is known. */
  newest: Zxid | undefined;
  /** The size of the newest snapshot that was saved or restored. */
  newestBytes = 0;
  /** The random fraction by which the next snapshot is due early. Chosen when it is nearly due. */
  #earlyShare: number | undefined;
  /** The end of the replay at the time when the next snapshot became due. */
  #startsAt: Zxid | undefined;
  /** The time at which a snapshot last failed on a full disk. Undefined after a successful one. */
  #diskFullAtMs: number | undefined;

  constructor(options: SnapshotsOptions) {
    this.#options = options;
  }

  /** True if the last snapshot failed because the disk was full. */
  get isOutOfSpace(): boolean {
    return this.#diskFullAtMs !== undefined;
  }

  /** Starts a snapshot if the log has grown enough since the last one. Called on every tick. */
  takeIfDue(): void {
    for (const [learner, attempt] of this.#learners) {
      if (!this.#options.isSynchronising(learner, attempt)) this.#learners.delete(learner);
    }
    this.#wake();
    if (this.#saving === undefined && !this.#isPausing() && this.#isDue()) void this.#take();
  }

  /**
   * Takes a snapshot even if none is due, after any that is in progress. `onCut` is called at the
   * moment whose state the snapshot captures. Resolves without a snapshot if the disk is full.
   */
  async takeNow(onCut: () => void): Promise<void> {
    while (this.#saving !== undefined && !this.#abandon) await this.#saving;
    if (this.#abandon || this.#isPausing()) return;
    onCut();
    await this.#take();
  }

  /**
   * Begins a snapshot that is read from memory and never saved, after any that is in progress. No
   * other one starts until it is closed. Resolves with undefined while the state is being replaced.
   */
  async openUnsaved(onCut: () => void): Promise<UnsavedSnapshot | undefined> {
    while (this.#saving !== undefined && !this.#abandon) await this.#saving;
    const { applied, backlog, clock, pacer, stateMachine } = this.#options;
    const zxid = applied();
    if (this.#abandon || compareZxid(zxid, this.newest ?? ZXID_ZERO) < 0) return undefined;
    onCut();
    backlog.begin(stateMachine.snapshot());
    let onClosed: () => void;
    this.#saving = new Promise((resolve) => (onClosed = resolve));
    const isOpen = (): boolean => this.#closeUnsaved === close;
    const close = (): void => {
      if (!isOpen()) return;
      this.#saving = this.#closeUnsaved = undefined;
      backlog.end();
      onClosed();
    };
    this.#closeUnsaved = close;
    async function* chunks(): AsyncIterable<Uint8Array> {
      while (isOpen()) {
        const beganMs = clock.monotonicMs();
        const next = backlog.next();
        if (next.done === true) return;
        const workMs = clock.monotonicMs() - beganMs;
        // The reader may be slow, and the state machine reuses its buffers once this has ended.
        yield new Uint8Array(next.value);
        await pacer.pay(0, workMs);
      }
      throw new Error("the snapshot was cancelled, because the server is stopping or loading the leader's data");
    }
    return { zxid, chunks: chunks(), close: async () => close() };
  }

  #isPausing(): boolean {
    return (
      this.#diskFullAtMs !== undefined && this.#options.clock.monotonicMs() < this.#diskFullAtMs + DISK_FULL_PAUSE_MS
    );
  }

  #setDiskFullAt(diskFullAtMs: number | undefined): void {
    const before = this.isOutOfSpace;
    this.#diskFullAtMs = diskFullAtMs;
    if (before !== this.isOutOfSpace) this.#options.onRoom();
  }

  #isDue(): boolean {
    const bytes = this.#options.logStore.bytesSinceSnapshot;
    if (bytes < this.#dueBytesMax() * (1 - EARLY_SHARE) || this.#mustWait()) return false;
    this.#earlyShare ??= EARLY_SHARE * this.#options.random();
    if (bytes < this.#dueBytesMax() * (1 - this.#earlyShare)) return false;
    // A replay would outdate the snapshot at once, and overwrite values faster than they are saved.
    this.#startsAt ??= this.#options.replayEnd();
    return compareZxid(this.#options.applied(), this.#startsAt) >= 0;
  }

  #dueBytesMax(): number {
    return Math.max(this.#options.everyBytes, SIZE_SHARE * this.newestBytes);
  }

  /**
   * Whether a new snapshot must wait for a learner that is catching up from the current one.
   * Publishing it would purge the log that the learner needs next, and force another transfer.
   */
  #mustWait(): boolean {
    if (this.#learners.size === 0 || this.newest === undefined) return false;
    return this.#options.logStore.bytesSinceSnapshot < this.#dueBytesMax() * DELAY_FACTOR_MAX;
  }

  /**
   * Cancels the snapshot that is being saved, before the state is replaced. Resolves once it has
   * ended.
   */
  async abandon(): Promise<void> {
    this.#abandon = true;
    this.#closeUnsaved?.();
    this.#wake();
    this.#options.pacer.wake();
    await this.#saving;
    this.#abandon = false;
  }

  /**
   * Ends a snapshot that began during the transfer of the one at `zxid`, and prevents others until
   * that is restored. The state machine may then free its old state.
   */
  async supersede(zxid: Zxid): Promise<void> {
    while (this.#saving !== undefined) await this.abandon();
    if (compareZxid(zxid, this.newest ?? ZXID_ZERO) > 0) this.newest = zxid;
  }

  send(to: ServerId, attempt: number): void {
    const abort = new AbortController();
    this.#learners.set(to, attempt);
    const sending = this.#send(to, attempt, abort.signal).then(
      (zxid) => this.#options.onSent(to, attempt, zxid),
      // The transfer failed. The core drops the learner, which then asks to follow again.
      () => this.#options.onSent(to, attempt, undefined),
    );
    this.#sending.set(abort, sending);
    void sending.finally(() => this.#sending.delete(abort));
  }

  /** Aborts all outgoing snapshot transfers, because this server has stopped leading. */
  abortSending(): void {
    for (const abort of this.#sending.keys()) abort.abort();
    this.#options.pacer.wake();
  }

  async stop(): Promise<void> {
    this.abortSending();
    await Promise.allSettled([this.abandon(), ...this.#sending.values()]);
  }

  #take(): Promise<void> {
    this.#saving ??= this.#save().finally(() => {
      this.#saving = undefined;
    });
    return this.#saving;
  }

  async #save(): Promise<void> {
    const zxid = this.#options.applied();
    if (compareZxid(zxid, this.newest ?? ZXID_ZERO) <= 0) return;
    this.#earlyShare = this.#startsAt = undefined;
    const memberList = this.#options.memberList();
    let savedBytes = 0;
    const onChunk = (bytes: number): void => {
      savedBytes += bytes;
    };
    try {
      this.#options.backlog.begin(this.#options.stateMachine.snapshot());
      await this.#options.logStore.saveSnapshot(zxid, this.#untilDurable(zxid, memberList, onChunk));
      this.newest = zxid;
      this.newestBytes = savedBytes;
      this.#setDiskFullAt(undefined);
    } catch (error) {
      // Neither a full disk nor a superseded snapshot is fatal. On a full disk the log is kept, and
      // the snapshot is retried later. A snapshot is superseded if one from the leader was
      // installed meanwhile (node simulation, seed 3456).
      if (codeOf(error) === 'DISK_FULL') return this.#setDiskFullAt(this.#options.clock.monotonicMs());
      if (error instanceof Abandoned || codeOf(error) === 'SNAPSHOT_OVERTAKEN') return;
      this.#options.onFatal(asError(error));
    } finally {
      this.#isFinishing = false;
      this.#options.backlog.end();
    }
  }

  /**
   * Yields the snapshot's chunks, but ends only once the log is durable up to its zxid. Committed
   * blocks may be applied while the disk still has a divergent tail, and truncating that tail would
   * then cut below the snapshot (simulation, seed 1127). Only the end waits: otherwise a server
   * whose disk always lags would never start a snapshot, and would never purge its log.
   */
  async *#untilDurable(
    zxid: Zxid,
    memberList: LoggedMemberList | undefined,
    onChunk: (bytes: number) => void,
  ): AsyncIterable<Uint8Array> {
    const { clock, pacer, backlog } = this.#options;
    if (memberList !== undefined) yield encodeSnapshotPrefix(memberList);
    for (;;) {
      if (this.#abandon) throw new Abandoned();
      const beganMs = clock.monotonicMs();
      const { isUrgent } = backlog;
      const next = backlog.next();
      if (next.done === true) break;
      const workMs = clock.monotonicMs() - beganMs;
      const { byteLength } = next.value;
      onChunk(byteLength);
      yield next.value;
      if (!isUrgent && !backlog.isUrgent) await pacer.pay(byteLength, workMs);
    }
    const isUndurable = (): boolean => compareZxid(zxid, this.#options.durable()) > 0;
    while (isUndurable() || this.#mustWait()) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      if (this.#abandon) throw new Abandoned();
    }
    this.#isFinishing = true;
  }

  async #send(to: ServerId, attempt: number, signal: AbortSignal): Promise<Zxid | undefined> {
    if (this.#isFinishing) await this.#saving;
    let reader = await this.#options.logStore.openSnapshot();
    if (reader === undefined) {
      await this.#take();
      reader = await this.#options.logStore.openSnapshot();
    }
    if (reader === undefined) return undefined;
    try {
      await this.#options.transport.sendSnapshot(to, attempt, this.#withProgress(reader, to, attempt), signal);
      return reader.zxid;
    } finally {
      await reader.close();
    }
  }

  #withProgress(reader: SnapshotReader, to: ServerId, attempt: number): SnapshotReader {
    const onProgress = (): void => this.#options.onProgress(to, attempt);
    return {
      zxid: reader.zxid,
      sizeBytes: reader.sizeBytes,
      chunks: reportingProgress(this.#paced(reader.chunks), onProgress),
      close: () => reader.close(),
    };
  }

  async *#paced(chunks: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    for await (const chunk of chunks) {
      const { byteLength } = chunk;
      yield chunk;
      await this.#options.pacer.pay(byteLength);
    }
  }
}

class Abandoned extends Error {}

/** Passes the chunks through, and calls `onProgress` for every fourth one. */
export async function* reportingProgress(
  chunks: AsyncIterable<Uint8Array>,
  onProgress: () => void,
): AsyncIterable<Uint8Array> {
  let count = 0;
  for await (const chunk of chunks) {
    if (count++ % PROGRESS_EVERY === 0) onProgress();
    yield chunk;
  }
}
