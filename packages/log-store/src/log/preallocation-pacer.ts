/**
 * The next segment is complete once this fraction of the current segment's free space is used. The
 * rest is a reserve for unusually large writes.
 */
const SHARE = 0.75;

/**
 * Paces the preallocation of the next segment by the growth of the current one. Zero-filling a
 * whole segment at once would delay log writes for milliseconds, and on all servers at the same
 * moment, because their logs grow alike.
 *
 * Reusing old segments would avoid the zero-filling, but recovery relies on the zeros to
 * distinguish a torn write from damage.
 */
export class PreallocationPacer {
  readonly #from: number;
  readonly #bytes: number;
  #position: number;
  #state: 'inStep' | 'hurried' | 'abandoned' = 'inStep';
  #waiting: { readonly position: number; readonly resume: () => void } | undefined;

  /** @param from - The log's current offset in its segment, which ends at the offset `end`. */
  constructor(from: number, end: number) {
    this.#from = from;
    this.#bytes = (end - from) * SHARE;
    this.#position = from;
  }

  /** Whether a write is waiting for the next segment. */
  get isHurried(): boolean {
    return this.#state === 'hurried';
  }

  /**
   * Resolves once the log has grown enough for this fraction (0 to 1) of the next segment to be
   * written. Rejects if the preallocation was abandoned.
   */
  async reaches(share: number): Promise<void> {
    const position = this.#from + share * this.#bytes;
    if (this.#state === 'inStep' && this.#position < position) {
      await new Promise<void>((resume) => {
        this.#waiting = { position, resume };
      });
    }
    if (this.#state === 'abandoned') throw new Error('The log was closed before its next segment was allocated');
  }

  /** Reports how far the current segment is filled, so that preallocation keeps pace. */
  grown(position: number): void {
    this.#position = position;
    if (this.#waiting !== undefined && position >= this.#waiting.position) this.#resume();
  }

  /** Stops pacing, because a write is waiting for the next segment. */
  hurry(): void {
    this.#state = 'hurried';
    this.#resume();
  }

  /** Cancels the preallocation, because the log is being closed. */
  abandon(): void {
    this.#state = 'abandoned';
    this.#resume();
  }

  #resume(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.resume();
  }
}
