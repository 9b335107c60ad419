import type { Clock } from './ports.ts';

/** A promise reaction is cheaper than `queueMicrotask`, which creates an async resource. */
const RESOLVED = Promise.resolve();

/** A `Clock` that uses the system's clocks and the event loop. */
export const systemClock: Clock = {
  monotonicMs: () => performance.now(),
  wallMs: () => Date.now(),
  every(periodMs, callback) {
    const timer = setInterval(callback, periodMs);
    return () => clearInterval(timer);
  },
  nextTurn(callback) {
    setImmediate(callback);
  },
  soon(callback) {
    void RESOLVED.then(callback);
  },
};
