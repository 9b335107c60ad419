/**
 * The share of a segment within which the next one is made: the rest is in reserve, for writes that
 * are larger than those before.
 */
const SHARE = 0.75;

/**
 * Lets the next segment be made in step with the growth of the present one. It takes as many bytes
 * as the log itself: written at once they held up every write of the log for milliseconds at a
 * time, and on all servers of a cluster at the same moment, since their logs grow by the same
 * writes.
 */
export class GrowthPace {
  readonly #from: number;
  readonly #bytes: number;
  #position: number;
  #state: 'inStep' | 'hurried' | 'abandoned' = 'inStep';
  #waiting: { readonly position: number; readonly goOn: () => void } | undefined;

  /** @param from - Where the log is in its segment, which ends at `end`. */
  constructor(from: number, end: number) {
    this.#from = from;
    this.#bytes = (end - from) * SHARE;
    this.#position = from;
  }

  /**
   * Resolves when the log has grown so far that this share of the work, from 0 to 1, may have been
   * done. Rejects when nobody needs it any more.
   */
  async reaches(share: number): Promise<void> {
    const position = this.#from + share * this.#bytes;
    if (this.#state === 'inStep' && this.#position < position) {
      await new Promise<void>((goOn) => {
        this.#waiting = { position, goOn };
      });
    }
    if (this.#state === 'abandoned') throw new Error('The log was closed before its next segment was allocated');
  }

  /** The log has grown. */
  grown(position: number): void {
    this.#position = position;
    if (this.#waiting !== undefined && position >= this.#waiting.position) this.#goOn();
  }

  /** From now on nothing waits: somebody needs what is being made. */
  hurry(): void {
    this.#state = 'hurried';
    this.#goOn();
  }

  /** Nobody needs what is being made. */
  abandon(): void {
    this.#state = 'abandoned';
    this.#goOn();
  }

  #goOn(): void {
    const waiting = this.#waiting;
    this.#waiting = undefined;
    waiting?.goOn();
  }
}
