import { expect, it, vi } from 'vitest';
import { ProgressReporter } from './reporter.ts';

it('a run prints its progress every 15 s until it ends, also while no file ends', () => {
  vi.useFakeTimers();
  using log = vi.spyOn(console, 'log').mockReturnValue();
  const reporter = new ProgressReporter();
  reporter.onTestRunStart(['a', 'b', 'c']);
  reporter.onTestModuleEnd({ state: () => 'passed' });
  vi.advanceTimersByTime(30_000);
  reporter.onTestModuleEnd({ state: () => 'failed' });
  vi.advanceTimersByTime(15_000);
  reporter.onTestRunEnd();
  vi.advanceTimersByTime(15_000);
  expect(log.mock.calls.flat()).toEqual([
    '15 s: 1 of 3 test files done',
    '30 s: 1 of 3 test files done',
    '45 s: 2 of 3 test files done, 1 failed',
  ]);
});
