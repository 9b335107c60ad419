import { expect, it } from 'vitest';
import { directoryCycleFindings } from './directory-cycles.ts';

it('sibling directories that import each other are a cycle, also through different files', () => {
  const file = (path: string, specifier?: string) => ({
    path: `packages/p/src/${path}.ts`,
    text: specifier === undefined ? '' : `import '${specifier}.ts';\n`,
  });
  const layered = [
    file('a/deep/one', '../../b/one'),
    file('a/two', '../shared'),
    file('b/one'),
    file('shared'),
    file('index', './a/two'),
  ];
  expect(directoryCycleFindings([...layered, file('b/two.test', '../a/two')])).toEqual([]);
  expect(directoryCycleFindings([...layered, file('b/two', '../a/two')])).toMatchObject([
    { path: 'packages/p/src/a', message: expect.stringContaining('packages/p/src/b') as string },
  ]);
});
