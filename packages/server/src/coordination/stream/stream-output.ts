import type { Zxid } from '@zkl/consensus';
import type { MemberEndpoint, WatchBatch } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/state-machine';
import { ByteWriter } from '@zkl/wire';
import type { Failure } from '../../base/failure.js';
import { weigh } from '../watch/scope-snapshot.js';
import type { EventBatch } from '../watch/shared-events.js';
import { failureToProto, progressToProto, snapshotToProto, eventsToProto } from '../watch/watch-messages.js';
import type { SnapshotPiece, Watcher, WatchSink } from '../watch/watcher.js';
import type { StreamLimits } from './stream-limits.js';

/**
 * One watch message (events, progress, snapshot part or error) for one or more watches of a stream.
 */
interface StepEvents {
  /** The events, shared by all streams that receive them. Undefined for other kinds of message. */
  readonly batch: EventBatch | undefined;
  /** The ids of the watches that receive this message. */
  readonly ids: number[];
  /** Approximate encoded size of the message. */
  readonly bytes: number;
  /** The protobuf message to send to the client. */
  readonly message: WatchBatch;
}

/**
 * A batch of events queued for watches of one stream. The protobuf message is built on demand,
 * because some transports send a cached encoding of the batch instead.
 */
class StepChanges implements StepEvents {
  readonly batch: EventBatch;
  readonly ids: number[];

  constructor(batch: EventBatch, id: number) {
    this.batch = batch;
    this.ids = [id];
  }

  get bytes(): number {
    return this.batch.bytes;
  }

  get message(): WatchBatch {
    return eventsToProto(this.batch, this.ids);
  }
}

/** One message to the client between the welcome and the goodbye: `AttachResponse` in the proto. */
export interface StreamStep {
  readonly events: readonly StepEvents[];
  /** The encoded replies. The buffer is reused, so it is valid only during `StreamPort.step`. */
  readonly replies: Uint8Array;
  /** The number of the newest confirmed ping, or 0 if this message carries no pong. */
  readonly pong: number;
  /** The current leader. Set only if this differs from what the client was last sent. */
  readonly leader: StepLeader | undefined;
}

/** Notifies the client of the current leader: `AttachLeader` in the proto. */
export interface StepLeader {
  /** The leader's server id, or 0 if this server knows no leader. */
  readonly leaderId: number;
  readonly epoch: number;
  readonly membersZxid: bigint;
  readonly members: MemberEndpoint[];
  /** The cluster UUID. Set only if it has become known since the welcome message. */
  readonly history?: Uint8Array;
}

/** The stream's own fields of the welcome message: `AttachWelcome` in the proto. */
export interface StreamWelcome {
  readonly timeoutMs: number;
  readonly endsWithConnectionMs: number;
  readonly tokenHoldsMs: number;
  readonly supportsAwaitTurn: boolean;
  readonly clockMs: number;
}

/**
 * The transport's side of a client stream, which sends the stream's messages to the client. Its
 * methods must not call back into the stream synchronously, except that `step` may close it.
 */
export interface StreamPort {
  /** Backpressure: while false, the stream produces no output until `SessionStream.onWritable`. */
  readonly writable: boolean;
  /** Whether the transport can reliably detect that the client has closed the connection. */
  readonly detectsClientGone: boolean;
  /** The client's IP address and protocol (default: `zkl`), for InspectService. */
  readonly remoteAddress?: string | undefined;
  readonly protocol?: string;
  /** True only for the ZooKeeper front end: other clients could forge auth IDs. */
  readonly acceptsGuardedWrites?: boolean;
  welcome(zxid: Zxid, fields: StreamWelcome): void;
  step(step: StreamStep): void;
  /**
   * Sends the last message, with the reason for closing. Undefined if the client closed the stream.
   */
  goodbye(failure: Failure | undefined): void;
}

const CONTROL_MESSAGE_BYTES = 32;
/**
 * How many queued messages are searched for the same event batch, to send it once for all watches.
 */
const SHARED_BATCH_LOOKBACK = 8;

/**
 * Idle clients are notified of new members at random times within this period, because those of
 * release 0.3 then request the member list.
 */
const MEMBERS_SPREAD_MS = 1_000;

/** A stream explains the refusals with one error code at most once in this period. */
const EXPLAIN_EVERY_MS = 1_000;

const NO_BYTES = new Uint8Array(0);

/**
 * A pool of reply buffers. A stream fills and sends its buffer within one event loop iteration, so
 * a few buffers are enough for thousands of streams.
 */
const writers: ByteWriter[] = [];
const SPARE_WRITERS_MAX = 16;
/** A reply buffer that has grown beyond this size is not returned to the pool. */
const SPARE_BYTES_MAX = 256 * 1024;

function releaseWriter(writer: ByteWriter): void {
  writer.reset();
  if (writers.length < SPARE_WRITERS_MAX && writer.bytes.length <= SPARE_BYTES_MAX) writers.push(writer);
}

/** Callbacks from a `StreamOutput` to the stream that owns it. */
export interface StreamOutputEvents {
  /**
   * A watch caught up, failed or received a snapshot part, so replies that it held back may be
   * sent.
   */
  onWatchAdvanced(watcher: Watcher): void;
  /** A watch is blocked by backpressure. Call `WatchHub.onWritable` for it when there is space. */
  onFellBehind(watcher: Watcher): void;
  /** The output buffer was full and has been flushed, so blocked watches and replies may resume. */
  onDrained(): void;
}

/**
 * Buffers a stream's output and sends it to the client as one message. Watch events come before the
 * replies, so that a client never reads new data before the event that announces the change.
 */
export class StreamOutput implements WatchSink {
  readonly #port: StreamPort;
  readonly #limits: StreamLimits;
  readonly #callbacks: StreamOutputEvents;
  /**
   * The buffer of unsent replies. Undefined when there are none, so idle streams hold no buffer.
   */
  #replies: ByteWriter | undefined;
  #events: StepEvents[] = [];
  #eventBytes = 0;
  #lastProgress: StepEvents | undefined;
  #pong = 0;
  #leader: StepLeader | undefined;
  #membersTimer: NodeJS.Timeout | undefined;
  #explainedAtMs: Map<ErrorCode, number> | undefined;
  #flushDue = false;
  /**
   * True if a producer found this buffer full. The transport does not know about that and will not
   * resume the producer, so the next flush must.
   */
  #wasFull = false;
  #ended = false;

  constructor(port: StreamPort, limits: StreamLimits, callbacks: StreamOutputEvents) {
    this.#port = port;
    this.#limits = limits;
    this.#callbacks = callbacks;
  }

  /**
   * Whether more watch events may be queued. After false, the stream is resumed by `onDrained` if
   * this buffer was full, or by the transport if the connection was.
   */
  get writable(): boolean {
    if (this.#eventBytes < this.#limits.eventBytesMax) return this.#port.writable;
    this.#wasFull = true;
    return false;
  }

  /** Whether more replies may be queued. After false, the stream is resumed when there is space. */
  get acceptsReplies(): boolean {
    if (this.#replyBytes <= this.#limits.replyBytesMax) return this.writable;
    this.#wasFull = true;
    return false;
  }

  /** The buffer for encoded replies. Append only complete replies, then call `flushSoon`. */
  get replies(): ByteWriter {
    return (this.#replies ??= writers.pop() ?? new ByteWriter(1_024));
  }

  /** Size of the unsent replies. */
  get #replyBytes(): number {
    return this.#replies?.length ?? 0;
  }

  pong(number: number): void {
    this.#pong = number;
    this.flushSoon();
  }

  /**
   * Queues a leader update without flushing, so that an election does not wake thousands of idle
   * clients. The update is sent with the next message. New members cannot wait for that, because
   * the servers that an idle client knows may all be gone by then.
   */
  leader(leader: StepLeader, hasNewMembers: boolean): void {
    // Only one update has the cluster UUID, which a later one must not remove from the queue.
    this.#leader = { ...this.#leader, ...leader };
    if (hasNewMembers) this.#membersTimer ??= setTimeout(this.#flushNow, Math.random() * MEMBERS_SPREAD_MS).unref();
  }

  events(watcher: Watcher, batch: EventBatch): void {
    for (let i = this.#events.length - 1; i >= 0 && i >= this.#events.length - SHARED_BATCH_LOOKBACK; i -= 1) {
      const before = this.#events[i]!;
      if (before.batch !== batch) continue;
      before.ids.push(watcher.id);
      return;
    }
    this.#push(new StepChanges(batch, watcher.id));
  }

  progress(watcher: Watcher, zxid: Zxid): void {
    const notification = progressToProto(zxid, [watcher.id]);
    notification.clockMs = performance.now();
    const last = this.#events.at(-1);
    // Merge notifications for the same zxid: watches opened together are all due at the same time.
    if (last === this.#lastProgress && last?.message.zxid === notification.zxid) last.ids.push(watcher.id);
    else this.#lastProgress = this.#pushMessage(notification, CONTROL_MESSAGE_BYTES);
  }

  snapshot(watcher: Watcher, piece: SnapshotPiece): void {
    const bytes = piece.entries.reduce((sum, entry) => sum + weigh(entry), CONTROL_MESSAGE_BYTES);
    this.#pushMessage(snapshotToProto(piece, watcher.spec.withData, [watcher.id]), bytes);
    this.#callbacks.onWatchAdvanced(watcher);
  }

  fail(watcher: Watcher, code: ErrorCode): void {
    this.#pushMessage(failureToProto(code, [watcher.id]), CONTROL_MESSAGE_BYTES);
    this.#callbacks.onWatchAdvanced(watcher);
  }

  /**
   * Sends the hint of a refusal ahead of its reply, which has only a code. It is sent as the
   * failure of no watch, which clients up to release 0.3 ignore.
   */
  explain({ code, hint }: Failure): void {
    const nowMs = performance.now();
    if (hint === undefined || nowMs - (this.#explainedAtMs?.get(code) ?? -Infinity) < EXPLAIN_EVERY_MS) return;
    (this.#explainedAtMs ??= new Map()).set(code, nowMs);
    const message = failureToProto(code, []);
    message.failure!.hint = hint;
    this.#pushMessage(message, CONTROL_MESSAGE_BYTES + hint.length);
  }

  caughtUp(watcher: Watcher): void {
    this.#callbacks.onWatchAdvanced(watcher);
  }

  fellBehind(watcher: Watcher): void {
    this.#callbacks.onFellBehind(watcher);
  }

  /**
   * Flushes in a microtask, so that all replies for one applied batch leave in a single message.
   */
  flushSoon(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    queueMicrotask(this.#flushNow);
  }

  readonly #flushNow = (): void => this.flush();

  flush(): void {
    this.#flushDue = false;
    if (this.#ended) return;
    const writer = this.#replies;
    if (this.#events.length === 0 && this.#replyBytes === 0 && this.#pong === 0 && !this.#membersTimer) return;
    clearTimeout(this.#membersTimer);
    this.#membersTimer = undefined;
    const replies = writer === undefined ? NO_BYTES : writer.bytes.subarray(0, writer.length);
    const step = { events: this.#events, replies, pong: this.#pong, leader: this.#leader };
    // Empty the queue first: if the port closes the stream inside `step`, `end` flushes again.
    this.#replies = undefined;
    this.#events = [];
    this.#eventBytes = 0;
    this.#lastProgress = undefined;
    this.#pong = 0;
    this.#leader = undefined;
    this.#port.step(step);
    if (writer !== undefined) releaseWriter(writer);
    if (!this.#wasFull) return;
    this.#wasFull = false;
    this.#callbacks.onDrained();
  }

  /** Sends the output that is already queued. Nothing is sent after that. */
  end(): void {
    this.flush();
    this.#ended = true;
  }

  #pushMessage(message: WatchBatch, bytes: number): StepEvents {
    const events = { batch: undefined, ids: message.watchIds, bytes, message };
    this.#push(events);
    return events;
  }

  #push(events: StepEvents): void {
    this.#events.push(events);
    this.#eventBytes += events.bytes;
    this.flushSoon();
  }
}
