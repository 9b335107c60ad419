import type { Zxid } from '@zkl/consensus';

/** An entry of a lock's queue. It does not repeat the lock's path, which can be long. */
export interface QueuedEntry {
  readonly name: string;
  readonly number: number;
  readonly czxid: Zxid;
  readonly session: Zxid;
  /** The hash of the session's secret, by which a repeated `Acquire` finds its entry. */
  readonly secretKey: string;
}

/** An estimate of the memory of an entry or an empty queue with this name. */
export function bytesOf(name: string): number {
  return 600 + 2 * name.length;
}

/** The entries of one lock: in queue order, by name and by secret. */
export class EntryQueue {
  readonly #sorted: QueuedEntry[] = [];
  readonly #byName = new Map<string, QueuedEntry>();
  readonly #bySecret = new Map<string, Set<QueuedEntry>>();
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get size(): number {
    return this.#sorted.length;
  }

  get first(): QueuedEntry | undefined {
    return this.#sorted[0];
  }

  named(name: string): QueuedEntry | undefined {
    return this.#byName.get(name);
  }

  withSecret(secretKey: string): QueuedEntry[] {
    return [...(this.#bySecret.get(secretKey) ?? [])].sort((a, b) => a.number - b.number);
  }

  /** Does nothing if there is an entry of this name. */
  add(entry: QueuedEntry): void {
    const { name, secretKey } = entry;
    if (this.#byName.has(name)) return;
    this.#sorted.splice(this.#indexOf(entry), 0, entry);
    this.#byName.set(name, entry);
    this.#bySecret.set(secretKey, (this.#bySecret.get(secretKey) ?? new Set<QueuedEntry>()).add(entry));
    this.#bytes += bytesOf(name);
  }

  /** Removes an entry that `named` has returned. */
  delete(entry: QueuedEntry): void {
    this.#sorted.splice(this.#indexOf(entry), 1);
    this.#bytes -= bytesOf(entry.name);
    this.#byName.delete(entry.name);
    const sameSecret = this.#bySecret.get(entry.secretKey)!;
    sameSecret.delete(entry);
    if (sameSecret.size === 0) this.#bySecret.delete(entry.secretKey);
  }

  /** Numbers can be equal: Curator gives a writer's read lock the number of its write lock. */
  #indexOf({ number, name }: QueuedEntry): number {
    let low = 0;
    for (let high = this.#sorted.length; low < high;) {
      const middle = (low + high) >>> 1;
      const other = this.#sorted[middle]!;
      if (other.number < number || (other.number === number && other.name < name)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
