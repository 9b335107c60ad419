import { expect, test } from 'vitest';
import { commandTable } from '../../commands/command-table.ts';
import { argumentType, joinPath } from './znode-paths.ts';

test.each([
  ['/a/b', 'c', '/a/b/c'],
  ['/a/b', '.', '/a/b'],
  ['/a/b', '../c/./d', '/a/c/d'],
  ['/a/b', '../../..', '/'],
  ['/a/b', '/c/../d', '/d'],
  ['/a/b', '/', '/'],
  ['/a/b', './', '/a/b/'],
  ['/a', '../', '/'],
  ['/', 'c/', '/c/'],
  ['/a', '...', '/a/...'],
  ['/a', '', ''],
  ['/a', '/b//..', '/b//..'],
])('in %s, "%s" is "%s"', (directory, typed, path) => {
  expect(joinPath(directory, typed)).toBe(path);
});

test('every argument that is called a path is declared as one, so that cd applies to it', () => {
  for (const spec of commandTable)
    for (const [index, argument] of (spec.args?.split(' ') ?? []).entries())
      if (argument.includes('path')) expect(argumentType(spec, index), spec.name).toMatch(/znode$/i);
});
