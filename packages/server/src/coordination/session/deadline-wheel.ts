/** An item in a `DeadlineWheel`. Its owner may postpone `dueTick` without notifying the wheel. */
export interface Due {
  dueTick: number;
}

/**
 * A timing wheel for deadlines that are usually postponed before they are reached, such as session
 * timeouts. Postponing only assigns a number. An item stays in the bucket of its original deadline,
 * and is moved to a later bucket when that tick arrives. Items within one tick are unordered.
 */
export class DeadlineWheel<T extends Due> {
  readonly #buckets = new Map<number, T[]>();
  #tick = 0;

  /** The current tick: the highest value passed to `advance` so far. */
  get tick(): number {
    return this.#tick;
  }

  /**
   * Adds an item, which must not be in the wheel already. It is due at the next tick at the
   * earliest.
   */
  add(item: T): void {
    const tick = Math.max(item.dueTick, this.#tick + 1);
    const bucket = this.#buckets.get(tick);
    if (bucket === undefined) this.#buckets.set(tick, [item]);
    else bucket.push(item);
  }

  /**
   * Advances to `tick`, and removes and returns the items that are due by then. Items for which
   * `dead` returns true are discarded when their bucket is reached.
   */
  advance(tick: number, dead: (item: T) => boolean): T[] {
    const due: T[] = [];
    while (this.#tick < tick) {
      this.#tick += 1;
      const bucket = this.#buckets.get(this.#tick);
      if (bucket === undefined) continue;
      this.#buckets.delete(this.#tick);
      for (const item of bucket) {
        if (dead(item)) continue;
        if (item.dueTick <= this.#tick) due.push(item);
        else this.add(item);
      }
    }
    return due;
  }

  /** Discards the items for which `dead` returns true, without waiting for their ticks. */
  discard(dead: (item: T) => boolean): void {
    for (const [tick, bucket] of this.#buckets) {
      const alive = bucket.filter((item) => !dead(item));
      if (alive.length > 0) this.#buckets.set(tick, alive);
      else this.#buckets.delete(tick);
    }
  }

  clear(): void {
    this.#buckets.clear();
  }
}
