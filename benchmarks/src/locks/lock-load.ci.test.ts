import { afterEach, expect, test, vi } from 'vitest';
import { runLockLoad, type LockFigures } from './lock-load.ts';

afterEach(() => void vi.useRealTimers());

/** A turn of one second, in which every call of a caller waits equally long. */
async function turnWith(waitsMs: readonly number[]): Promise<LockFigures> {
  vi.useFakeTimers({ toFake: ['setTimeout', 'performance'] });
  const withLock = (_lock: number, work: () => void, caller: number): Promise<void> =>
    new Promise((resolve) => setTimeout(resolve, waitsMs[caller])).then(work);
  const figures = runLockLoad({ withLock }, { title: 'test', callers: waitsMs.length }, 1_000);
  await vi.runAllTimersAsync();
  return await figures;
}

test('a caller that sleeps beyond the turn sets the longest wait, but does not lower the rate', async () => {
  expect(await turnWith([10, 3_000])).toEqual({ perSecond: 100, longestWaitMs: 3_000 });
});

test('a batch that ends after the turn counts in full', async () => {
  expect(await turnWith([800, 800, 800, 800])).toEqual({ perSecond: 5, longestWaitMs: 800 });
});
