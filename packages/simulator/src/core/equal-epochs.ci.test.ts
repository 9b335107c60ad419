import { expect, it } from 'vitest';
import { runMany } from '../shared/run-many.ts';
import { CORE_LEVEL } from './simulation-level.ts';

it('two candidates with slow disks do not choose the same epoch in every attempt', async () => {
  const { failures } = await runMany(CORE_LEVEL, { from: 78_002_163, seeds: 1, liveness: true });
  expect(failures.map(({ failure }) => failure?.message)).toEqual([]);
});
