import { expect, it } from 'vitest';
import { GrowthPace } from './growth-pace.js';

/** What of the shares 0, 0.5 and 1 may have been done. */
function reached(pace: GrowthPace): { readonly shares: number[]; readonly settled: () => Promise<void> } {
  const shares: number[] = [];
  const work = async (): Promise<void> => {
    for (const share of [0, 0.5, 1]) {
      await pace.reaches(share);
      shares.push(share);
    }
  };
  void work();
  return { shares, settled: () => new Promise(setImmediate) };
}

it('lets so much be done as the log has grown, all of it some time before the segment ends', async () => {
  const pace = new GrowthPace(1_000, 2_000);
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

it('holds nothing up any more once somebody is in a hurry', async () => {
  const pace = new GrowthPace(0, 1_000);
  const { shares, settled } = reached(pace);
  await settled();
  pace.hurry();
  await settled();
  expect(shares).toEqual([0, 0.5, 1]);
});

it('ends the work when nobody needs it any more', async () => {
  const pace = new GrowthPace(0, 1_000);
  const work = pace.reaches(0.5);
  pace.abandon();
  await expect(work).rejects.toThrow('closed before its next segment');
});
