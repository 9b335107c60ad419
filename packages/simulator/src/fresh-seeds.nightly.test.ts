import { firstSeed } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import { CORE_LEVEL } from './core/level.js';
import { NODE_LEVEL } from './node/level.js';
import { describeAgain } from './shared/report.js';
import { runMany, type RunManyOptions } from './shared/run-many.js';
import { WORLD_LEVEL } from './world/level.js';

type Range = Pick<RunManyOptions<never>, 'from' | 'seeds' | 'liveness'>;

const TIMEOUT_MS = 900_000;

describe.each([false, true])("today's seeds, with liveness %s", (liveness) => {
  it.each([
    ['core', 2_000, (range: Range) => runMany(CORE_LEVEL, range)],
    // The node level has no liveness mode.
    ...(liveness ? [] : [['node', 100, (range: Range) => runMany(NODE_LEVEL, range)] as const]),
    ['world', 40, (range: Range) => runMany(WORLD_LEVEL, range)],
  ] as const)('keep every property at the %s level', { timeout: TIMEOUT_MS }, async (level, seeds, run) => {
    const from = firstSeed();
    process.stdout.write(
      `npm run vopr -- --level ${level} --from ${from} --seeds ${seeds}${liveness ? ' --liveness' : ''}\n`,
    );
    const { failures } = await run({ from, seeds, liveness });
    expect(
      failures.map(
        ({ seed, failure }) => `${failure?.message ?? ''}; again: ${describeAgain(level, seed, { liveness })}`,
      ),
    ).toEqual([]);
  });
});
