import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { LatestResult, type Computed } from './cached-computation.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('reuses a result, and returns it for a limited time while one later computation hangs', async () => {
  const pending: ((result: Computed<string>) => void)[] = [];
  const latest = new LatestResult<string>(() => new Promise((resolve) => pending.push(resolve)));
  const read = async (): Promise<string | undefined> => {
    const reading = latest.read(50, 1_000);
    await vi.advanceTimersByTimeAsync(50);
    return reading;
  };
  expect(await read()).toBeUndefined();

  const waiting = latest.read(60_000, 1_000);
  pending[0]!({ value: 'first', reuseMs: 100 });
  expect([await waiting, await read(), pending.length]).toEqual(['first', 'first', 1]);

  vi.advanceTimersByTime(100);
  expect([await read(), await read(), pending.length]).toEqual(['first', 'first', 2]);
  vi.advanceTimersByTime(1_000);
  expect([await read(), pending.length]).toEqual([undefined, 2]);
});
