/**
 * A watchdog that calls `onStalled` if `progress` is not called for `stallMs`. Reporting progress
 * only stores a timestamp, so it is cheap. Pending socket I/O is handled before the deadline is
 * checked, so that a pause of this process is not mistaken for a stall.
 */
export class StallTimer {
  readonly #onStalled: () => void;
  #stallMs: number;
  #lastMs = performance.now();
  #timer: NodeJS.Timeout | undefined;

  constructor(stallMs: number, onStalled: () => void) {
    this.#stallMs = stallMs;
    this.#onStalled = onStalled;
    this.#arm(stallMs);
  }

  progress(): void {
    this.#lastMs = performance.now();
  }

  /** Restarts the timer with a different timeout. */
  restart(stallMs: number): void {
    this.#stallMs = stallMs;
    this.progress();
    clearTimeout(this.#timer);
    this.#arm(stallMs);
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }

  #arm(afterMs: number): void {
    const timer = setTimeout(() => {
      setImmediate(() => {
        if (this.#timer === timer) this.#check();
      });
    }, afterMs);
    this.#timer = timer;
  }

  #check(): void {
    const leftMs = this.#lastMs + this.#stallMs - performance.now();
    if (leftMs > 1) this.#arm(leftMs);
    else this.#onStalled();
  }
}
