import type { Owner, Owners } from '../client-limits/per-owner-accounting.ts';

/** How often `whenEmpty` checks whether all requests have completed. */
const POLL_MS = 2;

/**
 * Admitted requests of one call or stream that wait for something that their client controls, such
 * as a zxid that it chose, or for the client to read its replies.
 */
export interface StalledRequests {
  readonly owner: Owner;
  readonly requests: number;
  readonly bytes: number;
  /** Must fail the requests with a retryable error, and call `leave` for them before it returns. */
  readonly evict: () => void;
}

/**
 * Protects the server from overload by limiting the number and total size of requests in flight. A
 * unary request over the limit fails with THROTTLED, and a stream waits until there is space.
 *
 * A client can stall its requests at no cost. So a request that does not fit evicts the oldest
 * stalled requests of other owners, for as long as those hold more than half of a limit.
 */
export class Admission {
  readonly #owners: Owners;
  /** By the call or stream that they belong to, oldest first. */
  readonly #stalled = new Map<object, StalledRequests>();
  /** The sums of the stalled requests of each owner that has any. */
  readonly #stalledOf = new Map<Owner, { requests: number; bytes: number }>();

  constructor(owners: Owners) {
    this.#owners = owners;
  }

  get requests(): number {
    return this.#owners.total.requests;
  }

  get bytes(): number {
    return this.#owners.total.requestBytes;
  }

  /** Resolves when no request is in flight, or after `timeoutMs` at the latest. */
  async whenEmpty(timeoutMs: number): Promise<void> {
    const untilMs = performance.now() + timeoutMs;
    while (this.requests > 0 && performance.now() < untilMs) await pause();
  }

  /**
   * Admits a request, or returns the limit that it does not fit. An admitted request must `leave`
   * exactly once, with the same size and owner.
   *
   * @param hasPriority - Admits it beyond the limits. The caller must limit such requests itself.
   */
  enter(bytes: number, owner: Owner, hasPriority = false): 'requests' | 'requestBytes' | undefined {
    if (!hasPriority && !this.#fits(bytes) && !this.#evictFor(bytes, owner)) {
      if (!owner.fits('requests', 1)) return 'requests';
      if (!owner.fits('requestBytes', bytes)) return 'requestBytes';
    }
    owner.add('requests', 1);
    owner.add('requestBytes', bytes);
    return undefined;
  }

  leave(bytes: number, owner: Owner): void {
    owner.add('requests', -1);
    owner.add('requestBytes', -bytes);
  }

  /** Records the stalled requests of a call or stream. Undefined means that it has none left. */
  setStalled(holder: object, stalled: StalledRequests | undefined): void {
    const before = this.#stalled.get(holder);
    if (before !== undefined) this.#count(before, -1);
    if (stalled === undefined) return void this.#stalled.delete(holder);
    this.#stalled.set(holder, stalled);
    return this.#count(stalled, 1);
  }

  #count({ owner, requests, bytes }: StalledRequests, sign: 1 | -1): void {
    const sum = this.#stalledOf.get(owner) ?? { requests: 0, bytes: 0 };
    sum.requests += sign * requests;
    sum.bytes += sign * bytes;
    if (sum.requests === 0) this.#stalledOf.delete(owner);
    else this.#stalledOf.set(owner, sum);
  }

  #fits(bytes: number): boolean {
    const { max, total } = this.#owners;
    return total.requests < max.requests && total.requestBytes + bytes <= max.requestBytes;
  }

  /** Evicts stalled requests until one of this size fits. Returns false if it still does not. */
  #evictFor(bytes: number, owner: Owner): boolean {
    if (!this.#othersStallHalf(owner)) return false;
    for (const [holder, stalled] of this.#stalled) {
      if (stalled.owner === owner) continue;
      this.setStalled(holder, undefined);
      stalled.evict();
      if (this.#fits(bytes)) return true;
      if (!this.#othersStallHalf(owner)) break;
    }
    return false;
  }

  #othersStallHalf(owner: Owner): boolean {
    let [requests, bytes] = [0, 0];
    for (const [other, sum] of this.#stalledOf) {
      if (other === owner) continue;
      requests += sum.requests;
      bytes += sum.bytes;
    }
    return 2 * requests > this.#owners.max.requests || 2 * bytes > this.#owners.max.requestBytes;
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
