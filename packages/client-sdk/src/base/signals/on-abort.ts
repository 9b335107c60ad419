/** The callbacks that wait for one signal, and the single event listener that calls them. */
interface Waiting {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

const waitingFor = new WeakMap<AbortSignal, Waiting>();

/**
 * Calls `callback` once when the signal is aborted, or immediately if it already is. All callbacks
 * of a signal share one event listener, because thousands of listeners are slow and trigger a
 * spurious leak warning.
 *
 * @returns A function that unsubscribes. The listener is removed with the last callback.
 */
export function onAbort(signal: AbortSignal, callback: () => void): () => void {
  if (signal.aborted) {
    callback();
    return () => undefined;
  }
  const waiting = waitingFor.get(signal) ?? listenTo(signal);
  let pending: (() => void) | undefined = callback;
  // Wrap the callback so that the same function can be registered twice.
  const own = (): void => pending?.();
  waiting.callbacks.add(own);
  return () => {
    // A long-lived set keeps its former entries reachable until the next full garbage collection.
    pending = undefined;
    if (!waiting.callbacks.delete(own) || waiting.callbacks.size > 0) return;
    signal.removeEventListener('abort', waiting.listener);
    if (waitingFor.get(signal) === waiting) waitingFor.delete(signal);
  };
}

function listenTo(signal: AbortSignal): Waiting {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    waitingFor.delete(signal);
    const all = [...callbacks];
    for (const callback of all) {
      // Skip a callback that an earlier callback has unsubscribed.
      if (callbacks.delete(callback)) callAlone(callback);
    }
  };
  const waiting = { callbacks, listener };
  waitingFor.set(signal, waiting);
  signal.addEventListener('abort', listener, { once: true });
  return waiting;
}

/**
 * Rethrows a callback's exception asynchronously, as event listeners do, so that the remaining
 * callbacks still run.
 */
function callAlone(callback: () => void): void {
  try {
    callback();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
