import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { makeError } from '../../../base/api/zkl-error.ts';
import { MemoryQueue } from '../../../testing/memory-lock-queue.ts';
import { DeletionWatch } from './deletion-watch.ts';

const BUSY = makeError({ code: 'TOO_MANY_WATCHES', message: 'Busy', outcome: 'rejected', retryable: true });
const DENIED = makeError({ code: 'NO_AUTH', message: 'Denied', outcome: 'rejected' });

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function start() {
  const queue = new MemoryQueue();
  const path = queue.add();
  const removal = new DeletionWatch(queue.session, { path, czxid: 1n }, 1n);
  const onLoss = vi.fn();
  removal.subscribe(onLoss);
  return { queue, path, removal, onLoss };
}

it('a deletion is reported at once, also to a callback that comes later', () => {
  const { queue, path, removal, onLoss } = start();
  queue.delete(path);
  removal.subscribe(onLoss);
  expect(onLoss.mock.calls).toEqual([[undefined], [undefined]]);
});

it('a reset is a loss only if it shows another znode', () => {
  const { queue, path, onLoss } = start();
  queue.resetWatches(path);
  expect(onLoss).not.toHaveBeenCalled();
  queue.put(path);
  queue.resetWatches(path);
  expect(onLoss).toHaveBeenCalledOnce();
});

it('a listener learns of a write that a reset or a refused watch may hide', async () => {
  const queue = new MemoryQueue();
  const [path, listener] = [queue.add(), { onSet: vi.fn() }];
  const removal = new DeletionWatch(queue.session, { path, czxid: 1n }, 1n, listener);
  queue.resetWatches(path);
  queue.failWatches(path, BUSY);
  expect(listener.onSet).toHaveBeenCalledOnce();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(listener.onSet).toHaveBeenCalledTimes(2);
  removal.ignore();
});

it.each(['delete', 'put'] as const)('a loss (%s) is found by a read while the watch is refused', async (change) => {
  const { queue, path, onLoss } = start();
  queue.failWatches(path, BUSY);
  await vi.advanceTimersByTimeAsync(0);
  queue[change](path);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(onLoss.mock.calls).toEqual([[undefined]]);
});

it('a refused watch is started again', async () => {
  const { queue, path, onLoss } = start();
  queue.failWatches(path, BUSY);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(onLoss).not.toHaveBeenCalled();
  queue.delete(path);
  expect(onLoss).toHaveBeenCalledOnce();
});

it('a znode that can be neither watched nor read counts as lost', async () => {
  const { queue, path, onLoss } = start();
  vi.spyOn(queue.session, 'multiRead').mockRejectedValue(DENIED);
  queue.failWatches(path, BUSY);
  await vi.advanceTimersByTimeAsync(1_000);
  expect(onLoss.mock.calls).toEqual([[DENIED]]);
});

it.each([
  ['the refusal of its watch', undefined, 0],
  ['the pause before a read', 0, 0],
  ['a read', 1_000, 1],
])('nothing more is sent after a release during %s', async (_, afterMs, reads) => {
  const { queue, path, removal } = start();
  const [read, watch] = [vi.spyOn(queue.session, 'multiRead'), vi.spyOn(queue.session, 'watch')];
  queue.failWatches(path, BUSY);
  if (afterMs !== undefined) {
    await vi.advanceTimersByTimeAsync(0);
    vi.advanceTimersByTime(afterMs);
  }
  removal.ignore();
  await vi.advanceTimersByTimeAsync(2_000);
  expect([read.mock.calls.length, watch.mock.calls.length]).toEqual([reads, 0]);
});
