/**
 * Bytes of each request that do not count towards the limit, so that ordinary small requests are
 * never throttled because of other clients' large ones.
 */
const FREE_BYTES = 16 * 1024;
/** A request that has not grown for this long is no longer arriving. */
const STALLED_MS = 2_000;

/** Why the server gave up on a partially received request: memory limit or timeout. */
export type PartialRequestRefusal = 'THROTTLED' | 'REQUEST_TIMEOUT';

/** Counts the partially received requests of one connection. */
export interface Uploads {
  incomplete: number;
}

/** Limits on partially received requests. */
export interface PartialRequestLimits {
  /** Total bytes buffered for all partial requests, not counting the first 16 KiB of each. */
  readonly bytesMax: number;
  /** How long a request may take to arrive in full. */
  readonly timeoutMs: number;
}

/**
 * Limits the memory and time used by partially received requests. Without it, one HTTP/2 connection
 * could start a thousand maximum-size requests and never finish any.
 *
 * When the memory limit is exceeded, the oldest request is rejected first, because legitimate
 * requests arrive within milliseconds. But the oldest that are still arriving may keep less than
 * half of the limit. Otherwise, uploads that share a slow link and retry at once would displace
 * each other just before their end. Any request is rejected after the timeout.
 */
export class PartialRequests {
  readonly #limits: PartialRequestLimits;
  /** The partial requests, oldest first. */
  readonly #pending = new Set<PartialRequest>();
  #bytes = 0;
  #isWatching = false;

  constructor(limits: PartialRequestLimits) {
    this.#limits = limits;
  }

  /** Bytes currently buffered, not counting the first 16 KiB of each request. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Number of partially received requests. */
  get size(): number {
    return this.#pending.size;
  }

  /** Starts tracking a request. `onRefused` is called at most once, and never after `end`. */
  begin(onRefused: (why: PartialRequestRefusal) => void, uploads?: Uploads): PartialRequest {
    if (uploads !== undefined) uploads.incomplete += 1;
    const partialRequest = new PartialRequest(onRefused, (counted, isOver) => {
      this.#bytes += counted;
      if (isOver && uploads !== undefined) uploads.incomplete -= 1;
      if (isOver) this.#pending.delete(partialRequest);
      else if (this.#bytes > this.#limits.bytesMax) this.#evictOldest();
    });
    this.#pending.add(partialRequest);
    this.#watch();
    return partialRequest;
  }

  /**
   * Arms the timeout check. All requests share one timer, which does not run while there are none.
   */
  #watch(): void {
    if (this.#isWatching) return;
    this.#isWatching = true;
    setTimeout(() => this.#refuseLate(), this.#limits.timeoutMs / 4).unref();
  }

  #evictOldest(): void {
    const stalledMs = performance.now() - STALLED_MS;
    let spareBytes = this.#limits.bytesMax / 2;
    for (const partialRequest of this.#pending) {
      if (this.#bytes <= this.#limits.bytesMax) return;
      const { counted, grewMs } = partialRequest;
      if (counted < spareBytes && grewMs > stalledMs) spareBytes -= counted;
      else if (counted > 0) partialRequest.refuse('THROTTLED');
    }
  }

  #refuseLate(): void {
    const deadlineMs = performance.now() - this.#limits.timeoutMs;
    for (const partialRequest of this.#pending) {
      if (partialRequest.startedMs > deadlineMs) break;
      partialRequest.refuse('REQUEST_TIMEOUT');
    }
    this.#isWatching = false;
    if (this.#pending.size > 0) this.#watch();
  }
}

/** One partially received request, as tracked by `PartialRequests`. */
export class PartialRequest {
  readonly startedMs = performance.now();
  /** Bytes of this request that count towards the memory limit. */
  counted = 0;
  /** When `counted` last rose. */
  grewMs = this.startedMs;
  /**
   * Cleared at the end. The outgrown tables of a long-lived `Set` keep former entries until the
   * next full garbage collection, and this function refers to all objects of a call.
   */
  #onRefused: ((why: PartialRequestRefusal) => void) | undefined;
  readonly #onChange: (counted: number, isOver: boolean) => void;

  constructor(onRefused: (why: PartialRequestRefusal) => void, onChange: (counted: number, isOver: boolean) => void) {
    this.#onRefused = onRefused;
    this.#onChange = onChange;
  }

  /**
   * Reports how many bytes of the request are buffered now. May call `onRefused` synchronously if
   * that exceeds the memory limit.
   */
  hold(bytes: number): void {
    if (this.#onRefused === undefined) return;
    const counted = Math.max(0, bytes - FREE_BYTES);
    const more = counted - this.counted;
    this.counted = counted;
    if (more > 0) this.grewMs = performance.now();
    if (more !== 0) this.#onChange(more, false);
  }

  /** Stops tracking the request, because it is complete or was abandoned. */
  end(): void {
    if (this.#onRefused === undefined) return;
    this.#onRefused = undefined;
    this.#onChange(-this.counted, true);
    this.counted = 0;
  }

  /** Stops tracking the request, and notifies its transport that the request is rejected. */
  refuse(why: PartialRequestRefusal): void {
    const onRefused = this.#onRefused;
    this.end();
    onRefused?.(why);
  }
}
