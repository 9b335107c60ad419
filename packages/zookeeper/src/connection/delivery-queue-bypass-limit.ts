import type { Runtime } from '../runtime.ts';

/**
 * Limits the connections that send ahead of the server's delivery queue in one turn of the event
 * loop. The queue has such a budget for session streams, which ZooKeeper clients must not use up.
 */
export class OvertakeLimit {
  readonly #runtime: Pick<Runtime, 'nextTurn'>;
  readonly #countMax: number;
  #count = 0;

  constructor(runtime: Pick<Runtime, 'nextTurn'>, countMax: number) {
    this.#runtime = runtime;
    this.#countMax = countMax;
  }

  tryTake(): boolean {
    if (this.#count >= this.#countMax) return false;
    if (this.#count++ === 0) this.#runtime.nextTurn(() => (this.#count = 0));
    return true;
  }
}
