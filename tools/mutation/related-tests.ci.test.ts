import { expect, test } from 'vitest';
import { findImporters, relatedFiles } from './related-tests.ts';

test('tests beside the source come first, then changed ones, then those of its package', () => {
  const importers = new Map([
    ['packages/a/src/x/source.ts', ['packages/a/src/x/beside.test.ts', 'packages/a/src/index.ts']],
    ['packages/a/src/index.ts', ['packages/a/src/far.test.ts', 'tests/changed.test.ts', 'tests/other.test.ts']],
    ['packages/a/src/x/other.ts', ['packages/a/src/x/other.test.ts', 'tests/changed-too.test.ts']],
  ]);
  expect(relatedFiles('packages/a/src/x/source.ts', importers, (file) => file.includes('changed'))).toEqual([
    ['packages/a/src/x/beside.test.ts'],
    ['tests/changed.test.ts'],
    ['packages/a/src/far.test.ts'],
  ]);
});

test('imports are followed into other packages', () => {
  const file = 'tests/sdk/recipes/recipes.test.ts';
  const source = 'packages/consensus/src/node/consensus-node.ts';
  expect(relatedFiles(source, findImporters([file]), () => true).flat()).toEqual([file]);
});
