import { joinOperations } from './payload.js';
import type { Done } from './pending-writes.js';

/** The writes that are proposed together as one block. */
export interface WriteBatch<R> {
  readonly dones: Done<R>[];
  readonly payload: Uint8Array;
  /** The total size of the writes, without their length prefixes. */
  readonly bytes: number;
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
   * Removes the oldest writes until they reach `totalBytes`, in batches of at most `maxBytes`. A
   * larger write gets its own batch.
   */
  take(maxBytes: number, totalBytes: number): WriteBatch<R>[] {
    const batches: WriteBatch<R>[] = [];
    const operations = this.#operations;
    let from = 0;
    for (let freeBytes = totalBytes; from < operations.length && freeBytes > 0;) {
      let bytes = operations[from]!.byteLength;
      let to = from + 1;
      while (to < operations.length && bytes < freeBytes && bytes + operations[to]!.byteLength <= maxBytes) {
        bytes += operations[to]!.byteLength;
        to++;
      }
      const payload = joinOperations(operations.slice(from, to), bytes);
      batches.push({ dones: this.#dones.slice(from, to), payload, bytes });
      from = to;
      freeBytes -= bytes;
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
