import { seedRange } from '@zkl/dev-tools/seeds';
import { expect, it } from 'vitest';
import { drawLiveness } from '../shared/liveness/settings.ts';
import { runWorldSeed } from './simulation-level.ts';

const DEFAULT_TIMING = { electionTimeoutMs: 500, heartbeatMs: 100, leaderGraceMs: 1_500 };

it.each(seedRange(4))('sessions survive an election while large values saturate all links: seed %i', async (seed) => {
  const liveness = { ...drawLiveness(seed), healthySync: 0, scene: 'electionInFlood' } as const;
  const override = { ...DEFAULT_TIMING, liveness };
  const { failure, counts } = await runWorldSeed(seed, { liveness: true, servers: 3, override });
  expect(failure).toBeUndefined();
  expect(counts.get('scene electionInFlood')).toBe(1);
});
