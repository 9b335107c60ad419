import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { childOf } from '../znode-paths.ts';
import { keyAction } from './keyboard-navigation.ts';
import { TreeRows, type Listing } from './tree-rows.ts';

function listing(
  names: string[],
  rest: { from?: string; to?: string; problem?: string; isLoading?: true } = {},
): Listing {
  return {
    range: { from: rest.from ?? '', to: rest.to, names },
    isLoading: rest.isLoading ?? false,
    problem: rest.problem,
  };
}

const keysOf = (rows: TreeRows): string[] => Array.from({ length: rows.count }, (_, index) => rows.at(index)!.key);

describe('TreeRows', () => {
  it('equals a depth-first walk, and finds each of its rows', async () => {
    const name = fc.constantFrom('a', 'a-', 'ab', 'B', 'c');
    const path = fc.array(name, { maxLength: 2 }).map((names) => `/${names.join('/')}`);
    const lists = fc.array(fc.tuple(path, fc.uniqueArray(name)), { minLength: 5, maxLength: 30 });
    await fc.assert(
      fc.property(lists, fc.constantFrom('', 'b', '-'), (entries, filter) => {
        const listings = new Map(entries.map(([parent, names]) => [parent, listing(names.toSorted())]));
        const walk = (parent: string): string[] =>
          (listings.get(parent)?.range.names ?? [])
            .filter(
              (child) =>
                child.toLowerCase().includes(filter) || listings.get(childOf(parent, child))?.range.names.length,
            )
            .flatMap((child) => [childOf(parent, child), ...walk(childOf(parent, child))]);
        const rows = new TreeRows(['/'], listings, filter);
        expect(keysOf(rows)).toEqual(walk('/'));
        for (const [index, key] of keysOf(rows).entries()) expect(rows.indexOf(key)).toBe(index);
      }),
    );
  });

  it('takes a filter literally', () => {
    const listings = new Map([['/', listing(['a(1', 'a.c', 'abc'])]]);
    expect(keysOf(new TreeRows(['/'], listings, 'A.'))).toEqual(['/a.c']);
    expect(keysOf(new TreeRows(['/'], listings, '('))).toEqual(['/a(1']);
  });

  it('starts at the grants, and has rows for what is not listed', () => {
    const listings = new Map([
      ['/x/app', listing(['m', 'p'], { from: 'l', to: 'p' })],
      ['/y', listing([], { problem: 'NO_AUTH' })],
      ['/z', listing(['a'], { to: 'a', isLoading: true })],
    ]);
    const rows = new TreeRows(['/x/app', '/y', '/z'], listings);
    expect(keysOf(rows)).toEqual([
      '/x/app',
      '/x/app//earlier',
      '/x/app/m',
      '/x/app/p',
      '/x/app//later',
      '/y',
      '/y//problem',
      '/z',
      '/z/a',
    ]);
    expect(['/x/app/n', '/x/app/q', '/y/a'].map((path) => rows.indexNear(path))).toEqual([3, 3, -1]);
    expect(rows.indexOf('/x/app/n')).toBe(-1);
  });
});

describe('keyAction', () => {
  const rows = new TreeRows(
    ['/'],
    new Map([
      ['/', listing(['a', 'b'])],
      ['/a', listing(['x', 'y'])],
    ]),
  );
  const move = (index: number) => ({ kind: 'move', index });

  it.each([
    ['ArrowDown', -1, undefined, move(0)],
    ['ArrowDown', 3, undefined, move(3)],
    ['ArrowUp', 0, true, move(0)],
    ['PageDown', 0, true, move(2)],
    ['End', 0, true, move(3)],
    ['ArrowRight', 3, false, { kind: 'toggle' }],
    ['ArrowRight', 0, true, move(1)],
    ['ArrowLeft', 0, true, { kind: 'toggle' }],
    ['ArrowLeft', 2, undefined, move(0)],
    ['ArrowLeft', 3, false, move(3)],
    ['Enter', 1, undefined, { kind: 'activate' }],
    ['Tab', 1, undefined, undefined],
  ])('%s on row %i, expanded: %s', (key, index, isExpanded, action) => {
    expect(keyAction(key, rows, { index, isExpanded, pageRows: 2 })).toEqual(action);
  });
});
