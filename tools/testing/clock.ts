/**
 * Gives test files with the tag `@module-tag stepped-clock` a clock that ignores machine load.
 *
 * Tests with real sockets cannot simply stop the clock, and with the real clock a busy machine
 * makes their short timeouts expire. The stepped clock is a fake clock that advances by 1 ms per
 * event loop iteration, at most once per real millisecond. Time that the process spends computing
 * or waiting for a CPU does not count. It replaces the global timers, `Date` and `performance`, but
 * not `node:timers/promises`.
 */
import { afterAll, beforeAll, vi } from 'vitest';
import { fakeClock } from './fake-clock.ts';

// Tests name files by their paths from the root, wherever vitest was started.
process.chdir(`${import.meta.dirname}/../..`);
// Nx sets this, and the programs under test would inherit it.
delete process.env['FORCE_COLOR'];

// eslint-disable-next-line no-empty-pattern -- vitest requires a pattern as the first parameter.
beforeAll(({}, file) => {
  if (file.tags?.includes('stepped-clock') !== true) return;
  fakeClock({ shouldAdvanceTime: true, advanceTimeDelta: 1 });
});

// The next file may run in the same process.
afterAll(() => {
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
  vi.useRealTimers();
});
