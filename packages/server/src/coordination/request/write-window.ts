import { KIND_DELETE_RECURSIVE, KIND_GUARDED, KIND_MASK, KIND_TRANSACTION, tagOf, type Result } from '@zkl/wire';
import type { Assert } from '../../base/assert.ts';

/** The sizes of a `WriteWindow`. */
export interface WriteWindowLimits {
  /** The size of the window in a cluster with a fast network and fast disks. */
  readonly queueBytes: number;
  /** Each sender may always have this much in flight, so a lock never waits for the window. */
  readonly freeBytes: number;
  /** The round trips that it covers. In group commit, one batch fills while another is synced. */
  readonly rounds: number;
}

const LIMITS: WriteWindowLimits = { queueBytes: 1536 * 1024, freeBytes: 8 * 1024, rounds: 2 };
/** The fixed cost of a write, as the number of bytes that take about as long to replicate. */
const WRITE_BYTES = 512;
/** The same for each further znode that a write changes. */
const CHANGE_BYTES = 128;
/** A probe shrinks the window to this share of `queueBytes` for one round. */
const PROBE_SHARE = 1 / 8;
/** The rounds between two probes double up to this number. */
const PROBE_INTERVAL_MAX = 64;
/** More is the time to transfer a large value. Heartbeats would wait behind a window that long. */
const BASE_LATENCY_MS_MAX = 1_000;

/** What a window knows about the work that writes cause. */
export interface WriteWork {
  /** The znodes that a write would change now, or `max` if it is at least that. */
  changesOf(operation: Uint8Array, max: number): number;
  /** Calls `respond` when the watchers of a committed write allow it: see `WatchedWrites`. */
  pace(operation: Uint8Array, result: Result | Uint8Array, respond: () => void): void;
}

/** A write, as far as the window needs to know it. */
export interface Write {
  readonly operation: Uint8Array;
  /** Set by the window, and only once: the estimate changes when the write is applied. */
  costBytes?: number | undefined;
}

/** A sender with a backlog. It calls `dequeue` when that is empty. */
interface Sender {
  /** Sends one write, and returns its cost. */
  sendNext(): number;
  sendFree(): void;
}

/** The one write whose latency is being measured. */
interface Sample {
  readonly write: Write;
  readonly sentAtMs: number;
  /** The bytes in the window, if this write filled it. */
  readonly fullBytes: number | undefined;
  /** True while the window has stayed empty, so that this server has caused no queue. */
  isUnqueued: boolean;
}

/**
 * The place where a server paces its clients' writes. It keeps the leader's log queue short:
 * nothing can overtake a write that has a zxid, so a backlog waits here instead, where its senders
 * take turns. A write costs its bytes and its changes, until `respond` releases its result.
 *
 * Each sender may always have 8 KiB in flight. This needs no owners, so it also works behind one
 * address, but thousands of small senders bypass the window.
 */
export class WriteWindow {
  readonly limits: WriteWindowLimits;
  /** In flight beyond the free bytes. If those counted, small writes could starve a large one. */
  #bytes = 0;
  readonly #size: WindowSize;
  readonly #work: WriteWork | undefined;
  #sample: Sample | undefined;
  /** The senders with a backlog, in round-robin order. */
  readonly #waiting = new Set<Sender>();
  /** What the first of them has sent in its turn. */
  #turnBytes = 0;
  /** Those that have had a response, so that their next write may be free. */
  readonly #answered = new Set<Sender>();
  #isScheduled = false;

  constructor(limits: WriteWindowLimits = LIMITS, work?: WriteWork) {
    if (limits.queueBytes <= 0) throw new RangeError('A write window without space would never open.');
    this.limits = limits;
    this.#size = new WindowSize(limits);
    this.#work = work;
  }

  get isOpen(): boolean {
    return this.#waiting.size === 0 && this.#bytes < this.#size.bytes;
  }

  /** Estimating takes time, so ask only for the write that its sender would send next. */
  costOf(write: Write): number {
    const { operation } = write;
    return (write.costBytes ??= operation.byteLength + WRITE_BYTES + CHANGE_BYTES * (this.#changesOf(operation) - 1));
  }

  /** Closing a session is not estimated, because that releases locks and must not wait. */
  #changesOf(operation: Uint8Array): number {
    const kind = tagOf(operation) & KIND_MASK;
    if (kind !== KIND_DELETE_RECURSIVE && kind !== KIND_TRANSACTION && kind !== KIND_GUARDED) return 1;
    return this.#work?.changesOf(operation, Math.ceil(this.limits.queueBytes / CHANGE_BYTES)) ?? 1;
  }

  /** Calls `done` when the sender of a committed write may have its result. */
  respond(operation: Uint8Array, result: Result | Uint8Array, done: () => void): void {
    if (this.#work === undefined) done();
    else this.#work.pace(operation, result, done);
  }

  /** Queues a sender for a turn. One that is already queued keeps its place. */
  enqueue(sender: Sender): void {
    this.#waiting.add(sender);
  }

  dequeue(sender: Sender): void {
    this.#waiting.delete(sender);
  }

  take(write: Write, bytes: number): void {
    this.#bytes += bytes;
    const fullBytes = bytes > 0 && this.#bytes >= this.#size.bytes ? this.#bytes : undefined;
    const sample = this.#sample;
    if (sample === undefined || (fullBytes !== undefined && sample.fullBytes === undefined))
      this.#sample = { write, sentAtMs: performance.now(), fullBytes, isUnqueued: this.#bytes === 0 };
    else if (bytes > 0) sample.isUnqueued = false;
  }

  release(sender: Sender, write: Write, bytes: number, isCommitted: boolean): void {
    this.#bytes -= bytes;
    if (write === this.#sample?.write) {
      if (isCommitted) this.#size.onCommitted(this.#sample);
      else this.#size.probe();
      this.#sample = undefined;
    }
    if (this.#waiting.size === 0) return;
    this.#answered.add(sender);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // The sender must handle its response first: after a refusal it holds back its later writes.
    queueMicrotask(() => this.#giveTurns());
  }

  #giveTurns(): void {
    this.#isScheduled = false;
    for (const sender of this.#answered) {
      this.#answered.delete(sender);
      sender.sendFree();
    }
    // A turn is about as long as the largest write, so that senders get similar shares of bytes.
    const turnBytesMax = this.limits.queueBytes / 2;
    for (const sender of this.#waiting) {
      while (this.#waiting.has(sender) && this.#turnBytes < turnBytesMax) {
        if (this.#bytes >= this.#size.bytes) return;
        this.#turnBytes += sender.sendNext();
      }
      this.#turnBytes = 0;
      if (this.#waiting.delete(sender)) this.#waiting.add(sender);
    }
  }
}

/**
 * A fixed window would limit the throughput of distant servers and slow disks. So it grows with
 * the bandwidth-delay product: what the cluster commits in the latency of a write without a queue.
 * As in TCP BBR, an occasional probe drains the queue, in case that latency was overestimated.
 *
 * The estimate of the latency cannot rise during a flood, or servers would take each other's queues
 * for distance. If the latency does rise then, the flood runs slower than it could.
 */
class WindowSize {
  bytes: number;
  readonly #limits: WriteWindowLimits;
  /** It never rises during a flood, or servers would take each other's queues for distance. */
  #baseLatencyMs = Infinity;
  #bytesPerMs = 0;
  #probeInterval = 1;
  #roundsSinceProbe = 0;

  constructor(limits: WriteWindowLimits) {
    this.#limits = limits;
    this.bytes = limits.queueBytes;
  }

  onCommitted({ sentAtMs, fullBytes, isUnqueued }: Sample): void {
    const latencyMs = performance.now() - sentAtMs;
    if (latencyMs === 0) return;
    // The base at most doubles, so that one stall does not count as the cluster's latency.
    this.#baseLatencyMs = Math.min(BASE_LATENCY_MS_MAX, latencyMs, (isUnqueued ? 2 : 1) * this.#baseLatencyMs);
    const { queueBytes, rounds } = this.#limits;
    const wasProbe = this.bytes < queueBytes;
    if (fullBytes !== undefined && !wasProbe) this.#bytesPerMs = fullBytes / latencyMs;
    const targetBytes = Math.max(queueBytes, rounds * this.#bytesPerMs * this.#baseLatencyMs);
    if (fullBytes === undefined) {
      // A window that grew in a slow period may be too large ever to fill again.
      this.bytes = Math.min(this.bytes, targetBytes);
      return;
    }
    this.bytes = targetBytes;
    if (this.bytes === queueBytes || ++this.#roundsSinceProbe < this.#probeInterval) return;
    this.probe();
    this.#roundsSinceProbe = 0;
    this.#probeInterval = Math.min(PROBE_INTERVAL_MAX, 2 * this.#probeInterval);
  }

  /**
   * Shrinks the window for one round. A failed write does so too: after an election, heartbeats are
   * late already, and would wait behind a whole window of retries.
   */
  probe(): void {
    this.bytes = PROBE_SHARE * this.#limits.queueBytes;
  }
}

/** The writes of one stream or unary call, which pass through the window in order. */
export class WriteSender<W extends Write> implements Sender {
  readonly #window: WriteWindow;
  readonly #assert: Assert;
  readonly #send: (write: W) => void;
  readonly #backlog: W[] = [];
  #bytes = 0;

  constructor(window: WriteWindow, assert: Assert, send: (write: W) => void) {
    this.#window = window;
    this.#assert = assert;
    this.#send = send;
  }

  submit(write: W): void {
    if (this.#backlog.length === 0 && (this.#isFree(write) || this.#window.isOpen)) return this.#begin(write);
    this.#backlog.push(write);
    this.#window.enqueue(this);
  }

  /**
   * Call it once for each write that was sent. A cancelled write is still in the leader's queue.
   */
  onResponse(write: W, isCommitted: boolean): void {
    const cost = this.#window.costOf(write);
    if (!this.#assert(this.#bytes >= cost, 'only a write in flight gets a response')) return;
    this.#window.release(this, write, this.#setBytes(this.#bytes - cost), isCommitted);
  }

  /** Removes and returns the writes that have not been sent. */
  takeBacklog(): W[] {
    if (this.#backlog.length > 0) this.#window.dequeue(this);
    return this.#backlog.splice(0);
  }

  sendNext(): number {
    const write = this.#backlog.shift();
    if (this.#backlog.length === 0) this.#window.dequeue(this);
    if (!this.#assert(write !== undefined, 'only a sender with a backlog gets a turn')) return 0;
    const cost = this.#window.costOf(write!);
    this.#begin(write!);
    return cost;
  }

  sendFree(): void {
    while (this.#backlog.length > 0 && this.#isFree(this.#backlog[0]!)) this.sendNext();
  }

  #isFree(write: W): boolean {
    return this.#bytes + this.#window.costOf(write) <= this.#window.limits.freeBytes;
  }

  #begin(write: W): void {
    this.#window.take(write, this.#setBytes(this.#bytes + this.#window.costOf(write)));
    this.#send(write);
  }

  /** Sets the bytes in flight, and returns by how much that changes the part that is not free. */
  #setBytes(bytes: number): number {
    const { freeBytes } = this.#window.limits;
    const before = Math.max(freeBytes, this.#bytes);
    this.#bytes = bytes;
    return Math.abs(Math.max(freeBytes, bytes) - before);
  }
}
