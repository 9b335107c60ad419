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
  /** The caller's name. Undefined on a server that identifies no callers. */
  readonly caller: string | undefined;
  readonly requests: number;
  readonly bytes: number;
  /** Must fail the requests with a retryable error, and call `leave` for them before it returns. */
  readonly evict: () => void;
}

/**
 * Protects the server from overload by limiting the number and total size of requests in flight. A
 * unary request over the limit fails with THROTTLED, and a stream waits until there is space.
 *
 * A caller can stall its requests at no cost. So a request that does not fit evicts the oldest
 * stalled requests of other callers, for as long as those hold more than half of a limit.
 */
export class Admission {
  readonly #limits: AdmissionLimits;
  #requests = 0;
  #bytes = 0;
  /** By the call or stream that they belong to, oldest first. */
  readonly #stalled = new Map<object, StalledRequests>();
  /** The sums of the stalled requests of each caller that has any. */
  readonly #stalledOf = new Map<string | undefined, { requests: number; bytes: number }>();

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
  tryEnter(bytes: number, caller: string | undefined): boolean {
    if (!this.#fits(bytes) && !this.#evictFor(bytes, caller)) return false;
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
    if (before !== undefined) this.#count(before, -1);
    if (stalled === undefined) return void this.#stalled.delete(owner);
    this.#stalled.set(owner, stalled);
    return this.#count(stalled, 1);
  }

  #count({ caller, requests, bytes }: StalledRequests, sign: 1 | -1): void {
    const sum = this.#stalledOf.get(caller) ?? { requests: 0, bytes: 0 };
    sum.requests += sign * requests;
    sum.bytes += sign * bytes;
    if (sum.requests === 0) this.#stalledOf.delete(caller);
    else this.#stalledOf.set(caller, sum);
  }

  #fits(bytes: number): boolean {
    const { requestsInFlightMax, requestBytesInFlightMax } = this.#limits;
    return this.#requests < requestsInFlightMax && this.#bytes + bytes <= requestBytesInFlightMax;
  }

  /** Evicts stalled requests until one of this size fits. Returns false if it still does not. */
  #evictFor(bytes: number, caller: string | undefined): boolean {
    if (!this.#othersStallHalf(caller)) return false;
    for (const [owner, stalled] of this.#stalled) {
      if (stalled.caller === caller) continue;
      this.setStalled(owner, undefined);
      stalled.evict();
      if (this.#fits(bytes)) return true;
      if (!this.#othersStallHalf(caller)) break;
    }
    return false;
  }

  #othersStallHalf(caller: string | undefined): boolean {
    let [requests, bytes] = [0, 0];
    for (const [other, sum] of this.#stalledOf) {
      if (other === caller) continue;
      requests += sum.requests;
      bytes += sum.bytes;
    }
    return 2 * requests > this.#limits.requestsInFlightMax || 2 * bytes > this.#limits.requestBytesInFlightMax;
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
