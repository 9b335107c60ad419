import type { Exclusion } from '../../shared/pipeline-operation.ts';

interface Entry {
  /** The highest number of such a write. */
  readonly requestId: number;
  /** One of them is the application's. A late release or close of a session only helps. */
  readonly delaysHandovers: boolean;
}

/**
 * The writes of one client and its sessions that were given up with an unknown outcome, and that
 * the cluster would still apply if they arrived: see `exclusions.ts`.
 */
export class AbandonedWrites {
  readonly #byClientId = new Map<string, Entry>();
  /** Set while a pipeline awaits the replies to many exclusions: whom to call afterwards. */
  waitingForTurn: Set<() => void> | undefined;

  /** @param ownId - Does not count: a pipeline excludes its own writes without a wait. */
  delayHandovers(ownId?: string): boolean {
    for (const [clientId, entry] of this.#byClientId) if (entry.delaysHandovers && clientId !== ownId) return true;
    return false;
  }

  add(clientId: string, { requestId, delaysHandovers }: Entry): void {
    const earlier = this.#byClientId.get(clientId);
    this.#byClientId.set(clientId, {
      requestId,
      delaysHandovers: delaysHandovers || earlier?.delaysHandovers === true,
    });
  }

  /** The cluster refuses the writes of this client id up to `requestId`. */
  onExcluded(clientId: string, requestId: number): void {
    if (requestId >= (this.exclusionOf(clientId)?.requestId ?? Infinity)) this.forget(clientId);
  }

  forget(clientId: string): void {
    this.#byClientId.delete(clientId);
  }

  exclusionOf(clientId: string): Exclusion | undefined {
    // Every write asks, and the map is nearly always empty.
    const entry = this.#byClientId.size === 0 ? undefined : this.#byClientId.get(clientId);
    return entry && { kind: 'exclusion', clientId, requestId: entry.requestId };
  }

  /** The exclusions that a handover must follow. */
  forHandover(): Exclusion[] {
    return [...this.#byClientId].flatMap(([clientId, { delaysHandovers }]) =>
      delaysHandovers ? this.exclusionOf(clientId)! : [],
    );
  }
}
