import { expect, it } from 'vitest';
import type { RecentChanges } from './changes/recent-changes.ts';
import { unknownParts } from './restore-point.ts';

const zxid = (epoch: bigint, counter: bigint): bigint => (epoch << 32n) | counter;

it.each([
  [zxid(1n, 5n), false],
  [zxid(1n, 6n), true],
  [zxid(2n, 6n), false],
])('a copy of a data directory at zxid %s has writes that the cluster has discarded: %s', (at, isDiscarded) => {
  const recent = { listing: { epochEnds: [zxid(1n, 5n)], partialThrough: 0n }, lines: [] } as unknown as RecentChanges;
  expect(unknownParts(recent, at, true)).toEqual(isDiscarded ? [expect.stringContaining('never committed')] : []);
});
