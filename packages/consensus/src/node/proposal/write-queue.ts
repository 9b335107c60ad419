import { joinOperations } from '../block-payload-codec.ts';
import type { Done } from './pending-writes.ts';
import type { WorkBudget } from '../apply-work-budget.ts';

/** The writes that are proposed together as one block. */
export interface WriteBatch<R> {
  readonly dones: Done<R>[];
  readonly payload: Uint8Array;
  /** The total size of the writes, without their length prefixes. */
  readonly bytes: number;
  /** The estimated work of applying the writes. */
  readonly work: number;
}

/** The writes that are waiting to be proposed in a later turn, oldest first. */
export class WriteQueue<R> {
  #operations: Uint8Array[] = [];
  #dones: Done<R>[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get count(): number {
    return this.#operations.length;
  }

  push(operation: Uint8Array, done: Done<R>): void {
    this.#operations.push(operation);
    this.#dones.push(done);
    this.#bytes += operation.byteLength;
  }

  /**
   * Removes the oldest writes until they reach `totalBytes` or `totalWork`, in batches of at most
   * `maxBytes` and the work of one block. A larger write gets its own batch.
   */
  take(maxBytes: number, totalBytes: number, budget: WorkBudget, totalWork: number): WriteBatch<R>[] {
    const batches: WriteBatch<R>[] = [];
    const operations = this.#operations;
    let from = 0;
    let freeBytes = totalBytes;
    let freeWork = totalWork;
    // An estimate may walk a subtree, so that of the write that ends a batch is kept for the next.
    let nextWork: number | undefined;
    while (from < operations.length && freeBytes > 0 && freeWork > 0) {
      let bytes = operations[from]!.byteLength;
      let work = nextWork ?? budget.workOf(operations[from]!);
      nextWork = undefined;
      let to = from + 1;
      while (to < operations.length && bytes < freeBytes && bytes + operations[to]!.byteLength <= maxBytes) {
        if (work >= budget.blockMax) break;
        const more = budget.workOf(operations[to]!);
        if (work + more > budget.blockMax) {
          nextWork = more;
          break;
        }
        work += more;
        bytes += operations[to]!.byteLength;
        to++;
      }
      const payload = joinOperations(operations.slice(from, to), bytes);
      batches.push({ dones: this.#dones.slice(from, to), payload, bytes, work });
      from = to;
      freeBytes -= bytes;
      freeWork -= work;
      this.#bytes -= bytes;
    }
    if (from > 0) {
      this.#operations = operations.slice(from);
      this.#dones = this.#dones.slice(from);
    }
    return batches;
  }

  /** Rejects all queued writes because the node is stopping. They are certainly not applied. */
  refuseAll(): void {
    const dones = this.#dones;
    this.#operations = [];
    this.#dones = [];
    this.#bytes = 0;
    for (const done of dones) done({ kind: 'refused', reason: 'leaving' });
  }
}
