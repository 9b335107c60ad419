import type { Block } from '../core/block.ts';
import { splitOperations } from './block-payload-codec.ts';

/**
 * Estimates how long the state machine needs for a write. Its size does not show that: a write of
 * 20 bytes can delete a large subtree. An estimate only decides timing, and never a result.
 *
 * @internal
 */
export interface WorkEstimate {
  /** The work that one block may have. It should take a few milliseconds. */
  readonly blockMax: number;
  /** The work of a write on the current state, or `max` if it is at least that. */
  of(operation: Uint8Array, max: number): number;
}

/** A write with the work of this many blocks is a long write, which all servers apply together. */
const LONG_WRITE_BLOCKS = 4;
/**
 * A leader proposes the work of this many blocks ahead of its own state. Session heartbeats and
 * linearizable reads wait for all committed blocks, so further writes stay in its queue.
 */
const PENDING_BLOCKS = 32;

const NO_ESTIMATE: WorkEstimate = { blockMax: Infinity, of: () => 0 };

/** The limits on work that follow from an estimate. Without one, only bytes are limited. */
export class WorkBudget {
  readonly blockMax: number;
  readonly longWriteMin: number;
  readonly pendingMax: number;
  readonly #estimate: WorkEstimate;

  constructor(estimate: WorkEstimate = NO_ESTIMATE) {
    this.#estimate = estimate;
    this.blockMax = estimate.blockMax;
    this.longWriteMin = LONG_WRITE_BLOCKS * estimate.blockMax;
    this.pendingMax = PENDING_BLOCKS * estimate.blockMax;
  }

  workOf(operation: Uint8Array): number {
    return this.#estimate.of(operation, this.pendingMax);
  }

  /** Whether the block that is applied next is a long write. A leader gives each its own block. */
  isLongWrite({ count, payload }: Pick<Block, 'count' | 'payload'>): boolean {
    if (count !== 1 || this.#estimate === NO_ESTIMATE) return false;
    const workMin = this.longWriteMin;
    return splitOperations(payload).some((operation) => this.#estimate.of(operation, workMin) >= workMin);
  }
}

export const NO_BUDGET: WorkBudget = new WorkBudget();
