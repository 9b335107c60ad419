/**
 * Makes `aborted` and `throwIfAborted()` of a signal call `check` first, which may abort it. After
 * a pause of the process, the application's timers can fire before the one that aborts the signal.
 *
 * @returns The same signal.
 */
export function checkOnRead(signal: AbortSignal, check: () => unknown): AbortSignal {
  const isAborted = (): boolean => Reflect.get(AbortSignal.prototype, 'aborted', signal);
  const throwIfAborted = (): void => {
    if (signal.aborted) throw signal.reason;
  };
  return Object.defineProperties(signal, {
    aborted: { configurable: true, get: () => (check(), isAborted()) },
    throwIfAborted: { configurable: true, writable: true, value: throwIfAborted },
  });
}
