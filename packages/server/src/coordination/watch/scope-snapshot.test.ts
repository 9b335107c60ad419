import { expect, it } from 'vitest';
import { ScopeSnapshot } from './scope-snapshot.ts';
import { TestTree } from '../../testing/test-tree.ts';
import { ALL_TYPES } from './watch-spec.ts';

it('lists a parent before its child if both are recreated, the child with the same counter', () => {
  const tree = new TestTree();
  for (const path of ['/a', '/other', '/another', '/a/b']) tree.create(path);
  const spec = {
    scope: 'subtree',
    path: '/a',
    types: ALL_TYPES,
    withData: false,
    withStat: true,
    withPrevious: false,
  } as const;
  const snapshot = new ScopeSnapshot(spec, tree.history, tree.state, 1 << 20);
  // A deadline in the past allows one step, which finds /a/b.
  snapshot.gather(Number.NEGATIVE_INFINITY);
  tree.nextEpoch();
  for (const path of ['/a/b', '/a']) tree.apply({ kind: 'delete', path, expectedVersion: -1 });
  for (const path of ['/a', '/a/b']) tree.create(path);
  snapshot.gather(Number.POSITIVE_INFINITY);
  expect(snapshot.entries.map(({ path }) => path)).toEqual(['/a', '/a/b']);
});

it.each([0, 1, 2])('lists parents first if three levels are recreated after %i steps', (steps) => {
  const tree = new TestTree({ changesMax: 100, bytesMax: 65_536 });
  const paths = ['/a', '/a/b', '/a/b/c'];
  for (const path of paths) tree.create(path);
  const fields = { types: ALL_TYPES, withData: false, withStat: true, withPrevious: false };
  const begin = () => new ScopeSnapshot({ scope: 'subtree', path: '/a', ...fields }, tree.history, tree.state, 1 << 20);
  const interrupted = begin();
  for (let step = 0; step < steps; step++) interrupted.gather(Number.NEGATIVE_INFINITY);
  for (const path of paths.toReversed()) tree.delete(path);
  for (const path of paths) tree.create(path);
  const later = begin();
  for (const snapshot of [interrupted, later]) snapshot.gather(Number.POSITIVE_INFINITY);
  expect(interrupted.entries.map(({ path }) => path)).toEqual(paths);
  expect([interrupted.entries, interrupted.bytes]).toEqual([later.entries, later.bytes]);
});

// A watch is authorized for its scope, so an entry from outside would bypass the policy.
it.each(['node', 'children', 'subtree'] as const)(
  'a snapshot of the scope %s that writes interrupt equals one that is taken after them',
  (scope) => {
    const tree = new TestTree();
    for (const path of ['/a', '/a/set', '/a/gone', '/secret']) tree.create(path);
    const spec = { scope, path: '/a', types: ALL_TYPES, withData: true, withStat: true, withPrevious: false };
    const begin = (): ScopeSnapshot => new ScopeSnapshot(spec, tree.history, tree.state, 1 << 20);
    const finish = (snapshot: ScopeSnapshot): Map<string, unknown> => {
      snapshot.gather(Number.POSITIVE_INFINITY);
      return new Map(snapshot.entries.map((entry) => [entry.path, entry]));
    };
    const interrupted = begin();
    if (scope !== 'node') interrupted.gather(Number.NEGATIVE_INFINITY);
    for (const path of ['/ab', '/a/new', '/a/new/deep', '/secret/new']) tree.create(path);
    for (const path of ['/', '/a', '/a/set', '/secret']) tree.set(path, 'changed');
    tree.delete('/a/gone');
    expect(finish(interrupted)).toEqual(finish(begin()));
  },
);
