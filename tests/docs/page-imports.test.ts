import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { publicPackages } from '../../tools/packages.ts';
import { findFiles } from '../../tools/testing/tiers.ts';
import { libraryEntries, nameInOne, sourcesOf, userName } from '../../tools/one-package/entries.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const packages = publicPackages(root);
const published = sourcesOf(packages);
const installed = new Set(libraryEntries(packages).map(({ name }) => userName(name)));

/** The imports that fail with the single package, and have no comment that says what to do. */
function unexplainedImports(page: string): string[] {
  const imports = page.matchAll(/\b(?:from|import|require)[ (]['"](@zkl\/[^'"]+)['"](?=(.*))/g);
  return [...imports].flatMap(({ 1: name = '', 2: rest = '', index }) => {
    if (installed.has(name)) return [];
    if (!published.has(name)) return `${name} does not exist`;
    const other = userName(nameInOne(name));
    const comment = installed.has(other) ? `// installed from git: ${other}` : '// needs the separate packages';
    const lineBefore = page.slice(0, index).split('\n').at(-2);
    return rest.endsWith(comment) || lineBefore === comment ? [] : `${name} lacks ${comment}`;
  });
}

test("every import on a page works with the README's installation, or says what to write", () => {
  const pages = findFiles(/\.md$/);
  expect(pages).toContain('docs/operating/embedded.md');
  const problems = pages.flatMap((page) =>
    unexplainedImports(readFileSync(join(root, page), 'utf8')).map((problem) => `${page}: ${problem}`),
  );
  expect(problems).toEqual([]);
});

test("the README's programs import only what its installation has", () => {
  const imports = readFileSync(join(root, 'README.md'), 'utf8').match(/(?<=from ')@zkl\/[^']+/g)!;
  expect(imports.filter((name) => !installed.has(name))).toEqual([]);
});

test.each([
  "import { createServer } from '@zkl/server';",
  "require('@zkl/testing'); // installed from git: @zkl/client-sdk/server",
  "import { x } from '@zkl/client-sdk/missing';",
  "import '@zkl/wire'; // installed from git: @zkl/client-sdk/wire",
])('reports %s', (line) => {
  expect(unexplainedImports(line)).toHaveLength(1);
});
