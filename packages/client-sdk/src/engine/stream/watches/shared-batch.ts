import type { WatchBatch } from '@zkl/protocol/lean';
import type { WatchStep } from '../../../base/api/watch.ts';

/**
 * A batch of events for several watches of a pipeline. It caches its decoded step, so that watches
 * with the same options decode it only once.
 */
export class SharedBatch {
  readonly batch: WatchBatch;
  #key: number | undefined;
  #step: WatchStep | undefined;

  constructor(batch: WatchBatch) {
    this.batch = batch;
  }

  /** @param maker - Makers with the same `key` make the same step. */
  step(maker: { readonly key: number; make(batch: WatchBatch): WatchStep }): WatchStep {
    const { key } = maker;
    if (this.#step === undefined || this.#key !== key) {
      this.#key = key;
      this.#step = maker.make(this.batch);
    }
    return this.#step;
  }
}
