const READ: unique symbol = Symbol('zkl.readAborted');

/**
 * All signals share one getter. V8 stores accessors in the old generation, so a getter of its own
 * would keep all objects of a released lock alive until the next full garbage collection.
 */
function readAborted(this: { [READ](): boolean }): boolean {
  return this[READ]();
}

/**
 * Makes `aborted` and `throwIfAborted()` of a signal call `check` first, which may abort it. After
 * a pause of the process, the application's timers can fire before the one that aborts the signal.
 *
 * @returns The same signal.
 */
export function checkOnRead(signal: AbortSignal, check: () => unknown): AbortSignal {
  const throwIfAborted = (): void => {
    if (signal.aborted) throw signal.reason;
  };
  return Object.defineProperties(signal, {
    [READ]: { configurable: true, value: () => (check(), Reflect.get(AbortSignal.prototype, 'aborted', signal)) },
    aborted: { configurable: true, get: readAborted },
    throwIfAborted: { configurable: true, writable: true, value: throwIfAborted },
  });
}
