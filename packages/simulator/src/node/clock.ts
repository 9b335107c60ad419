import type { Clock } from '@zkl/consensus';
import { UNITS_PER_MS, type EventQueue, type Random } from '@zkl/testing/virtual-time';

/** What a simulated clock needs from the server process in which it runs. */
export interface ClockHost {
  /**
   * Calls back unless the server's process has ended. A paused process calls back when it resumes.
   */
  whenAwake(callback: () => void): void;
  readonly isAlive: boolean;
  /** The offset of the machine's wall clock from the true time, in milliseconds. */
  readonly wallOffsetMs: number;
}

const WALL_START_MS = 1_700_000_000_000;

/** The clocks and the event loop of one server process, in virtual time. */
export class SimulatedClock implements Clock {
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #host: ClockHost;
  readonly #rate: number;
  readonly #turnDelayMax: () => number;
  #lastTurn = 0;

  /** `rate` is the speed of the clock; 1 for no drift. */
  constructor(queue: EventQueue, random: Random, host: ClockHost, rate: number, turnDelayMax: () => number) {
    this.#queue = queue;
    this.#random = random;
    this.#host = host;
    this.#rate = rate;
    this.#turnDelayMax = turnDelayMax;
  }

  monotonicMs(): number {
    return (this.#queue.now / UNITS_PER_MS) * this.#rate;
  }

  wallMs(): number {
    return Math.floor(WALL_START_MS + this.monotonicMs() + this.#host.wallOffsetMs);
  }

  /** Like `setInterval`: all periods that elapse during a pause cause one callback after it. */
  every(periodMs: number, callback: () => void): () => void {
    const period = Math.max(1, Math.round((periodMs * UNITS_PER_MS) / this.#rate));
    let isCancelled = false;
    const tick = (): void => {
      if (isCancelled || !this.#host.isAlive) return;
      this.#host.whenAwake(() => {
        if (isCancelled) return;
        callback();
        this.#queue.after(period, tick);
      });
    };
    this.#queue.after(1 + this.#random.below(period), tick);
    return () => {
      isCancelled = true;
    };
  }

  /** Calls back in a later event loop iteration. Callbacks keep their order. */
  nextTurn(callback: () => void): void {
    const delay = this.#random.below(this.#turnDelayMax());
    this.#lastTurn = Math.max(this.#lastTurn, this.#queue.now + delay);
    this.#queue.after(this.#lastTurn - this.#queue.now, () => this.#host.whenAwake(callback));
  }

  /** Runs the callback without a delay, so it can overtake those of `nextTurn`. */
  soon(callback: () => void): void {
    this.#queue.after(0, () => this.#host.whenAwake(callback));
  }
}
