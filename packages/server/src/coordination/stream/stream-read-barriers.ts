import type { SessionStreamDependencies } from './stream-dependencies.ts';

/** Delay before a failed read barrier is retried, unless the leader changes first. */
const RETRY_MS = 20;

/** Callbacks from `StreamBarriers` to the stream that owns it. */
export interface BarrierEvents {
  readonly onPassed: () => void;
  readonly onRefused: () => void;
}

/**
 * The read barriers of one stream. A barrier passes when a quorum has confirmed the leader, and
 * this server has caught up with it. One barrier covers all linearizable reads received before it.
 */
export class StreamBarriers {
  readonly #readBarrier: SessionStreamDependencies['readBarrier'];
  readonly #events: BarrierEvents;
  /** Barriers are numbered from 1: these are the latest one requested and the latest one passed. */
  #requested = 0;
  #passed = 0;
  #isRefused = false;
  #ended = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(readBarrier: SessionStreamDependencies['readBarrier'], events: BarrierEvents) {
    this.#readBarrier = readBarrier;
    this.#events = events;
  }

  /** True while the latest barrier has failed and waits for its retry. */
  get isRefused(): boolean {
    return this.#isRefused;
  }

  /** Whether the barrier with this number has passed. 0 stands for no barrier. */
  hasPassed(number: number): boolean {
    return number <= this.#passed;
  }

  /** Requests a barrier, and returns its number. */
  request(): number {
    const number = (this.#requested += 1);
    this.#readBarrier((refusal) => {
      if (this.#ended) return;
      if (refusal === undefined) {
        this.#passed = Math.max(this.#passed, number);
        this.#events.onPassed();
      } else if (number === this.#requested) {
        this.#isRefused = true;
        this.#timer = setTimeout(() => this.retry(), RETRY_MS);
        this.#events.onRefused();
      }
    });
    return number;
  }

  /** Requests another barrier if the latest one has failed. */
  retry(): void {
    if (!this.#isRefused || this.#ended) return;
    this.#isRefused = false;
    if (this.#passed < this.#requested) this.request();
  }

  end(): void {
    this.#ended = true;
    clearTimeout(this.#timer);
  }
}
