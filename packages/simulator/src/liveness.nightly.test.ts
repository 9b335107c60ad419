import { expect, it } from 'vitest';
import { WORLD_LEVEL } from './world/simulation-level.ts';
import { describeAgain } from './shared/report.ts';
import { runMany } from './shared/run-many.ts';

const MODE = { liveness: true };

// Fixed seeds, because they must reach a full disk. `fresh-seeds.nightly.test.ts` tries new ones.
it('a healthy majority of servers keeps writes, watches, locks and sessions working', async () => {
  const totals = await runMany(WORLD_LEVEL, { ...MODE, from: 1, seeds: 6, servers: 3 });
  const failures = totals.failures.map(
    ({ seed, failure }) => `${failure?.message ?? ''}; again: ${describeAgain('world', seed, MODE)}`,
  );
  expect(failures).toEqual([]);
  expect(totals.counts.get('permanent fullDisk')).toBeGreaterThan(0);
});
