import { onAbort } from '../../base/signals/on-abort.ts';
import type { Drain } from '../../engine/work/shutdown-drain.ts';

/**
 * Acquires something that would outlive the client, such as a lease. If the signal is aborted
 * first, this rejects at once, and the client stays open until the result has been undone.
 */
export function acquireOrUndo<T>(
  drain: Drain,
  signal: AbortSignal,
  request: () => Promise<T>,
  undo: (result: T) => unknown,
): Promise<T> {
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const result = request();
    const leave = onAbort(signal, () => reject(signal.reason as Error));
    drain.stayOpenFor(result.then((value) => (signal.aborted ? undo(value) : resolve(value)), reject).finally(leave));
  });
}
