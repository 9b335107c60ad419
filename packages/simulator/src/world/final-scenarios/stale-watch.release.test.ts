import { expect, it } from 'vitest';
import { runWorldSeed } from '../simulation-level.ts';

const QUIET = {
  clients: 1,
  safetyMs: 200,
  faultEvery: 0,
  operatorErrors: [],
  upgrades: false,
  members: undefined,
  reusesEpoch: false,
  finalScenario: undefined,
  rollback: undefined,
};

it.each([
  { servers: 3, unaryShare: 1, fault: 'isolated', readsLocally: false },
  { servers: 5, unaryShare: 0, fault: 'minority', readsLocally: true },
  { servers: 3, unaryShare: 0, fault: 'split', readsLocally: true },
  { servers: 3, unaryShare: 0, fault: 'paused', readsLocally: false },
] as const)('a watch is current or reports that it is not: %o', async ({ servers, unaryShare, ...fault }) => {
  const staleWatch = { ...fault, isNoticed: false, idleMs: 100, observedMs: 200 };
  const { failure, counts } = await runWorldSeed(1, { override: { ...QUIET, servers, unaryShare, staleWatch } });
  expect(failure).toBeUndefined();
  expect(counts.get(`watch cut off: ${fault.fault}`)).toBe(1);
});
