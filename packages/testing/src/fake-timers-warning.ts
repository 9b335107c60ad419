// These imports stay real when a test framework replaces the global timers.
import { clearInterval, setInterval } from 'node:timers';

/** How long `setImmediate` may stall before the warning, in milliseconds. */
const STALL_MS = 1_000;

/**
 * Emits a process warning if fake timers hold back `setImmediate`. Servers and clients cannot work
 * without it, and their deadlines are faked too, so calls would otherwise hang without a message.
 *
 * @returns A function that stops watching.
 */
export function warnOfFakeTimers(): () => void {
  let isPending = false;
  const timer = setInterval(() => {
    // A real immediate always runs before the next tick, however busy the machine is.
    if (isPending) {
      clearInterval(timer);
      process.emitWarning(
        'The test cluster is stalled, because fake timers have replaced setImmediate. Leave it real: see "Fake timers" in docs/testing-your-app.md',
        { code: 'ZKL_FAKE_TIMERS' },
      );
      return;
    }
    isPending = true;
    setImmediate(() => (isPending = false));
  }, STALL_MS).unref();
  return () => clearInterval(timer);
}
