import { roundsWithin } from '@zkl/dev-tools/sample';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { CORE_LEVEL } from './core/simulation-level.ts';
import { NODE_LEVEL } from './node/simulation-level.ts';
import { describeAgain } from './shared/report.ts';
import { runMany, type RunManyOptions } from './shared/run-many.ts';
import { WORLD_LEVEL } from './world/simulation-level.ts';

type Range = Pick<RunManyOptions<never>, 'from' | 'seeds' | 'liveness'>;

describe.each([false, true])("today's seeds, with liveness %s", (liveness) => {
  it.each([
    ['core', 1, (range: Range) => runMany(CORE_LEVEL, range)],
    // The node level has no liveness mode.
    ...(liveness ? [] : [['node', 1, (range: Range) => runMany(NODE_LEVEL, range)] as const]),
    ['world', 2, (range: Range) => runMany(WORLD_LEVEL, range)],
  ] as const)('keep every property at the %s level for %i min', async (level, minutes, run) => {
    const from = firstSeed();
    let seeds = 0;
    for (const round of roundsWithin(minutes)) {
      const { failures } = await run({ from: from + round, seeds: 1, liveness });
      expect(
        failures.map(
          ({ seed, failure }) => `${failure?.message ?? ''}; again: ${describeAgain(level, seed, { liveness })}`,
        ),
      ).toEqual([]);
      seeds += 1;
    }
    process.stdout.write(
      `Passed: npm run vopr -- --level ${level} --from ${from} --seeds ${seeds}${liveness ? ' --liveness' : ''}\n`,
    );
  });
});
