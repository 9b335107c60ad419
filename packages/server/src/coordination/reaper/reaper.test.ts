import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Reaper } from './reaper.ts';
import { ApplyTimes } from './apply-times.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Returns when the leader proposes to delete a TTL znode, while a write is applied every 10 ms. */
function proposalTimesMs(ttlMs: number, isApplied: boolean): number[] {
  const zxid = { epoch: 1, counter: 1 };
  const timeline = new ApplyTimes();
  const timesMs: number[] = [];
  let exists = false;
  const reaper = new Reaper({
    emptyContainers: () => [],
    reapsAtOnce: false,
    reap: () => undefined,
    hasTtl: () => exists,
    expiredTtl: () =>
      timeline.ageMs(zxid, performance.now()) < ttlMs ? [] : [{ path: '/lease', czxid: zxid, mzxid: zxid }],
    expire: (_node, done) => {
      timesMs.push(performance.now());
      exists = !isApplied;
      done(isApplied);
    },
  });
  reaper.begin();
  timeline.note({ epoch: 1, counter: 0 }, performance.now());
  exists = true;
  for (let counter = 1; counter <= 300; counter++) {
    timeline.note({ epoch: 1, counter }, performance.now());
    reaper.onApplied();
    vi.advanceTimersByTime(10);
  }
  reaper.end();
  expect(vi.getTimerCount()).toBe(0);
  return timesMs;
}

it.each([1, 190, 1_000, 1_435])('deletes a znode at most 75 ms after its TTL of %i ms', (ttlMs) => {
  const timesMs = proposalTimesMs(ttlMs, true);
  expect(timesMs).toHaveLength(1);
  expect(timesMs[0]).toBeGreaterThanOrEqual(ttlMs);
  expect(timesMs[0]).toBeLessThanOrEqual(ttlMs + 75);
});

it('repeats a rejected deletion only once a second', () => {
  expect(proposalTimesMs(1, false)).toEqual([50, 1_050, 2_050]);
});

it.each([
  [1_000, true, 2],
  [999, true, 1],
  [1_000, false, 1],
])('after a batch of %i containers (applied: %s), has proposed %i within the second', (length, isApplied, batches) => {
  const nodes = Array.from({ length }, () => ({ path: '/c', czxid: { epoch: 1, counter: 1 } }));
  const pending: ((isApplied: boolean) => void)[] = [];
  const reaper = new Reaper({
    emptyContainers: () => nodes,
    reapsAtOnce: false,
    reap: (_nodes, done) => void pending.push(done),
    hasTtl: () => false,
    expiredTtl: () => [],
    expire: vi.fn(),
  });
  reaper.begin();
  vi.advanceTimersByTime(1_000);
  pending[0]!(isApplied);
  vi.advanceTimersByTime(999);
  expect(pending).toHaveLength(batches);
});
