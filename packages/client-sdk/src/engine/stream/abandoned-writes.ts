import type { Exclusion } from '../shared/operation.js';

/**
 * The writes of one client and its sessions that were given up with an unknown outcome, and that
 * the cluster would still apply if they arrived: see `exclusions.ts`.
 */
export class AbandonedWrites {
  /** By client id, the highest number of such a write. */
  readonly #numbers = new Map<string, number>();

  get isEmpty(): boolean {
    return this.#numbers.size === 0;
  }

  add(clientId: string, requestId: number): void {
    this.#numbers.set(clientId, requestId);
  }

  /** The cluster refuses the writes of this client id up to `requestId`. */
  onExcluded(clientId: string, requestId: number): void {
    if (!this.isEmpty && requestId >= (this.#numbers.get(clientId) ?? Infinity)) this.#numbers.delete(clientId);
  }

  forget(clientId: string): void {
    this.#numbers.delete(clientId);
  }

  exclusionOf(clientId: string): Exclusion | undefined {
    const requestId = this.isEmpty ? undefined : this.#numbers.get(clientId);
    return requestId === undefined ? undefined : { kind: 'exclusion', clientId, requestId };
  }

  exclusions(): Exclusion[] {
    return [...this.#numbers.keys()].map((clientId) => this.exclusionOf(clientId)!);
  }
}
