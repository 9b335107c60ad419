import type { ListChangesResponse } from '@zkl/protocol';
import { ChangeHistory } from '@zkl/state-machine';
import { expect, test } from 'vitest';
import { listChanges } from './list-changes.ts';

test('a page ends after 50,000 visits or 1,000 changes, and a cursor may start at any write', () => {
  const history = new ChangeHistory();
  const none = { bytes: Buffer.alloc(0), start: 0, length: -1 };
  const [other, own] = ['/ab', '/a/b'].map((path) => ({ bytes: Buffer.from(path), start: 0, end: path.length }));
  for (let counter = 1; counter <= 61_500; counter++)
    history.append('set', 1, counter, counter <= 60_000 ? other! : own!, none, none, 0);
  const pageAt = (cursor: string) => {
    const page = listChanges(history, { path: '/a', cursor, withArchive: true }, false) as ListChangesResponse;
    return [page.changes.length, page.nextCursor];
  };
  expect(['', '1:50001:0', '1:61001:0', '1:61500:0'].map(pageAt)).toEqual([
    [0, '1:50001:0'],
    [1_000, '1:61001:0'],
    [500, ''],
    [1, ''],
  ]);
});
