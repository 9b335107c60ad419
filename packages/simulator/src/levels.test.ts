import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { CORE_LEVEL } from './core/simulation-level.ts';
import { NODE_LEVEL } from './node/simulation-level.ts';
import { describeAgain } from './shared/report.ts';
import { runSeed } from './shared/run-seed.ts';
import { WORLD_LEVEL } from './world/simulation-level.ts';

const SHORT_WORLD = { servers: 3, clients: 2, safetyMs: 1_000, finalScenario: 'longWrite' } as const;

it.each([
  ['core', () => runSeed(CORE_LEVEL, firstSeed())],
  ['node', () => runSeed(NODE_LEVEL, firstSeed())],
  ['world', () => runSeed(WORLD_LEVEL, firstSeed(), { override: SHORT_WORLD })],
] as const)('one simulated cluster at the %s level keeps every property', async (level, run) => {
  const { failure, events } = await run();
  expect(failure, describeAgain(level, firstSeed())).toBeUndefined();
  expect(events).toBeGreaterThan(0);
});
