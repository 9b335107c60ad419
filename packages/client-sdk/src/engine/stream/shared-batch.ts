import type { WatchBatch } from '@zkl/protocol/lean';
import type { WatchStep } from '../../base/api/watch.js';

/**
 * A batch of events for several watches of a pipeline. It caches its decoded step, so that watches
 * with the same options decode it only once.
 */
export class SharedBatch {
  readonly batch: WatchBatch;
  #key: string | undefined;
  #step: WatchStep | undefined;

  constructor(batch: WatchBatch) {
    this.batch = batch;
  }

  /** @param key - Identifies the options: `make` returns the same step for the same key. */
  step(key: string, make: (batch: WatchBatch) => WatchStep): WatchStep {
    if (this.#step === undefined || this.#key !== key) {
      this.#key = key;
      this.#step = make(this.batch);
    }
    return this.#step;
  }
}
