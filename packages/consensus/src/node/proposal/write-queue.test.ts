import { expect, it, vi } from 'vitest';
import { NO_BUDGET, WorkBudget } from '../apply-work-budget.ts';
import { WriteQueue } from './write-queue.ts';

it.each([
  [0, []],
  [1, [10]],
  [20, [20]],
  [31, [30, 10]],
])('takes writes only until they reach the %i bytes that a quorum has space for', (freeBytes, batches) => {
  const queue = new WriteQueue();
  for (let n = 0; n < 6; n++) queue.push(new Uint8Array(10), vi.fn());
  expect(queue.take(30, freeBytes, NO_BUDGET, Infinity).map(({ bytes }) => bytes)).toEqual(batches);
});

it.each([
  [0, []],
  [6, [6]],
  [7, [6, 5]],
  [12, [6, 5, 200]],
  [Infinity, [6, 5, 200, 10, 1]],
])('ends blocks by their work, and takes them until they reach %d', (freeWork, batches) => {
  const of = vi.fn(([work]: Uint8Array) => work!);
  const queue = new WriteQueue();
  for (const work of [1, 5, 5, 200, 1, 9, 1]) queue.push(Uint8Array.of(work), vi.fn());
  const taken = queue.take(1_000, Infinity, new WorkBudget({ blockMax: 10, of }), freeWork);
  expect(taken.map(({ work }) => work)).toEqual(batches);
  // Each write is estimated once, and at most one that stays in the queue.
  expect(of.mock.calls.length).toBeLessThanOrEqual(taken.flatMap(({ dones }) => dones).length + 1);
});
