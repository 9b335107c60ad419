/** Ratio between adjacent bucket limits, so a percentile is overestimated by at most 2%. */
const GROWTH = 1.02;
/** Upper limit of the first bucket, in ms. The last bucket reaches beyond one hour. */
const FIRST_MS = 0.001;
const BUCKETS = Math.ceil(Math.log(3_600_000 / FIRST_MS) / Math.log(GROWTH)) + 1;

/** A latency histogram with exponential buckets. Its memory use is constant. */
export class Durations {
  readonly #buckets = new Float64Array(BUCKETS);
  #count = 0;
  #maxMs = 0;

  add(ms: number): void {
    const bucket = ms <= FIRST_MS ? 0 : Math.ceil(Math.log(ms / FIRST_MS) / Math.log(GROWTH));
    const index = Math.min(bucket, BUCKETS - 1);
    this.#buckets[index] = (this.#buckets[index] ?? 0) + 1;
    this.#count += 1;
    this.#maxMs = Math.max(this.#maxMs, ms);
  }

  get count(): number {
    return this.#count;
  }

  get maxMs(): number {
    return this.#maxMs;
  }

  /**
   * The latency at this quantile (0.5 is the median), in ms, overestimated by at most 2%. Returns 0
   * if the histogram is empty.
   */
  percentileMs(part: number): number {
    const wanted = Math.ceil(part * this.#count);
    let passed = 0;
    for (const [index, count] of this.#buckets.entries()) {
      passed += count;
      if (passed >= wanted && passed > 0) return Math.min(FIRST_MS * GROWTH ** index, this.#maxMs);
    }
    return 0;
  }
}
