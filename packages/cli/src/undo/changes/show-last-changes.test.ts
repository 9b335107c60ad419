import type { ChangeListing, PastChange } from '@zkl/client-sdk/internal/tools';
import { expect, test } from 'vitest';
import { lastChangesOf, linesOf, selectionOf } from './show-last-changes.ts';
import type { ZnodeChanges } from './znode-changes.ts';

const znodes = { isRoutine: ({ path }: PastChange) => path === '/app/lock' } as ZnodeChanges;

/** Each write is its author, its time and its change. The zxids count from 11. */
function list(writes: (readonly [bigint, number, PastChange['type'], string])[], rememberedAfter = 0n) {
  const changes = writes.map(
    ([author, timeMs, type, name], index) =>
      ({ zxid: BigInt(11 + index), author, timeMs, type, path: `/app/${name}`, caller: '' }) as PastChange,
  );
  const listing = { changes, rememberedAfter, sinceMs: 0 } as unknown as ChangeListing;
  return { lines: linesOf('/app', listing, znodes), listing, znodes };
}

test("a line has one client's writes of one kind, at most a second apart", () => {
  const { lines } = list([
    [1n, 0, 'set', 'a'],
    [2n, 500, 'set', 'b'],
    [1n, 600, 'deleted', 'lock'],
    [1n, 1_000, 'set', 'c'],
    [1n, 2_001, 'set', 'd'],
    [1n, 2_002, 'deleted', 'e'],
  ]);
  expect(lines.map((line) => selectionOf([line]))).toEqual([
    { at: 10n, to: 14n, by: new Set([1n]) },
    { at: 11n, to: 12n, by: new Set([2n]) },
    { at: 14n, to: 15n, by: new Set([1n]) },
    { at: 15n, to: 16n, by: new Set([1n]) },
  ]);
  expect(selectionOf(lines.slice(0, 2))).toEqual({ at: 10n, to: 14n, by: new Set([1n, 2n]) });
});

test('each write without an author is a line, which its zxid alone selects', () => {
  const { lines } = list([
    [0n, 0, 'set', 'a'],
    [0n, 0, 'set', 'b'],
  ]);
  expect(lines.map((line) => selectionOf([line]))).toEqual([
    { at: 10n, to: 11n },
    { at: 11n, to: 12n },
  ]);
});

test('a line may be cut only if it begins within a second of the start of the change history', () => {
  const writes = [[1n, 1_000, 'set', 'a'] as const, [2n, 1_001, 'set', 'b'] as const];
  expect(list(writes, 10n).lines.map(({ mayBeCut }) => mayBeCut)).toEqual([true, false]);
  expect(list(writes).lines.map(({ mayBeCut }) => mayBeCut)).toEqual([false, false]);
});

test('heartbeats do not displace a mistake, and a limit lists them too', () => {
  const beats = Array.from({ length: 30 }, (_, index) => [2n, 2_000 * index, 'set', 'status'] as const);
  const recent = list([[1n, 0, 'deleted', 'a'], ...beats]);
  expect(lastChangesOf(recent).map(({ path }) => path)).toEqual(['/app/a', ...Array<string>(3).fill('/app/status')]);
  expect(lastChangesOf(recent, { limit: 25 })).toHaveLength(25);
});
