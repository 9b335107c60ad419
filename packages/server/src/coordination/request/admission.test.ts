import { expect, it, onTestFinished, vi } from 'vitest';
import { testOwners } from '../../testing/test-owners.ts';
import { Admission } from './admission.ts';

/** An admission for four requests and 100 bytes, with a stalled request of each of these sizes. */
function withStalled(...sizes: number[]) {
  const { table, ownerAt } = testOwners({ requests: 4, requestBytes: 100 });
  const admission = new Admission(table);
  const tryEnter = (bytes: number, name: string): boolean => admission.enter(bytes, ownerAt(name)) === undefined;
  const evicted: number[] = [];
  const owners = sizes.map((bytes, at) => {
    const owner = {};
    const evict = (): void => {
      evicted.push(at);
      admission.leave(bytes, ownerAt('reader'));
    };
    tryEnter(bytes, 'reader');
    admission.setStalled(owner, { owner: ownerAt('reader'), requests: 1, bytes, evict });
    return owner;
  });
  return { admission, tryEnter, evicted, owners };
}

it('evicts the oldest stalled requests only at the limit, and lets them keep half of it', () => {
  const { tryEnter, evicted } = withStalled(1, 1, 1);
  expect([tryEnter(1, 'app'), [...evicted]]).toEqual([true, []]);
  expect([tryEnter(1, 'app'), tryEnter(1, 'app'), evicted]).toEqual([true, false, [0]]);
});

it('evicts for bytes too, but only for another caller', () => {
  const { admission, tryEnter, evicted } = withStalled(30, 30, 30);
  expect([tryEnter(50, 'reader'), [...evicted]]).toEqual([false, []]);
  expect([tryEnter(50, 'app'), evicted, admission.bytes]).toEqual([true, [0, 1], 80]);
});

it('does not evict requests that have continued', () => {
  const { admission, tryEnter, evicted, owners } = withStalled(1, 1, 1, 1);
  for (const owner of owners) admission.setStalled(owner, undefined);
  // The first request gets the reserve.
  expect([tryEnter(1, 'app'), tryEnter(1, 'app'), evicted]).toEqual([true, false, []]);
});

it.each([
  [true, 12],
  [false, 50],
])('a shutdown waits for a request (it ends: %s) for %i ms', async (ends, ms) => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const { table, ownerAt } = testOwners({});
  const admission = new Admission(table);
  admission.enter(1, ownerAt('a'), true);
  if (ends) setTimeout(() => admission.leave(1, ownerAt('a')), 11);
  const emptyAtMs = admission.whenEmpty(50).then(() => performance.now());
  await vi.advanceTimersByTimeAsync(100);
  expect(await emptyAtMs).toBe(ms);
});
