import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLogger } from '../base/logging/logger.ts';
import { monitorHost } from './event-loop-monitor.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.restoreAllMocks();
  vi.useRealTimers();
});

function monitor(jobMs: number): { readonly lines: string[]; readonly stop: () => void } {
  const lines: string[] = [];
  const stop = monitorHost(
    { ...silentLogger, warn: ({ event }, message) => void lines.push(`${event}: ${message}`) },
    (done) => void setTimeout(done, jobMs),
  );
  return { lines, stop };
}

it('warns of a full thread pool once a minute, until it is stopped', () => {
  const { lines, stop } = monitor(3_000);
  vi.advanceTimersByTime(90_000);
  stop();
  vi.advanceTimersByTime(90_000);
  expect(lines).toHaveLength(2);
  expect(lines[0]).toMatch(/^thread_pool_full: .*childProcess: true/);
});

it('warns of a blocked event loop, and does not blame the thread pool for it', () => {
  const { lines } = monitor(250);
  vi.advanceTimersByTime(10_000);
  expect(lines).toEqual([]);
  vi.spyOn(performance, 'now').mockReturnValue(performance.now() + 700);
  vi.advanceTimersByTime(1_000);
  expect(lines).toEqual([expect.stringMatching(/^event_loop_blocked: .*childProcess: true/)]);
});
