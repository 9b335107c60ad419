import type { Block } from '../core/block.ts';
import type { Clock } from './ports.ts';

/** The load is light once this many blocks in a row had at most `LIGHT_WRITES_MAX` writes. */
const LIGHT_BLOCKS = 4;
export const LIGHT_WRITES_MAX = 2;

/**
 * Decides when the next turn runs. Normally it waits until the event loop has read all sockets, so
 * that their inputs share the turn. Under a light load nothing would join, and the wait only costs
 * time.
 *
 * One write at a time has a flat profile, so only running the path fewer times makes it faster. The
 * trade-off is that the first write of a burst gets a block of its own.
 */
export class TurnScheduler {
  readonly #clock: Pick<Clock, 'nextTurn' | 'soon'>;
  readonly #turn: () => void;
  #isDue = false;
  #lightBlocks = LIGHT_BLOCKS;

  constructor(clock: Pick<Clock, 'nextTurn' | 'soon'>, turn: () => void) {
    this.#clock = clock;
    this.#turn = turn;
  }

  /** Whether the latest blocks show a light load. */
  get isLight(): boolean {
    return this.#lightBlocks === LIGHT_BLOCKS;
  }

  /** @param isUrgent - Under a light load, run the turn right after the current event. */
  schedule(isUrgent: boolean): void {
    if (this.#isDue) return;
    this.#isDue = true;
    if (isUrgent && this.isLight && this.#clock.soon !== undefined) this.#clock.soon(this.#turn);
    else this.#clock.nextTurn(this.#turn);
  }

  /** Records that the scheduled turn has started, so that another can be scheduled. */
  onTurn(): void {
    this.#isDue = false;
  }

  /** Measures the load by the blocks that are appended to the log. */
  onBlocks(blocks: readonly Pick<Block, 'count'>[]): void {
    for (const { count } of blocks) {
      this.#lightBlocks = count <= LIGHT_WRITES_MAX ? Math.min(this.#lightBlocks + 1, LIGHT_BLOCKS) : 0;
    }
  }
}
