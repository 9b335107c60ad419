import { expect, it } from 'vitest';
import { allowsCluster, allowsPath, readableRootsOf, type Rights } from './rights.ts';

const rightsOf = (grants: Record<string, string>, policyEnforced = true): Rights => ({
  policyEnforced,
  clusterRights: ['observe'],
  grants: Object.entries(grants).map(([path, right]) => ({ path, allow: [right], to: 'app' })),
});

it('applies a grant to its subtree, and not to a sibling with a longer name', () => {
  const rights = rightsOf({ '/app': 'read', '/own': 'admin' });
  expect(['/app', '/app/a', '/apple', '/'].map((path) => allowsPath(rights, 'read', path))).toEqual([
    true,
    true,
    false,
    false,
  ]);
  expect(['/app', '/own/a'].map((path) => allowsPath(rights, 'write', path))).toEqual([false, true]);
  expect([allowsCluster(rights, 'observe'), allowsCluster(rights, 'operate')]).toEqual([true, false]);
});

it('starts the tree at the topmost readable grants', () => {
  expect(readableRootsOf(rightsOf({ '/b': 'read', '/a/x': 'read', '/a': 'admin', '/w': 'write' }))).toEqual([
    '/a',
    '/b',
  ]);
  expect(readableRootsOf(rightsOf({}))).toEqual([]);
  expect(readableRootsOf(rightsOf({ '/a': 'read' }, false))).toEqual(['/']);
});
