import { onAbort } from '@zkl/client-sdk/internal/signals';

/** A waiter's entry in the local queue of a resource. */
export interface LocalEntry {
  readonly path: string;
  /** Resolves when no entry is ahead of this one, or when the signal is aborted. */
  untilFirst(signal: AbortSignal): Promise<void>;
  leave(): void;
}

/**
 * Orders one client's waiters for each resource, so that only the first watches and contends for
 * it. Otherwise each release would cost a replicated write for every waiter. Mutual exclusion does
 * not depend on these queues.
 */
export class LocalQueues {
  readonly #queues = new Map<string, Set<{ wake?: () => void }>>();

  join(path: string): LocalEntry {
    const waiter: { wake?: () => void } = {};
    const queue = this.#queues.getOrInsertComputed(path, () => new Set()).add(waiter);
    const first = (): typeof waiter | undefined => queue.values().next().value;
    return {
      path,
      untilFirst: async (signal) => {
        if (first() === waiter || signal.aborted) return;
        const woken = new Promise<void>((resolve) => (waiter.wake = resolve));
        await woken.finally(onAbort(signal, () => waiter.wake?.()));
      },
      leave: () => {
        queue.delete(waiter);
        if (queue.size === 0) this.#queues.delete(path);
        else first()?.wake?.();
      },
    };
  }
}
