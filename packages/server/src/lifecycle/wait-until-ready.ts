import { deferred } from '../base/deferred.ts';
import type { Logger } from '../base/logging/logger.ts';

/** Readiness usually follows within a few disk writes, so the first checks are the closest. */
const CHECK_MS_MIN = 2;
const CHECK_MS_MAX = 100;
/** How long a server may serve without being ready before it logs the reason. */
const EXPLAIN_AFTER_MS = 5_000;

/**
 * The promise of `server.ready`. Readiness also depends on time and on the feature level, for
 * which there is no event, so it is polled from when the server first serves until it is ready.
 */
export class ReadyWait {
  readonly #ready = deferred<void>();
  readonly #whyNotReady: () => string | undefined;
  readonly #logger: Logger;
  #timer: NodeJS.Timeout | undefined;
  #hasBegun = false;

  constructor(whyNotReady: () => string | undefined, logger: Logger) {
    this.#whyNotReady = whyNotReady;
    this.#logger = logger;
  }

  get promise(): Promise<void> {
    return this.#ready.promise;
  }

  onServing(): void {
    if (this.#hasBegun) return;
    this.#hasBegun = true;
    this.#check(CHECK_MS_MIN, performance.now() + EXPLAIN_AFTER_MS);
  }

  /** Ends the wait. It has no effect on the promise if the server has been ready. */
  reject(reason: Error): void {
    this.#hasBegun = true;
    clearTimeout(this.#timer);
    this.#ready.reject(reason);
  }

  #check(delayMs: number, explainAtMs: number): void {
    const reason = this.#whyNotReady();
    if (reason === undefined) return this.#ready.resolve();
    const explains = performance.now() >= explainAtMs;
    if (explains) this.#logger.warn({ event: 'not_ready' }, reason);
    const next = (): void => this.#check(Math.min(2 * delayMs, CHECK_MS_MAX), explains ? Infinity : explainAtMs);
    this.#timer = setTimeout(next, delayMs);
  }
}
