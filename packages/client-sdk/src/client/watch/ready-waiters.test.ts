import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { ReadyWaiters } from './ready-waiters.ts';

beforeEach(() => {
  vi.useFakeTimers();
});

afterEach(() => {
  vi.useRealTimers();
});

it('each waits for a time of its own, and those who come later are told at once', async () => {
  const standing = new ReadyWaiters();
  const late = new Error('nobody is there');
  const short = standing.wait(100, () => late);
  const long = standing.wait(1_000, () => late);
  vi.advanceTimersByTime(100);
  await expect(short).rejects.toBe(late);
  standing.reached(7n);
  standing.reached(8n);
  standing.end(() => new Error('over'));
  expect(await long).toBe(7n);
  expect(await standing.wait(1, () => late)).toBe(7n);
  expect(vi.getTimerCount()).toBe(0);
});

it('all are told when the watch ends before it stands', async () => {
  const standing = new ReadyWaiters();
  const before = standing.wait(1_000, () => undefined);
  standing.end(() => 'over');
  await expect(before).rejects.toBe('over');
  await expect(standing.wait(1_000, () => undefined)).rejects.toBe('over');
  expect(vi.getTimerCount()).toBe(0);
});
