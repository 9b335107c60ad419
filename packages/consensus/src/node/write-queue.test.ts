import { expect, it, vi } from 'vitest';
import { WriteQueue } from './write-queue.js';

it.each([
  [0, []],
  [1, [10]],
  [20, [20]],
  [31, [30, 10]],
])('takes writes only until they reach the %i bytes that a quorum has space for', (freeBytes, batches) => {
  const queue = new WriteQueue();
  for (let n = 0; n < 6; n++) queue.push(new Uint8Array(10), vi.fn());
  expect(queue.take(30, freeBytes).map(({ bytes }) => bytes)).toEqual(batches);
});
