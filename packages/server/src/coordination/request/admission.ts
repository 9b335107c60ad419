/** How often `whenEmpty` checks whether all requests have completed. */
const POLL_MS = 2;

/** Limits on the client requests that one server has in flight. */
export interface AdmissionLimits {
  readonly requestsInFlightMax: number;
  readonly requestBytesInFlightMax: number;
}

/**
 * Protects the server from overload by limiting the number and total size of requests in flight. A
 * unary request over the limit fails with THROTTLED, and a stream waits until there is space.
 */
export class Admission {
  readonly #limits: AdmissionLimits;
  #requests = 0;
  #bytes = 0;

  constructor(limits: AdmissionLimits) {
    this.#limits = limits;
  }

  get requests(): number {
    return this.#requests;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Resolves when no request is in flight, or after `timeoutMs` at the latest. */
  async whenEmpty(timeoutMs: number): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    while (this.#requests > 0 && performance.now() < untilMs) await pause();
  }

  /**
   * Admits a request if it fits the limits. After true, the caller must call `leave` exactly once,
   * with the same size, when the request completes.
   */
  tryEnter(bytes: number): boolean {
    if (this.#requests >= this.#limits.requestsInFlightMax) return false;
    if (this.#bytes + bytes > this.#limits.requestBytesInFlightMax) return false;
    this.#requests += 1;
    this.#bytes += bytes;
    return true;
  }

  /**
   * Charges more bytes to an admitted request, even beyond the limit. `leave` must include them.
   */
  grow(bytes: number): void {
    this.#bytes += bytes;
  }

  leave(bytes: number): void {
    this.#requests -= 1;
    this.#bytes -= bytes;
  }
}

/**
 * Sleeps with the global `setTimeout`, which simulations replace, unlike `node:timers/promises`.
 */
function pause(): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, POLL_MS);
  });
}
