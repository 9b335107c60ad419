import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal/tools';
import { expect, it } from 'vitest';
import type { Change } from './rules/decide-znode-state.ts';
import { revert } from './rules/revert-writes.ts';
import { parseAuthors, requireChanges, requireWrites } from './selected-writes.ts';

const LISTING: ChangeListing = {
  changes: [6n, 7n].map((zxid) => ({ zxid, author: zxid * 10n }) as PastChange),
  rememberedAfter: 5n,
  sinceMs: 0,
  partialThrough: 0n,
  epochEnds: [],
};
const by = new Set([60n, 70n]);
const withCode = (code: string): Error => expect.objectContaining({ code }) as Error;

it('--by takes one author or several, in either case', () => {
  expect([...parseAuthors('0xA,0xffffffffffffffff')]).toEqual([10n, 2n ** 64n - 1n]);
});

it.each(['', 'anna', '12', '0x0', '0x1,', `0x${'1'.repeat(17)}`])('--by refuses "%s"', (text) => {
  expect(() => parseAuthors(text)).toThrow('--by needs a client');
});

it('--by needs the author of every change since --at', () => {
  expect(requireChanges(LISTING, { at: 5n, by })).toBe(LISTING);
  expect(() => requireChanges(LISTING, { at: 4n, by })).toThrow(withCode('HISTORY_GONE'));
});

it('each author must have written since --at', () => {
  expect(() => requireWrites(LISTING, { at: 5n, by })).not.toThrow();
  for (const selection of [
    { at: 6n, by },
    { at: 5n, to: 6n, by },
    { at: 6n, to: 6n },
  ])
    expect(() => requireWrites(LISTING, selection)).toThrow(withCode('NO_CHANGE'));
});

it('a mistake goes back to the last of several earlier writes by others', () => {
  const values = ['first', 'second', 'third', 'wrong'].map((text) => Buffer.from(text));
  const changes = [1n, 1n, 2n].map(
    (author, at) => ({ type: 'set', zxid: BigInt(at + 1), author, before: values[at] }) as unknown as Change,
  );
  const [past, now] = [values[0], values[3]].map((data) => ({ path: '', data }));
  const circumstances = { presentZxid: 9n, gap: undefined, attributionOf: () => 'other' as const };
  const versions = { path: '/a', past, now, changes, isNamed: true };
  expect(revert({ at: 0n, by: new Set([2n]) }, { kind: 'rewind' }, versions, circumstances).decision).toEqual({
    entry: { path: '', data: values[2] },
  });
});
