import type { Block, StateMachine } from '@zkl/consensus';
import { OrderingBarriers, type Result, type ZnodeStateMachine } from '@zkl/state-machine';
import { DigestRing } from './digest-ring.ts';

/** A state up to this size stays readable while its replacement is loaded. */
const KEPT_STATE_BYTES_MAX = 8 << 20;

/** A component that follows the state machine. An exception in any method stops the server. */
export interface StateObserver {
  /** True while `onApplied` needs the results of all writes. Building them costs time. */
  readonly resultsWanted?: boolean;
  /** Called after each block. `results` is empty unless the node or an observer wants them. */
  onApplied?(results: readonly Result[]): void;
  /** Called before the state is replaced by a snapshot. */
  beforeRestore?(): void;
  /** Called after `beforeRestore` if no znode can be read until `afterRestore`. */
  beforeDiscard?(): void;
  afterRestore?(): void;
}

/**
 * The state machine as the consensus node drives it. It records a digest of the state after each
 * block, so that replicas can be compared, and notifies the components that depend on the state.
 */
export class DigestedState implements StateMachine<Result> {
  readonly ring = new DigestRing();
  readonly barriers: OrderingBarriers;
  readonly #state: ZnodeStateMachine;
  readonly #observers: StateObserver[] = [];
  readonly #keptBytesMax: number;
  #isLoading = false;

  constructor(state: ZnodeStateMachine, keptBytesMax: number = KEPT_STATE_BYTES_MAX) {
    this.#keptBytesMax = keptBytesMax;
    this.#state = state;
    this.barriers = new OrderingBarriers(state);
  }

  /**
   * Whether the znodes have been discarded for the load of a snapshot, so that reading one throws.
   * The server is not caught up meanwhile. After a failed load this stays true.
   */
  readonly isLoading = (): boolean => this.#isLoading;

  /** Observers are called in the order in which they were added, so lower layers come first. */
  observe(observer: StateObserver): void {
    this.#observers.push(observer);
  }

  apply(block: Block, resultsWanted: boolean): readonly Result[] {
    this.#state.passedMs = performance.now();
    const isWanted = resultsWanted || this.#observers.some((observer) => observer.resultsWanted === true);
    const results = this.barriers.apply(block, isWanted);
    this.ring.onApplied(block, () => this.#state.digestLanes);
    for (const observer of this.#observers) observer.onApplied?.(results);
    return results;
  }

  snapshot(): IterableIterator<Uint8Array> {
    return this.#state.snapshot();
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.ring.clear();
    for (const observer of this.#observers) observer.beforeRestore?.();
    if (this.#state.dataBytes > this.#keptBytesMax) {
      this.#isLoading = true;
      for (const observer of this.#observers) observer.beforeDiscard?.();
      this.#state.discardZnodes();
    }
    await this.#state.restore(chunks);
    this.#isLoading = false;
    this.ring.onRestored(this.#state.appliedZxid, this.#state.digestLanes);
    for (const observer of this.#observers) observer.afterRestore?.();
  }
}
