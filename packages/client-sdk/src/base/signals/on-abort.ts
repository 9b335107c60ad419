/**
 * A node of a signal's circular list. The head's callback is the event listener that calls all
 * others. A set would be larger, and would keep its former entries until a full garbage collection.
 */
class Subscription {
  readonly signal: AbortSignal;
  /** Undefined once the node has left its list. */
  callback: (() => void) | undefined;
  previous: Subscription = this;
  next: Subscription = this;

  constructor(signal: AbortSignal, callback: () => void) {
    this.signal = signal;
    this.callback = callback;
  }

  /** Removes the node, and with the last one also the event listener. */
  leave(): void {
    const { signal, previous, next } = this;
    if (this.callback === undefined) return;
    previous.next = next;
    next.previous = previous;
    this.callback = undefined;
    this.previous = this.next = this;
    // Both neighbours are the head, unless there are other nodes or the listener has already run.
    if (previous !== next || heads.get(signal) !== next) return;
    signal.removeEventListener('abort', next.callback!);
    heads.delete(signal);
  }
}

const heads = new WeakMap<AbortSignal, Subscription>();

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
  const head = heads.get(signal) ?? listenTo(signal);
  const own = new Subscription(signal, callback);
  own.previous = head.previous;
  own.next = head;
  own.previous.next = head.previous = own;
  return own.leave.bind(own);
}

function listenTo(signal: AbortSignal): Subscription {
  const listener = (): void => {
    heads.delete(signal);
    // A callback may unsubscribe a later one.
    while (head.next !== head) {
      const { callback } = head.next;
      head.next.leave();
      callAlone(callback!);
    }
  };
  const head: Subscription = new Subscription(signal, listener);
  heads.set(signal, head);
  signal.addEventListener('abort', listener, { once: true });
  return head;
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
