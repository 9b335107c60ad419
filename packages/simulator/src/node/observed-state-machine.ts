import { joinOperations, splitOperations, type Block, type StateMachine, type Zxid } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand, encodeCommand, type Result } from '@zkl/state-machine';

export interface StateMachineEvents {
  onApplied(block: Block, results: readonly Result[], digest: string): void;
  onRestored(zxid: Zxid, digest: string): void;
}

/** Wraps the state machine, and reports each applied block with its results. */
export class WatchedStateMachine implements StateMachine<Result> {
  readonly state: ZnodeStateMachine;
  readonly #events: StateMachineEvents;
  readonly #plantedBugs: ReadonlySet<string>;
  #restores = 0;
  #backlogBytes = 0;

  constructor(state: ZnodeStateMachine, events: StateMachineEvents, plantedBugs: ReadonlySet<string>) {
    this.state = state;
    this.#events = events;
    this.#plantedBugs = plantedBugs;
  }

  /** Always computes the results, so that they can be compared with those of the other servers. */
  apply(block: Block): readonly Result[] {
    const results = this.state.apply(this.#forgetful(block));
    this.#backlogBytes += block.payload.length;
    this.#events.onApplied(block, results, this.state.digest);
    return results;
  }

  /**
   * Simulated values are too small for a real backlog. So every applied byte counts as one, and
   * makes later blocks wait if the seed has drawn a small `windowBytes`.
   */
  snapshot(): IterableIterator<Uint8Array> {
    const chunks = this.state.snapshot();
    const next = chunks.next.bind(chunks);
    this.#backlogBytes = 0;
    chunks.next = () => {
      const result = next();
      this.#backlogBytes = result.done === true ? -Infinity : Math.max(0, this.#backlogBytes - result.value.length);
      return result;
    };
    return Object.defineProperty(chunks, 'extraBytes', { get: () => this.#backlogBytes });
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.state.restore(chunks);
    this.#restores++;
    this.#events.onRestored(this.state.appliedZxid, this.state.digest);
  }

  /**
   * Planted bug: snapshots omit the exactly-once table, so all clients seem new after a restore.
   */
  #forgetful(block: Block): Block {
    if (this.#restores === 0 || !this.#plantedBugs.has('snapshot-without-exactly-once')) return block;
    const operations = splitOperations(block.payload).map((operation) => {
      const decoded = decodeCommand(operation);
      if (decoded?.writeId === undefined) return operation;
      const clientId = `${decoded.writeId.clientId}~${this.#restores}`;
      return encodeCommand(decoded.command, { writeId: { ...decoded.writeId, clientId, answeredThrough: 0 } });
    });
    const bytes = operations.reduce((sum, operation) => sum + operation.byteLength, 0);
    return { ...block, payload: joinOperations(operations, bytes) };
  }
}
