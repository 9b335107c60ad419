import { AsyncResource } from 'node:async_hooks';

/** A delivery that waits until it is due. */
interface Waiting {
  readonly step: () => void;
  readonly dueMs: number;
}

/**
 * The longest delay that `setTimeout` supports, in milliseconds; a longer one fires immediately.
 * This package treats longer delays, such as `Infinity`, as "never".
 */
export const TIMER_MS_MAX: number = 2 ** 31 - 1;

/**
 * One direction of the network path between two parties. While the gate is closed it holds
 * deliveries back, and it releases them in order when it opens again.
 */
export class NetworkGate {
  #open = true;
  #delayMs = 0;
  #lastDueMs = 0;
  #waiting: Waiting[] = [];
  #timer: NodeJS.Timeout | NodeJS.Immediate | undefined;
  readonly #scope: AsyncResource;

  /** @param scope - The async context of the gate's timers, which must outlive any sender. */
  constructor(scope: AsyncResource = new AsyncResource('zkl.gate')) {
    this.#scope = scope;
  }

  /** Runs `step` after all earlier steps, and always in a later event loop iteration. */
  pass(step: () => void): void {
    this.#lastDueMs = Math.max(this.#lastDueMs, performance.now() + this.#delayMs);
    this.#waiting.push({ step, dueMs: this.#delayMs === 0 && this.#waiting.length === 0 ? 0 : this.#lastDueMs });
    this.#schedule();
  }

  /** Stops all deliveries. Queued ones are kept. */
  close(): void {
    this.#open = false;
  }

  /** Delivers what is queued, and lets later deliveries through. */
  open(): void {
    this.#open = true;
    this.#schedule();
  }

  /**
   * Sets the latency of later deliveries, in milliseconds. 0 means the next event loop iteration.
   */
  delay(delayMs: number): void {
    this.#delayMs = delayMs;
  }

  /** Drops the queued deliveries. */
  clear(): void {
    this.#unschedule();
    this.#waiting = [];
    this.#lastDueMs = 0;
  }

  #schedule(): void {
    const [first] = this.#waiting;
    if (!this.#open || first === undefined || this.#timer !== undefined) return;
    const waitMs = first.dueMs - performance.now();
    if (waitMs > TIMER_MS_MAX) return;
    this.#timer = this.#scope.runInAsyncScope(() =>
      waitMs <= 0 ? setImmediate(() => this.#release()) : setTimeout(() => this.#release(), Math.ceil(waitMs)),
    );
  }

  #unschedule(): void {
    // The handle is a timeout or an immediate. Each function ignores the other kind.
    clearTimeout(this.#timer as NodeJS.Timeout | undefined);
    clearImmediate(this.#timer as NodeJS.Immediate | undefined);
    this.#timer = undefined;
  }

  #release(): void {
    this.#timer = undefined;
    if (!this.#open) return;
    const nowMs = performance.now();
    const count = this.#waiting.findIndex(({ dueMs }) => dueMs > nowMs);
    const due = this.#waiting.splice(0, count < 0 ? this.#waiting.length : count);
    for (const { step } of due) step();
    this.#schedule();
  }
}
