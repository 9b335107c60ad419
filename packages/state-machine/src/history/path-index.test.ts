import * as fc from 'fast-check';
import { expect, it, vi } from 'vitest';
import type { Command } from '@zkl/wire';
import { Feeder } from '../testing/block-feeder.ts';
import { ChangeHistory } from './change-history.ts';
import { ChangeView } from './change-view.ts';

const PATHS = ['/', '/a', '/ab', '/a/b', '/a/bcde', '/a/b/größer-than-sixteen-bytes', '/b'];
const commands = {
  create: (path: string): Command => ({ kind: 'create', path, data: null, mode: 'persistent' }),
  set: (path: string): Command => ({ kind: 'set', path, data: Buffer.from('x'), expectedVersion: -1 }),
  delete: (path: string): Command => ({ kind: 'delete', path, expectedVersion: -1 }),
};
const nameOf = (view: ChangeView): string => `${view.counter}:${view.index} ${view.type} ${view.path}`;

function scan(history: ChangeHistory, isWanted: (view: ChangeView) => boolean): string[] {
  const view = new ChangeView();
  const found = [];
  for (let at = history.end - 1; history.read(at, view); at--) if (isWanted(view)) found.push(nameOf(view));
  return found;
}

it('finds what a scan finds, across evictions, rollbacks and resets', async () => {
  const write = fc.tuple(fc.constantFrom('create', 'create', 'set', 'delete'), fc.constantFrom(...PATHS));
  const step = fc.record({
    writes: fc.array(write, { minLength: 1, maxLength: 3 }),
    then: fc.constantFrom('write', 'write', 'write', 'look', 'look', 'look', 'reset'),
  });
  await fc.assert(
    fc.property(
      fc.array(step, { minLength: 40, maxLength: 60 }),
      fc.integer({ min: 1, max: 60 }),
      (steps, changesMax) => {
        const history = new ChangeHistory({ changesMax, bytesMax: 65_536 });
        const tree = new Feeder({ history });
        for (const { writes, then } of steps) {
          tree.transact({ then: writes.map(([kind, path]) => commands[kind](path)) as never });
          if (then === 'reset' && tree.counter % 4 === 0) history.reset(history.last);
          if (then !== 'look') continue;
          const found = PATHS.map((path) => Array.from(history.changesOf(Buffer.from(path)), nameOf));
          const archived = (path: string) => Array.from(history.archivedOf(Buffer.from(path)), nameOf);
          expect(found).toEqual(
            PATHS.map((path) => [...scan(history, (view) => view.path === path), ...archived(path)]),
          );
        }
      },
    ),
    { numRuns: 15 },
  );
});

it('visits only a few changes of other paths', () => {
  const history = new ChangeHistory({ changesMax: 2_000 });
  const tree = new Feeder({ history });
  for (let i = 0; i < 2_000; i++) tree.create(`/${i}`);
  const read = vi.spyOn(history, 'read');
  expect(Array.from(history.changesOf(Buffer.from('/7')), nameOf)).toEqual(['8:0 created /7']);
  expect([...history.changesOf(Buffer.from('/none'))]).toEqual([]);
  expect(read.mock.calls.length).toBeLessThan(30);
});

it('tells a descendant from a sibling with a longer name', () => {
  const history = new ChangeHistory({ changesMax: 100 });
  const tree = new Feeder({ history });
  for (const path of PATHS.slice(1)) tree.create(path);
  for (const root of PATHS)
    expect(scan(history, (view) => view.isWithin(Buffer.from(root)))).toEqual(
      scan(history, ({ path }) => root === '/' || `${path}/`.startsWith(`${root}/`)),
    );
});
