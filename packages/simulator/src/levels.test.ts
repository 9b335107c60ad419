import { firstSeed } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { CORE_LEVEL } from './core/simulation-level.js';
import { NODE_LEVEL } from './node/simulation-level.js';
import { describeAgain } from './shared/report.js';
import { runSeed } from './shared/run-seed.js';
import { WORLD_LEVEL } from './world/simulation-level.js';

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
