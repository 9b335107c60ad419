import { sample } from '@zkl/dev-tools/sample';
import { simulate } from '@zkl/testing/simulation';
import { expect, test } from 'vitest';
import { findBroken, THIS_SDK } from './scenario.ts';

const seeds = sample(500);

test('generated programs keep every rule', { timeout: 2_000 * seeds }, async () => {
  expect(await findBroken(THIS_SDK, seeds, simulate)).toEqual([]);
});
