import { systemClock, type Clock } from '@zkl/consensus';

/**
 * The system clock for one server, with timers that can be paused. Time keeps passing during a
 * pause, as it does for a suspended process.
 */
export class TestClock implements Clock {
  #paused = false;
  #waiting: (() => void)[] = [];
  readonly #offsetMs: () => number;

  /** @param offsetMs - How far the wall clock is ahead. */
  constructor(offsetMs: () => number = () => 0) {
    this.#offsetMs = offsetMs;
  }

  monotonicMs(): number {
    return systemClock.monotonicMs();
  }

  wallMs(): number {
    return systemClock.wallMs() + this.#offsetMs();
  }

  every(periodMs: number, callback: () => void): () => void {
    // A suspended process misses its ticks; they are not made up later.
    return systemClock.every(periodMs, () => {
      if (!this.#paused) callback();
    });
  }

  nextTurn(callback: () => void): void {
    systemClock.nextTurn(() => {
      if (this.#paused) this.#waiting.push(callback);
      else callback();
    });
  }

  soon(callback: () => void): void {
    queueMicrotask(() => {
      if (this.#paused) this.#waiting.push(callback);
      else callback();
    });
  }

  pause(): void {
    this.#paused = true;
  }

  resume(): void {
    this.#paused = false;
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const callback of waiting) this.nextTurn(callback);
  }
}
