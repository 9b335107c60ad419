/** How often `whenEmpty` checks whether all requests have completed. */
const POLL_MS = 2;

/** Limits on the client requests that one server has in flight. */
export interface AdmissionLimits {
  readonly requestsInFlightMax: number;
  readonly requestBytesInFlightMax: number;
}

/**
 * Admitted requests of one call or stream that wait for something that their client controls, such
 * as a zxid that it chose, or for the client to read its replies.
 */
export interface StalledRequests {
  readonly requests: number;
  readonly bytes: number;
  /** Must fail the requests with a retryable error, and call `leave` for them before it returns. */
  readonly evict: () => void;
}

/**
 * Protects the server from overload by limiting the number and total size of requests in flight. A
 * unary request over the limit fails with THROTTLED, and a stream waits until there is space.
 *
 * A client can stall its requests at no cost. So when the server is at a limit, stalled requests
 * may keep only half of it, and those that have been stalled longest are evicted.
 */
export class Admission {
  readonly #limits: AdmissionLimits;
  #requests = 0;
  #bytes = 0;
  /** By the call or stream that they belong to, oldest first. */
  readonly #stalled = new Map<object, StalledRequests>();
  #stalledRequests = 0;
  #stalledBytes = 0;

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
   *
   * @param owner - The stream that sent the request. It waits for its own stalled requests instead
   *   of evicting them.
   */
  tryEnter(bytes: number, owner?: object): boolean {
    if (!this.#fits(bytes) && !this.#evictFor(bytes, owner)) return false;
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

  /** Records the stalled requests of a call or stream. Undefined means that it has none left. */
  setStalled(owner: object, stalled: StalledRequests | undefined): void {
    const before = this.#stalled.get(owner);
    this.#stalledRequests += (stalled?.requests ?? 0) - (before?.requests ?? 0);
    this.#stalledBytes += (stalled?.bytes ?? 0) - (before?.bytes ?? 0);
    if (stalled !== undefined) this.#stalled.set(owner, stalled);
    else if (before !== undefined) this.#stalled.delete(owner);
  }

  #fits(bytes: number): boolean {
    const { requestsInFlightMax, requestBytesInFlightMax } = this.#limits;
    return this.#requests < requestsInFlightMax && this.#bytes + bytes <= requestBytesInFlightMax;
  }

  /** Evicts stalled requests until one of this size fits. Returns false if it still does not. */
  #evictFor(bytes: number, spared: object | undefined): boolean {
    const { requestsInFlightMax, requestBytesInFlightMax } = this.#limits;
    for (const [owner, { evict }] of this.#stalled) {
      if (2 * this.#stalledRequests <= requestsInFlightMax && 2 * this.#stalledBytes <= requestBytesInFlightMax) break;
      if (owner === spared) continue;
      this.setStalled(owner, undefined);
      evict();
      if (this.#fits(bytes)) return true;
    }
    return false;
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
