import { expect, it } from 'vitest';
import { circleFindings, directoryCycleFindings, importCircles } from './import-circles.js';

const files = [
  { path: 'src/a.ts', text: "import type { B } from './b.js';\nimport './d.js';\n" },
  { path: 'src/b.ts', text: "import {\n  c,\n  type C,\n} from './deep/c.js';\n" },
  { path: 'src/deep/c.ts', text: "export type { A } from '../a.js';\n" },
  { path: 'src/d.ts', text: "import { a } from 'a';\n// import './a.js';\n" },
];

it('files that import each other are one circle, over folders and by types', () => {
  expect(importCircles(files)).toEqual([['src/a.ts', 'src/b.ts', 'src/deep/c.ts']]);
});

it('a circle is told once, with all its files', () => {
  const [finding, ...others] = circleFindings(files);
  expect(others).toEqual([]);
  expect(finding?.path).toBe('src/a.ts');
  expect(finding?.message).toContain('src/b.ts, src/deep/c.ts');
});

it('sibling directories that import each other are a cycle, also through different files', () => {
  const file = (path: string, specifier?: string) => ({
    path: `packages/p/src/${path}.ts`,
    text: specifier === undefined ? '' : `import '${specifier}.js';\n`,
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
