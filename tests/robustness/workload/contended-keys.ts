import { UNKNOWN_WRITES_MAX } from '@zkl/simulator/history';
import type { Recorded } from './caller.ts';

/** The number of znodes that all clients create, update and delete concurrently. */
export const KEYS = 6;

interface Key {
  readonly path: string;
  inFlight: number;
  unknown: number;
}

/**
 * The znodes that clients contend for. The checker must try the writes of unknown outcome in every
 * order, so no znode gets more of them than it can decide. A write in flight counts, because its
 * outcome may become unknown. A znode that has reached the limit is replaced by a new one. It stays
 * in the lists and watches of its parent, which show a write that takes effect late.
 */
export class ContendedKeys {
  readonly parent: string;
  readonly #keys: Key[];
  #made = 0;

  constructor(parent: string) {
    this.parent = parent;
    this.#keys = Array.from({ length: KEYS }, () => this.#newKey());
  }

  /** The current path of a key, whose index is below {@link KEYS}. */
  path(index: number): string {
    return this.#keys[index]!.path;
  }

  /** Sends a write to a key's current path, unless the key has too many writes in flight. */
  async write(index: number, send: (path: string) => Promise<Recorded<unknown>>): Promise<void> {
    let key = this.#keys[index]!;
    if (key.inFlight + key.unknown >= UNKNOWN_WRITES_MAX) {
      if (key.unknown === 0) return;
      key = this.#keys[index] = this.#newKey();
    }
    key.inFlight += 1;
    const { end } = await send(key.path);
    key.inFlight -= 1;
    if (end === undefined) key.unknown += 1;
  }

  #newKey(): Key {
    return { path: `${this.parent}/k${this.#made++}`, inFlight: 0, unknown: 0 };
  }
}
