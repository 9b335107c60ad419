import type { Owner } from './per-owner-accounting.ts';

/** How this server has learned who owns an entry. */
export type ChargeSource = 'admitted' | 'attached' | 'peer';

interface Charge<T> {
  readonly value: T;
  owner: Owner;
  source: ChargeSource;
}

/** Entries of the replicated state and their owners. Only `sweep` notices an entry's end. */
export class ReplicatedCharges<T> {
  readonly entries = new Map<string, Charge<T>>();
  readonly #limit: 'sessions' | 'clientIds';
  readonly #exists: (value: T) => boolean;
  #cursor: ReturnType<Map<string, Charge<T>>['entries']>;
  /** The charges that a peer may not know. */
  #unsent = new Set<Charge<T>>();

  constructor(limit: 'sessions' | 'clientIds', exists: (value: T) => boolean) {
    this.#limit = limit;
    this.#exists = exists;
    this.#cursor = this.entries.entries();
  }

  /** An entry keeps its first owner, except that a caller replaces an address. */
  add(key: string, value: T, owner: Owner, source: ChargeSource): void {
    const known = this.entries.get(key);
    const charge = known ?? { value, owner, source };
    if (source === 'admitted') charge.source = source;
    if (known !== undefined && (known.owner.caller !== '' || owner.caller === '')) return;
    known?.owner.add(this.#limit, -1);
    charge.owner = owner;
    owner.add(this.#limit, 1);
    this.entries.set(key, charge);
    if (source !== 'peer') this.#unsent.add(charge);
  }

  /** Checks the next `count` entries in turn, and releases those that have ended. */
  sweep(count: number, haveAllEnded = false): void {
    for (let left = Math.min(count, this.entries.size); left > 0; left--) {
      const [key, charge] = this.#cursor.next().value ?? (this.#cursor = this.entries.entries()).next().value!;
      if (!haveAllEnded && this.#exists(charge.value)) continue;
      this.entries.delete(key);
      this.#unsent.delete(charge);
      charge.owner.add(this.#limit, -1);
    }
  }

  markAllUnsent(): void {
    this.#unsent = new Set(this.entries.values());
  }

  /** Returns up to `count` entries by their owners, and marks them as sent. */
  takeUnsent(count: number): Map<Owner, T[]> {
    const taken = new Map<Owner, T[]>();
    let left = count;
    for (const charge of this.#unsent) {
      if (left-- === 0) break;
      this.#unsent.delete(charge);
      const values = taken.get(charge.owner) ?? [];
      values.push(charge.value);
      taken.set(charge.owner, values);
    }
    return taken;
  }
}
