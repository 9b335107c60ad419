/**
 * The delay before a removed watch is dropped from the request, in milliseconds. Other watches
 * often come or go soon afterwards, and can share the new request.
 */
const GONE_MS = 1_000;
/** How often a hidden page polls for changes, in milliseconds. */
const HIDDEN_MS = 2_000;

/** The part of a browser's `document` that this file needs. */
interface PageDocument extends EventTarget {
  readonly visibilityState: string;
}

/**
 * Decides when to replace the request that delivers watch events. A request cannot be changed once
 * it is sent, so adding or removing a watch needs a new one.
 *
 * A browser has only six connections per address across all its pages. A hidden page therefore
 * holds none: its request finishes after the pending events, and is repeated periodically.
 */
export class WatchRequests {
  readonly #renew: () => void;
  readonly #page = (globalThis as { readonly document?: PageDocument }).document;
  readonly #onVisibility = (): void => this.#in(0);
  #timer: ReturnType<typeof setTimeout> | undefined;
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(renew: () => void) {
    this.#renew = renew;
    this.#page?.addEventListener('visibilitychange', this.#onVisibility);
  }

  /** Whether the response should stay open for further events. */
  get stay(): boolean {
    return this.#page?.visibilityState !== 'hidden';
  }

  /** A watch was added. */
  onAdded(): void {
    this.#in(0);
  }

  /** A watch was removed. */
  onRemoved(): void {
    this.#in(GONE_MS);
    // The request of any remaining watches keeps the process alive, so this timer need not.
    (this.#timer as { unref?: () => void }).unref?.();
  }

  /** A poll of a hidden page has finished. */
  onAnswered(): void {
    this.#in(HIDDEN_MS);
  }

  /** Cancels the scheduled replacement. */
  cancel(): void {
    clearTimeout(this.#timer);
    this.#dueAtMs = Number.POSITIVE_INFINITY;
  }

  close(): void {
    this.cancel();
    this.#page?.removeEventListener('visibilitychange', this.#onVisibility);
  }

  #in(ms: number): void {
    const dueAtMs = performance.now() + ms;
    if (dueAtMs >= this.#dueAtMs) return;
    clearTimeout(this.#timer);
    this.#dueAtMs = dueAtMs;
    this.#timer = setTimeout(() => {
      this.#dueAtMs = Number.POSITIVE_INFINITY;
      this.#renew();
    }, ms);
  }
}
