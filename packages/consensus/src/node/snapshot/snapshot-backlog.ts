import { compareZxid, type Zxid } from '../../core/zxid.ts';
import type { Clock } from '../ports.ts';

/** From this share of `bytesMax` on, the backlog is urgent. */
const URGENT_SHARE = 0.25;
/** As much as the log writes with one sync, so that a snapshot can keep up with it on any disk. */
const BATCH_BYTES = 4 << 20;

/** zkl's own state machine reports the memory that a snapshot needs for overwritten values. */
type Chunks = IterableIterator<Uint8Array> & { readonly extraBytes?: number };

export interface SnapshotBacklogOptions {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** The backlog beyond which committed blocks wait. */
  readonly bytesMax: number;
  /** A block waits for at most twice this time, if `mayApply` is called that often. */
  readonly delayMs: number;
  /** Called when blocks begin to wait. */
  readonly onFull: () => void;
  /** Called when the blocks that wait may be applied. */
  readonly onDrained: () => void;
}

/**
 * A snapshot keeps the old version of each value that changes before it is written. Under a flood
 * of overwrites, this backlog could grow to a second copy of the state. So a large one is written
 * in batches and without the rate limit. If that is not enough, committed blocks wait for it.
 *
 * They wait only briefly, because reads and session heartbeats wait for them in turn. The trade-off
 * is that the backlog still grows if the disk takes the log but not the snapshot.
 */
export class SnapshotBacklog {
  readonly #options: SnapshotBacklogOptions;
  #chunks: Chunks | undefined;
  #batch = new Uint8Array(0);
  #isAwaited = false;
  /** The blocks up to `upTo` wait no longer than `untilMs`. */
  #delay: { readonly upTo: Zxid; readonly untilMs: number } | undefined;

  constructor(options: SnapshotBacklogOptions) {
    this.#options = options;
  }

  /** Whether the snapshot must be written without the rate limit. */
  get isUrgent(): boolean {
    return this.#bytes > URGENT_SHARE * this.#options.bytesMax;
  }

  get #bytes(): number {
    return this.#chunks?.extraBytes ?? 0;
  }

  begin(chunks: Chunks): void {
    this.#chunks = chunks;
  }

  /** Returns the snapshot's next bytes, which are valid until the next call. */
  next(): IteratorResult<Uint8Array> {
    const next = this.isUrgent ? this.#nextBatch() : this.#chunks!.next();
    this.#notifyIfDrained();
    return next;
  }

  /** Ends the snapshot, whether or not it is complete. */
  end(): void {
    const chunks = this.#chunks;
    this.#chunks = this.#delay = undefined;
    this.#batch = new Uint8Array(0);
    chunks?.return?.();
    this.#notifyIfDrained();
  }

  /** Whether the blocks after `applied` may be applied now. */
  mayApply(applied: Zxid, committed: Zxid): boolean {
    const { clock, bytesMax, delayMs, onFull } = this.#options;
    if (this.#bytes <= bytesMax) return true;
    if (!this.#isAwaited) onFull();
    this.#isAwaited = true;
    if (this.#delay === undefined || compareZxid(applied, this.#delay.upTo) >= 0)
      this.#delay = { upTo: committed, untilMs: clock.monotonicMs() + delayMs };
    return clock.monotonicMs() >= this.#delay.untilMs;
  }

  #notifyIfDrained(): void {
    if (!this.#isAwaited || this.#bytes > this.#options.bytesMax) return;
    this.#isAwaited = false;
    this.#options.onDrained();
  }

  #nextBatch(): IteratorResult<Uint8Array> {
    let length = 0;
    while (length < BATCH_BYTES && this.#bytes > 0) {
      const next = this.#chunks!.next();
      if (next.done === true) {
        if (length === 0) return next;
        break;
      }
      this.#reserve(length + next.value.length);
      this.#batch.set(next.value, length);
      length += next.value.length;
    }
    return { value: this.#batch.subarray(0, length) };
  }

  #reserve(bytes: number): void {
    if (bytes <= this.#batch.length) return;
    const larger = new Uint8Array(Math.max(bytes, Math.min(2 * bytes, BATCH_BYTES)));
    larger.set(this.#batch);
    this.#batch = larger;
  }
}
