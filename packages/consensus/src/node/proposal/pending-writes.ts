import type { Block } from '../../core/block.ts';
import type { RefusalReason } from '../../core/core-io.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from '../../core/zxid.ts';

/** The outcome of a proposed write. */
export type ProposalOutcome<R> =
  | { readonly kind: 'applied'; readonly result: R }
  /** The write was not applied and never will be. */
  | { readonly kind: 'refused'; readonly reason: RefusalReason }
  /**
   * The server lost leadership or stopped before the write was committed. It may still be applied.
   */
  | { readonly kind: 'unknown' };

export type Done<R> = (outcome: ProposalOutcome<R>) => void;

interface Batch<R> {
  readonly done: Done<R>[];
  readonly bytes: number;
  readonly work: number;
  epoch: number;
  firstCounter: number;
}

/**
 * The writes that this leader has accepted and not yet answered, in log order, one batch per block.
 */
export class PendingWrites<R> {
  readonly #proposed = new Map<number, Batch<R>>();
  readonly #assigned: Batch<R>[] = [];
  #ticket = 0;
  #bytes = 0;
  #count = 0;
  #work = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get count(): number {
    return this.#count;
  }

  /** The estimated work of applying the writes. */
  get work(): number {
    return this.#work;
  }

  /** Adds a batch of writes, and returns the ticket by which the core refers to it. */
  add(done: Done<R>[], bytes: number, work: number = 0): number {
    this.#proposed.set(++this.#ticket, { done, bytes, work, epoch: 0, firstCounter: 0 });
    this.#bytes += bytes;
    this.#work += work;
    this.#count += done.length;
    return this.#ticket;
  }

  assign(ticket: number, block: Block): void {
    const batch = this.#proposed.get(ticket)!;
    this.#proposed.delete(ticket);
    batch.epoch = block.epoch;
    batch.firstCounter = block.firstCounter;
    this.#assigned.push(batch);
  }

  refuse(ticket: number, reason: RefusalReason): void {
    const batch = this.#proposed.get(ticket)!;
    this.#proposed.delete(ticket);
    this.#finish(batch, () => ({ kind: 'refused', reason }));
  }

  /** Whether this block, which is about to be applied, holds the oldest pending batch of writes. */
  awaits(block: Block): boolean {
    const batch = this.#assigned[0];
    return batch?.epoch === block.epoch && batch.firstCounter === block.firstCounter;
  }

  /** Whether a block up to `committed` has at least this much work, and has not been applied. */
  hasCommitted(workMin: number, committed: Zxid): boolean {
    return (
      this.#work >= workMin &&
      this.#assigned.some(
        ({ work, epoch, firstCounter }) =>
          work >= workMin && compareZxid({ epoch, counter: firstCounter }, committed) <= 0,
      )
    );
  }

  /** Passes the results of an applied block to the callbacks of its writes. */
  settle(block: Block, results: readonly R[]): void {
    const batch = this.#assigned[0];
    if (batch === undefined || !this.awaits(block)) return;
    // Drop each finished batch immediately, so that V8 does not promote it to the old generation.
    this.#assigned.shift();
    this.#finish(batch, (index) => ({ kind: 'applied', result: results[index]! }));
  }

  /**
   * Ends the writes after `committed` with the outcome `unknown`, because the next leader may
   * commit or truncate them. The earlier ones still get their results when they are applied.
   */
  abandon(committed: Zxid = ZXID_ZERO): void {
    const kept = this.#assigned.findLastIndex(
      ({ epoch, firstCounter }) => compareZxid({ epoch, counter: firstCounter }, committed) <= 0,
    );
    const batches = [...this.#assigned.splice(kept + 1), ...this.#proposed.values()];
    this.#proposed.clear();
    for (const batch of batches) this.#finish(batch, () => ({ kind: 'unknown' }));
  }

  #finish(batch: Batch<R>, outcome: (index: number) => ProposalOutcome<R>): void {
    this.#bytes -= batch.bytes;
    this.#work -= batch.work;
    this.#count -= batch.done.length;
    for (let i = 0; i < batch.done.length; i++) batch.done[i]!(outcome(i));
  }
}
