import { expect, it } from 'vitest';
import { PreallocationPacer } from './preallocation-pacer.ts';

/** Waits for the fractions 0, 0.5 and 1 in turn, and records those that the pace has allowed. */
function reached(pace: PreallocationPacer): { readonly shares: number[]; readonly settled: () => Promise<void> } {
  const shares: number[] = [];
  const work = async (): Promise<void> => {
    for (const share of [0, 0.5, 1]) {
      await pace.reaches(share);
      shares.push(share);
    }
  };
  void work();
  return { shares, settled: () => new Promise((resolve) => setImmediate(resolve)) };
}

it('preallocation advances as the log grows, and finishes before the segment is full', async () => {
  const pace = new PreallocationPacer(1_000, 2_000);
  const { shares, settled } = reached(pace);
  await settled();
  expect(shares).toEqual([0]);
  pace.grown(1_374);
  await settled();
  expect(shares).toEqual([0]);
  pace.grown(1_375);
  await settled();
  expect(shares).toEqual([0, 0.5]);
  pace.grown(1_750);
  await settled();
  expect(shares).toEqual([0, 0.5, 1]);
});

it('preallocation stops waiting for the log to grow after hurry()', async () => {
  const pace = new PreallocationPacer(0, 1_000);
  const { shares, settled } = reached(pace);
  await settled();
  pace.hurry();
  await settled();
  expect(shares).toEqual([0, 0.5, 1]);
});

it('preallocating the next log segment fails after abandon()', async () => {
  const pace = new PreallocationPacer(0, 1_000);
  const work = pace.reaches(0.5);
  pace.abandon();
  await expect(work).rejects.toThrow('closed before its next segment');
});
