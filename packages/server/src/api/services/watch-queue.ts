import type { Zxid } from '@zkl/consensus';
import type { WatchBatch } from '@zkl/protocol';
import type { ErrorCode } from '@zkl/state-machine';
import { weigh } from '../../coordination/watch/scope-snapshot.js';
import type { EventBatch } from '../../coordination/watch/shared-events.js';
import { eventsToProto, progressToProto, snapshotToProto } from '../../coordination/watch/watch-messages.js';
import type { SnapshotPiece, Watcher, WatchSink } from '../../coordination/watch/watcher.js';

/**
 * Limits on the events queued for one slow client. At either limit the watch stops queueing, and
 * later resumes from its position in the change history.
 */
const QUEUED_BYTES_MAX = 256 * 1024;
const QUEUED_MAX = 1_024;

const MARK_BYTES = 32;

/** A queued batch and its approximate size. */
export interface QueuedBatch {
  readonly batch: WatchBatch;
  readonly bytes: number;
}

/**
 * The output queue of a `WatchService.Watch` call that is served through Connect. The watch hub
 * pushes batches, and the handler's async generator pulls them.
 */
export class WatchQueue implements WatchSink {
  #batches: QueuedBatch[] = [];
  #head = 0;
  #bytes = 0;
  #failure: ErrorCode | undefined;
  #wake: () => void = () => undefined;

  get writable(): boolean {
    return this.#bytes < QUEUED_BYTES_MAX && this.#batches.length - this.#head < QUEUED_MAX;
  }

  /**
   * The error that closed the watch. It stays undefined until all earlier batches have been taken.
   */
  get failure(): ErrorCode | undefined {
    return this.#head === this.#batches.length ? this.#failure : undefined;
  }

  /** Removes and returns the next batch, or undefined if the queue is empty. */
  take(): QueuedBatch | undefined {
    const next = this.#batches[this.#head];
    if (next === undefined) return undefined;
    this.#head += 1;
    this.#bytes -= next.bytes;
    if (this.#head === this.#batches.length) {
      this.#batches = [];
      this.#head = 0;
    }
    return next;
  }

  /** Resolves when a batch is queued, the watch has failed, or `wake` is called. */
  async whenFilled(): Promise<void> {
    if (this.#head < this.#batches.length || this.#failure !== undefined) return;
    await new Promise<void>((resolve) => {
      this.#wake = resolve;
    });
  }

  wake(): void {
    this.#wake();
  }

  events(_watcher: Watcher, batch: EventBatch): void {
    this.#push(eventsToProto(batch, []), batch.bytes);
  }

  progress(_watcher: Watcher, zxid: Zxid): void {
    this.#push(progressToProto(zxid, []), MARK_BYTES);
  }

  snapshot(watcher: Watcher, piece: SnapshotPiece): void {
    const bytes = piece.entries.reduce((sum, entry) => sum + weigh(entry), MARK_BYTES);
    this.#push(snapshotToProto(piece, watcher.spec.withData, []), bytes);
  }

  fail(_watcher: Watcher, code: ErrorCode): void {
    this.#failure = code;
    this.#wake();
  }

  caughtUp(): void {
    // Nothing to do: unlike a session stream, this stream holds back no replies until the watch
    // catches up.
  }

  fellBehind(): void {
    // Nothing to record: the stream has only this watch, and resumes it whenever the queue is
    // empty.
  }

  #push(batch: WatchBatch, bytes: number): void {
    this.#batches.push({ batch, bytes });
    this.#bytes += bytes;
    this.#wake();
  }
}
