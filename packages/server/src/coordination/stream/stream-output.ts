import type { Zxid } from '@zkl/consensus';
import type { WatchBatch } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/state-machine';
import { ByteWriter } from '@zkl/wire';
import type { Failure } from '../../base/failure.js';
import { weigh } from '../watch/scope-snapshot.js';
import type { EventBatch } from '../watch/shared-events.js';
import { failureToProto, progressToProto, snapshotToProto } from '../watch/watch-messages.js';
import type { SnapshotPiece, Watcher, WatchSink } from '../watch/watcher.js';
import { StepChanges, type StepEvents } from './step-events.js';
import type { StreamBounds } from './stream-bounds.js';

/** One step of a stream towards its client: see AttachResponse. Either this, or a welcome, or a goodbye. */
export interface StreamStep {
  readonly events: readonly StepEvents[];
  /** A view that holds for as long as the port is told of the step. */
  readonly replies: Uint8Array;
  /** 0 for none. */
  readonly pong: number;
  /** Who leads, when the client was told otherwise. */
  readonly leader: StepLeader | undefined;
}

/** See AttachLeader. */
export interface StepLeader {
  /** 0 when none is known. */
  readonly leaderId: number;
  readonly epoch: number;
  /** When it has become known since the client was told. */
  readonly history?: Uint8Array;
}

/** See AttachWelcome. */
export interface WelcomeTimes {
  readonly timeoutMs: number;
  readonly endsWithConnectionMs: number;
  readonly tokenHoldsMs: number;
}

/** Where the steps of a stream go: the adapter of a transport. Its methods only take in, and call nothing of the stream from within. */
export interface StreamPort {
  /** While false the stream makes no more: `SessionStream.onWritable` goes on. */
  readonly writable: boolean;
  /** Whether the end of the client's side of the connection is known for what it is. */
  readonly detectsClientGone: boolean;
  welcome(zxid: Zxid, times: WelcomeTimes): void;
  step(step: StreamStep): void;
  /** The last: why the stream ends; undefined when the client ended it. */
  goodbye(failure: Failure | undefined): void;
}

const MARK_BYTES = 32;
/** How many batches back one is looked for that tells other watches of this stream the same. */
const SHARED_BACK = 8;

const NO_BYTES = new Uint8Array(0);

/** Writers that no stream uses: replies are made and sent within a run of callbacks, so that thousands of streams need a few of them. */
const writers: ByteWriter[] = [];
const SPARE_WRITERS_MAX = 16;
/** One that has grown beyond this is let go. */
const SPARE_BYTES_MAX = 256 * 1024;

function giveBack(writer: ByteWriter): void {
  writer.reset();
  if (writers.length < SPARE_WRITERS_MAX && writer.bytes.length <= SPARE_BYTES_MAX) writers.push(writer);
}

/** Whom the output of a stream tells how it fares. */
export interface StreamOutputEvents {
  /** Of a watch something was told that replies may have waited for. */
  onTold(watcher: Watcher): void;
  /** A watch is to be named to the hub when there is room. */
  onFellBehind(watcher: Watcher): void;
  /** There is room again, after somebody found that there was none. */
  onRoom(): void;
}

/** What one turn has for the client of a stream: events first, and then the replies, so that nobody sees new data before the event that tells of it. */
export class StreamOutput implements WatchSink {
  readonly #port: StreamPort;
  readonly #bounds: StreamBounds;
  readonly #callbacks: StreamOutputEvents;
  /** Undefined while there are none: a stream that is idle holds none. */
  #replies: ByteWriter | undefined;
  #events: StepEvents[] = [];
  #eventBytes = 0;
  #lastMark: StepEvents | undefined;
  #pong = 0;
  #leader: StepLeader | undefined;
  #flushDue = false;
  /** Somebody was told that there is no room here: the port knows nothing of that, and would wake nobody. */
  #wasFull = false;
  #ended = false;

  constructor(port: StreamPort, bounds: StreamBounds, callbacks: StreamOutputEvents) {
    this.#port = port;
    this.#bounds = bounds;
    this.#callbacks = callbacks;
  }

  /** Whether events are taken. Who finds that they are not hears of it by `onRoom`, or by the port. */
  get writable(): boolean {
    if (this.#eventBytes < this.#bounds.eventBytesMax) return this.#port.writable;
    this.#wasFull = true;
    return false;
  }

  /** The same of replies. */
  get takesReplies(): boolean {
    if (this.#replyBytes <= this.#bounds.replyBytesMax) return this.writable;
    this.#wasFull = true;
    return false;
  }

  /** Replies are to be appended to it, each whole, and then `flushSoon`. */
  get replies(): ByteWriter {
    return (this.#replies ??= writers.pop() ?? new ByteWriter(1_024));
  }

  /** How much of them waits. */
  get #replyBytes(): number {
    return this.#replies?.length ?? 0;
  }

  pong(number: number): void {
    this.#pong = number;
    this.flushSoon();
  }

  /** Told with the next step, which has something else to tell: thousands of idle streams are not woken by an election. */
  leader(leader: StepLeader): void {
    this.#leader = leader;
  }

  events(watcher: Watcher, batch: EventBatch): void {
    for (let i = this.#events.length - 1; i >= 0 && i >= this.#events.length - SHARED_BACK; i -= 1) {
      const before = this.#events[i]!;
      if (before.batch !== batch) continue;
      before.ids.push(watcher.id);
      return;
    }
    this.#push(new StepChanges(batch, watcher.id));
  }

  progress(watcher: Watcher, zxid: Zxid): void {
    const mark = progressToProto(zxid, [watcher.id]);
    const last = this.#events.at(-1);
    // One for all that are told the same: thousands of watches that began together are marked together.
    if (last === this.#lastMark && last?.message.zxid === mark.zxid) last.ids.push(watcher.id);
    else this.#lastMark = this.#pushMessage(mark, MARK_BYTES);
  }

  snapshot(watcher: Watcher, piece: SnapshotPiece): void {
    const bytes = piece.entries.reduce((sum, entry) => sum + weigh(entry), MARK_BYTES);
    this.#pushMessage(snapshotToProto(piece, watcher.spec.withData, [watcher.id]), bytes);
    this.#callbacks.onTold(watcher);
  }

  fail(watcher: Watcher, code: ErrorCode): void {
    this.#pushMessage(failureToProto(code, [watcher.id]), MARK_BYTES);
    this.#callbacks.onTold(watcher);
  }

  caughtUp(watcher: Watcher): void {
    this.#callbacks.onTold(watcher);
  }

  fellBehind(watcher: Watcher): void {
    this.#callbacks.onFellBehind(watcher);
  }

  /** At the end of the present run of callbacks: all that one applied batch answers leaves together. */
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
    if (this.#events.length === 0 && this.#replyBytes === 0 && this.#pong === 0) return;
    const replies = writer === undefined ? NO_BYTES : writer.bytes.subarray(0, writer.length);
    this.#port.step({ events: this.#events, replies, pong: this.#pong, leader: this.#leader });
    this.#replies = undefined;
    if (writer !== undefined) giveBack(writer);
    this.#events = [];
    this.#eventBytes = 0;
    this.#lastMark = undefined;
    this.#pong = 0;
    this.#leader = undefined;
    if (!this.#wasFull) return;
    this.#wasFull = false;
    this.#callbacks.onRoom();
  }

  /** What is made already leaves; nothing is made any more. */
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
