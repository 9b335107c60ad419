import { CommandReader, readUtf8, type Result } from '@zkl/wire';
import { endOfWrite, type CommittedBlock } from './committed-block.ts';
import type { ZnodeStateMachine } from './znode-state-machine.ts';

/**
 * A ZooKeeper client that pipelines a write, a read and another write expects the read to see the
 * first write, and nothing from the second on. Both writes may be in one block. An *ordering
 * barrier* before the second write makes this server apply the block in two parts, and run the read
 * in between. Results and state do not depend on where a block is split, so barriers are local.
 */
export class OrderingBarriers {
  readonly #state: Pick<ZnodeStateMachine, 'apply' | 'isAnswered'>;
  readonly #callbacks = new Map<string, () => void>();
  readonly #reader = new CommandReader();

  constructor(state: Pick<ZnodeStateMachine, 'apply' | 'isAnswered'>) {
    this.#state = state;
  }

  /**
   * Calls `callback` once, just before the ordered write with this id is applied and after the
   * client's previous write was. It is not called if the write arrives as part of a snapshot. It
   * must not throw, because the block is then only partly applied.
   *
   * @returns A function that removes the barrier.
   */
  add(clientId: string, requestId: number, callback: () => void): () => void {
    const key = keyOf(clientId, requestId);
    this.#callbacks.set(key, callback);
    return () => {
      if (this.#callbacks.get(key) === callback) this.#callbacks.delete(key);
    };
  }

  /** Like `ZnodeStateMachine.apply`, and runs the callbacks of the barriers in this block. */
  apply(block: CommittedBlock, resultsWanted: boolean): readonly Result[] {
    return this.#callbacks.size === 0
      ? this.#state.apply(block, resultsWanted)
      : this.#applyInParts(block, resultsWanted);
  }

  #applyInParts(block: CommittedBlock, resultsWanted: boolean): readonly Result[] {
    const { epoch, leader, timeMs, payload } = block;
    const reader = this.#reader;
    const results: Result[] = [];
    let appliedCount = 0;
    let appliedBytes = 0;
    const applyUpTo = (index: number, offset: number): void => {
      if (index === appliedCount) return;
      const part = {
        epoch,
        leader,
        timeMs,
        firstCounter: block.firstCounter + appliedCount,
        count: index - appliedCount,
        payload: payload.subarray(appliedBytes, offset),
      };
      for (const result of this.#state.apply(part, resultsWanted)) results.push(result);
      appliedCount = index;
      appliedBytes = offset;
    };
    for (let index = 0, at = 0, end: number; index < block.count && this.#callbacks.size > 0; index++, at = end) {
      end = endOfWrite(payload, at);
      if (end < 0) break;
      if (!reader.read(payload, at + 4, end) || !reader.ordered) continue;
      const clientId = readUtf8(payload, reader.clientStart, reader.clientEnd);
      const key = keyOf(clientId, reader.requestId);
      const callback = this.#callbacks.get(key);
      if (callback === undefined) continue;
      applyUpTo(index, at);
      // A write that has overtaken its predecessor fails with OUT_OF_ORDER, and is sent again.
      const requestId = reader.requestId - 1;
      if (requestId > reader.answeredThrough && !this.#state.isAnswered({ clientId, requestId })) continue;
      this.#callbacks.delete(key);
      callback();
    }
    applyUpTo(block.count, payload.length);
    return results;
  }
}

function keyOf(clientId: string, requestId: number): string {
  return `${requestId} ${clientId}`;
}
