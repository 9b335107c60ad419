import type { SrvRecord } from 'node:dns';

/** How long a server that was tried is passed over in favour of others, in milliseconds. */
const ROUND_MS = 30_000;

/** The address of one of the servers behind a name. */
type Target = Pick<SrvRecord, 'name' | 'port' | 'priority' | 'weight'>;

/**
 * Rotates among the servers behind one DNS name. Each connection goes to a different server than
 * the previous one, because the cause of that connection's failure may persist. As RFC 2782
 * requires, the lowest priority comes first, and within a priority the choice is random by weight.
 */
export class SrvSelector {
  readonly #tried = new Map<string, number>();

  /** The next server to try; undefined if `targets` is empty. */
  next<T extends Target>(targets: readonly T[], nowMs: number): T | undefined {
    for (const [key, atMs] of this.#tried) if (nowMs - atMs >= ROUND_MS) this.#tried.delete(key);
    let left = targets.filter((target) => !this.#tried.has(keyOf(target)));
    if (left.length === 0) {
      // All servers have been tried, so start over.
      this.#tried.clear();
      left = [...targets];
    }
    const lowest = Math.min(...left.map(({ priority }) => priority));
    const chosen = this.#draw(left.filter(({ priority }) => priority === lowest));
    if (chosen !== undefined) this.#tried.set(keyOf(chosen), nowMs);
    return chosen;
  }

  #draw<T extends Target>(targets: readonly T[]): T | undefined {
    // Give a server with weight 0 a small chance too.
    const weights = targets.map(({ weight }) => weight + 0.1);
    let at = Math.random() * weights.reduce((sum, weight) => sum + weight, 0);
    return targets.find((_, index) => (at -= weights[index] ?? 0) < 0) ?? targets.at(-1);
  }
}

function keyOf({ name, port }: Target): string {
  return `${name}:${port}`;
}
