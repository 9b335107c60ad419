import type { ColumnStore } from './store/column-store.ts';
import { ExactlyOnce } from './exactly-once/exactly-once.ts';
import { type DigestLanes, WordHasher } from './store/hash.ts';
import type { StateLimits } from './limits.ts';
import { highWord, lowWord } from './store/node-fields.ts';
import { Register } from './writes/guess-register.ts';
import { Rules } from './writes/cluster-rules.ts';

/** Distinguishes the hash of the counters from the hashes of other parts of the state. */
const COUNTERS_TAG = 101;

/** All replicated state: what a snapshot contains, and what a restore replaces. */
export class State {
  readonly rules: Rules;
  readonly store: ColumnStore;
  readonly register: Register;
  readonly exactlyOnce: ExactlyOnce;
  epoch = 0;
  counter = 0;
  /** The time that writes get, in milliseconds since the Unix epoch. */
  timeMs = 0;
  readonly #counters = new Int32Array(10);
  readonly #hasher = new WordHasher();

  constructor(limits: StateLimits, seed: number, store: ColumnStore) {
    this.rules = new Rules(limits);
    this.store = store;
    this.register = new Register(store, seed);
    this.exactlyOnce = new ExactlyOnce(this.rules.limits, seed, () => this.rules.current.level);
  }

  /**
   * Returns the digest, a hash of the whole state by which replicas are compared: the sum of the
   * tables' incrementally kept hashes and a hash of the counters.
   */
  digest(): DigestLanes {
    const { store, register, exactlyOnce, rules } = this;
    const { clients, replies } = exactlyOnce;
    const { extras, quotas, acls, table } = store;
    const { sessions } = extras;
    this.#count(0, this.timeMs);
    this.#count(1, register.guesses);
    this.#count(2, register.hits);
    this.#count(3, exactlyOnce.blockMs);
    this.#count(4, exactlyOnce.steadyMs);
    const hasher = this.#hasher;
    hasher.hash(this.#counters, 0, this.#counters.length, COUNTERS_TAG, 0, 0);
    const a = hasher.a + rules.digest.a + table.digestA + clients.digestA + replies.digestA;
    const b = hasher.b + rules.digest.b + table.digestB + clients.digestB + replies.digestB;
    return {
      a: (a + extras.table.digestA + sessions.digestA + quotas.digestA + acls.digestA) | 0,
      b: (b + extras.table.digestB + sessions.digestB + quotas.digestB + acls.digestB) | 0,
    };
  }

  #count(index: number, value: number): void {
    this.#counters[2 * index] = lowWord(value);
    this.#counters[2 * index + 1] = highWord(value);
  }
}
