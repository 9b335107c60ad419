import type { Block, StateMachine } from '@zkl/consensus';
import type { Result } from '@zkl/state-machine';
import { plantInBlock } from './planted-state.ts';

export interface StateEvents {
  onApplied(block: Block): void;
  znodeCount(): number;
  /** Called within `apply`, with the number of znodes by which the block has shrunk the tree. */
  onDeleted(count: number): void;
  /** How long the load of a snapshot that begins now takes, beyond the reads from the disk. */
  loadMs(): number;
  onRestored(): void;
  /** Whether this server must apply the current block wrongly, so that its state diverges. */
  isDiverging(): boolean;
}

/** Wraps a server's state machine, and reports each applied block and restored snapshot. */
export class ObservedState implements StateMachine<Result> {
  readonly #machine: StateMachine<Result>;
  readonly #events: StateEvents;
  readonly #plantedBugs: ReadonlySet<string>;

  constructor(machine: StateMachine<Result>, events: StateEvents, plantedBugs: ReadonlySet<string>) {
    this.#plantedBugs = plantedBugs;
    this.#machine = machine;
    this.#events = events;
  }

  apply(block: Block, resultsWanted: boolean): readonly Result[] {
    const planted = plantInBlock(this.#plantedBugs, block);
    // Make the state diverge by changing the block's time, which changes the state's hash but which
    // no client reads.
    const own = this.#events.isDiverging() ? { ...planted, timeMs: planted.timeMs + 1 } : planted;
    const countBefore = this.#events.znodeCount();
    const results = this.#machine.apply(own, resultsWanted);
    this.#events.onApplied(block);
    this.#events.onDeleted(countBefore - this.#events.znodeCount());
    return results;
  }

  snapshot(): IterableIterator<Uint8Array> {
    return this.#machine.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    await this.#machine.restore(delayed(chunks, this.#events.loadMs()));
    this.#events.onRestored();
  }
}

async function* delayed(chunks: AsyncIterable<Uint8Array>, delayMs: number): AsyncIterable<Uint8Array> {
  yield* chunks;
  if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
}
