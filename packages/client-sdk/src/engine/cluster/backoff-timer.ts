import { backgroundTimeout } from '../../base/runtime/keep-process-alive.ts';

/** A backoff timer that a call with a short deadline can cut short. */
export class BackoffTimer {
  readonly #onOver: () => void;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #endsAtMs = 0;

  constructor(onOver: () => void) {
    this.#onOver = onOver;
  }

  begin(forMs: number): void {
    clearTimeout(this.#timer);
    this.#endsAtMs = performance.now() + forMs;
    this.#timer = backgroundTimeout(this.#onOver, forMs);
  }

  /** Shortens the backoff to at most `ms`. Call it only while the timer is running. */
  endWithin(ms: number): void {
    if (this.#endsAtMs > performance.now() + ms) this.begin(ms);
  }

  stop(): void {
    clearTimeout(this.#timer);
  }
}
