import { setImmediate as tick } from 'node:timers/promises';
import { expect, it, vi } from 'vitest';
import { PendingWrites } from './pending-writes.ts';

it('waits for all earlier writes in any order, and for no later one', async () => {
  const writes = new PendingWrites();
  const [finishFirst, finishSecond, onFinished] = [writes.begin(), writes.begin(), vi.fn()];
  void writes.finished?.then(onFinished);
  const finishLater = writes.begin();
  finishSecond();
  finishSecond();
  await tick();
  expect(onFinished).not.toHaveBeenCalled();
  finishFirst();
  await tick();
  expect(onFinished).toHaveBeenCalled();
  expect(writes.finished).toBeDefined();
  finishLater();
  expect(writes.finished).toBeUndefined();
});
