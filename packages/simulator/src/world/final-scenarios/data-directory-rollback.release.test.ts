import { expect, it } from 'vitest';
import { runWorldSeed } from '../simulation-level.ts';

const QUIET = {
  clients: 1,
  safetyMs: 200,
  faultEvery: 0,
  operatorErrors: [],
  upgrades: false,
  reusesEpoch: false,
  finalScenario: undefined,
};

it.each([
  { servers: 1, isCold: false, idleMs: 0, unaryShare: 1 },
  { servers: 1, isCold: false, idleMs: 0, unaryShare: 0 },
  { servers: 3, isCold: false, idleMs: 2_000, unaryShare: 0 },
  { servers: 3, isCold: true, idleMs: 0, unaryShare: 0 },
])('a client notices that the cluster was rolled back: %o', async ({ servers, unaryShare, ...rollback }) => {
  const override = { ...QUIET, servers, unaryShare, logRetainedBytes: 1 << 20, rollback: { ...rollback, downMs: 300 } };
  const { failure, counts } = await runWorldSeed(1, { override });
  expect(failure).toBeUndefined();
  expect(counts.get('rolled back')).toBe(1);
});
