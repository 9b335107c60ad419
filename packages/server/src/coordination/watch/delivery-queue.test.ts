import { expect, it, vi } from 'vitest';
import { DeliveryQueue } from './delivery-queue.ts';

it('shows the wait of the first client before each turn serves it', async () => {
  vi.useFakeTimers({ toFake: ['performance'] });
  const queue = new DeliveryQueue({ turnBytes: 1 });
  const waitsMs: number[] = [];
  queue.onTurn = () => waitsMs.push(queue.oldestWaitMs);
  const send = (): void => {
    queue.onSent(1);
    vi.advanceTimersByTime(1_000);
  };
  for (const client of [() => send(), () => send()]) queue.wait(client);
  vi.advanceTimersByTime(500);
  while (waitsMs.length < 2) await new Promise(setImmediate);
  vi.useRealTimers();
  expect(waitsMs).toEqual([500, 1_500]);
});
