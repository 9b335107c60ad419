import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { ReadSlices } from './read-time-slices.ts';

function spentSlices() {
  const slices = new ReadSlices();
  const ran: string[] = [];
  slices.charge(10);
  const wait = (name: string, ms: number, hasBegun = false) =>
    slices.wait(name[0], () => queueMicrotask(() => (ran.push(name), slices.charge(ms))), hasBegun);
  /** The reads of each iteration of the event loop. */
  const iterations = async (count: number): Promise<string[]> => {
    const all: string[] = [];
    while (all.length < count) all.push(await nextIteration().then(() => ran.splice(0).join(' ')));
    return all;
  };
  return { slices, wait, iterations };
}

it('gives reads 10 ms in each iteration of the event loop, and lets their owners take turns', async () => {
  const { slices, wait, iterations } = spentSlices();
  for (const name of ['a1', 'a2', 'a3', 'a4', 'a5']) wait(name, 6);
  wait('b1', 0);
  expect(await iterations(1)).toEqual(['a1 b1 a2']);
  expect(slices.isSpent).toBe(true);
  wait('c1', 0);
  expect(await iterations(3)).toEqual(['a3 c1 a4', 'a5', '']);
  expect(slices.isSpent).toBe(false);
});

it("finishes an owner's read before it begins the next, and skips a cancelled one", async () => {
  const { wait, iterations } = spentSlices();
  wait('a1', 10)();
  wait('a2', 10);
  wait('a3', 10, true);
  expect(await iterations(3)).toEqual(['a3', 'a2', '']);
});
