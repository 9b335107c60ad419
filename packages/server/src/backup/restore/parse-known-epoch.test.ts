import { expect, it } from 'vitest';
import { knownEpochOf } from './parse-known-epoch.ts';
import type { RestoreRequest } from './restore-types.ts';

it.each([
  ['0281492156579847', 65_540],
  ['0x1000400000007', 65_540],
  ['1000400000007', 232],
  ['4401000000', 1],
  [4_401_000_000n, 1],
])('the fencing token %s is of epoch %i', (afterToken, epoch) => {
  expect(knownEpochOf({ afterToken } as RestoreRequest)).toBe(epoch);
});
