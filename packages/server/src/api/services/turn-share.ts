/** What is worked on in one turn of the event loop, in bytes; one piece of work may be larger. */
const BYTES_A_TURN = 256 * 1024;

interface Waiting {
  readonly bytes: number;
  readonly goOn: () => void;
}

/**
 * Work that hundreds ask for at the same moment, such as a large event that each of them is to be told in JSON: a part of it is done in each turn of the event loop, and everybody
 * else has their turn in between. First come, first served.
 */
export class TurnShare {
  readonly #bytesMax: number;
  #used = 0;
  #isTurnAwaited = false;
  readonly #waiting = new Set<Waiting>();

  constructor(bytesMax = BYTES_A_TURN) {
    this.#bytesMax = bytesMax;
  }

  /** Undefined when the work may be done at once; else resolves in the turn in which it may. */
  take(bytes: number): Promise<void> | undefined {
    if (this.#waiting.size === 0 && this.#used < this.#bytesMax) {
      this.#use(bytes);
      return undefined;
    }
    return new Promise((goOn) => {
      this.#waiting.add({ bytes, goOn });
    });
  }

  #use(bytes: number): void {
    this.#used += bytes;
    if (this.#isTurnAwaited) return;
    this.#isTurnAwaited = true;
    setImmediate(() => this.#onTurn());
  }

  #onTurn(): void {
    this.#isTurnAwaited = false;
    this.#used = 0;
    for (const waiting of this.#waiting) {
      if (this.#used >= this.#bytesMax) return;
      this.#waiting.delete(waiting);
      this.#use(waiting.bytes);
      waiting.goOn();
    }
  }
}

/** The process has one event loop, and all its servers share it. */
export const turnShare = new TurnShare();
