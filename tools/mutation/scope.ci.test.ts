import { existsSync } from 'node:fs';
import { expect, it } from 'vitest';
import { DEFAULT_PATHS, findSources } from './scope.js';

it.each(['child-process/guarded-command', 'child-process/list-processes', 'cluster/process-identity'])(
  '%s, which selects processes to kill, is never mutated',
  (name) => {
    const path = `packages/cli/src/${name}.ts`;
    expect(existsSync(path)).toBe(true);
    expect(findSources(['packages/cli/src', path])).not.toContain(path);
  },
);

it('each default path has sources', () => {
  expect(DEFAULT_PATHS.filter((path) => findSources([path]).length === 0)).toEqual([]);
});
