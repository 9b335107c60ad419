import { firstSeed } from '@zkl/dev-tools/seeds';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { chooseFirstSeed, type TestRun } from './first-seed.ts';

const DAY_MS = 86_400_000;
const seedOf = (run: Partial<TestRun>): number => chooseFirstSeed({ mode: 'quick', env: {}, nowMs: 0, ...run });

test.each([
  [{ mode: 'quick' }, 1],
  [{ mode: 'quick+ci' }, 1],
  [{ mode: 'ci', nowMs: DAY_MS }, 1],
  [{ mode: 'release', nowMs: DAY_MS }, 1],
  [{ mode: 'nightly', nowMs: DAY_MS }, 100_001],
  [{ mode: 'nightly', env: { FIRST_SEED: '33' } }, 33],
])('the first seed of the run %j is %i', (run, seed) => {
  expect(seedOf(run)).toBe(seed);
});

test.each(['', '0', '1e3', '4294967296'])('FIRST_SEED=%s is refused', (FIRST_SEED) => {
  expect(() => seedOf({ env: { FIRST_SEED } })).toThrow('must be an integer');
});

test('fast-check starts at the first seed', async () => {
  const failing = fc.property(fc.nat(), () => false);
  await expect(fc.assert(failing)).rejects.toThrow(`seed: ${firstSeed()},`);
});
