import { sample } from '@zkl/dev-tools/sample';
import { expect, test } from 'vitest';
import { findBroken, THIS_SDK } from './scenario.ts';

test('generated programs of nested recipes keep the rules', async () => {
  expect(await findBroken(THIS_SDK, sample(10))).toEqual([]);
});
