// A compiler or a bundler accepts samples that fail with `node FILE`, and no test runs a fragment.
import { readFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { expect, test } from 'vitest';
import { findFiles } from '../../tools/testing/tiers.ts';

/** The samples that their framework compiles: NestJS has decorators, and Next.js has JSX. */
const COMPILED = /from '@nestjs\/|^\/\/ (?:app\/|lib\/|instrumentation\.ts)/m;

/** The reasons why Node.js cannot load this code. */
function problemsOf(code: string): string[] {
  let stripped: string;
  try {
    const isModule = /^ *(?:import|export|declare) /m.test(code);
    stripped = stripTypeScriptTypes(isModule ? code : `async function excerpt() {\n${code}\n}`);
  } catch (error) {
    return [(error as Error).message];
  }
  // The pages name their JavaScript files `.mjs`, so `.js` can only mean a compiler's output.
  const paths = stripped.match(/(?<=\b(?:from |import[ (])')\.[^']*/g) ?? [];
  const missing = paths.filter((path) => !/\.(?:[cm]?ts|[cm]js)$/.test(path));
  const names = [...stripped.matchAll(/^ *import \{(.*?)\}/gms)].flatMap(
    ([, list]) => list!.match(/\w+(?= *(?:,|\s*$))/g) ?? [],
  );
  const usesOf = (name: string, text: string): number => text.split(new RegExp(`\\b${name}\\b`)).length - 2;
  const types = names.filter((name) => usesOf(name, stripped) === 0 && usesOf(name, code) > 0);
  return [
    ...missing.map((path) => `${path} is not the name of a file`),
    ...types.map((name) => `${name} is imported without "type"`),
    ...(stripped.match(/^ *@\w+/gm) ?? []).map((name) => `${name} is a decorator`),
  ];
}

test('Node.js can load each sample of each page without a compiler', () => {
  const samples = findFiles(/\.md$/).flatMap((page) => {
    const text = readFileSync(new URL(`../../${page}`, import.meta.url), 'utf8');
    return [...text.matchAll(/^( *)```[jt]s\n(.*?)^\1```/gms)].map(({ 2: code = '' }) => ({ page, code }));
  });
  expect(samples.map(({ page }) => page)).toContain('docs/locks.md');

  const problems = samples
    .filter(({ code }) => !COMPILED.test(code))
    .flatMap(({ page, code }) => problemsOf(code).map((problem) => `${page}: ${problem}`));

  expect(problems).toEqual([]);
});

test.each([
  "import { db } from './db.js';",
  "await import('../db');",
  "import { createClient, Client } from 'zkl';\nconst client: Client = createClient();",
  'enum Role { Leader }',
  'class Store { constructor(readonly path: string) {} }',
  '@Injectable()\nclass Store {}',
])('reports %s', (code) => {
  expect(problemsOf(code)).toHaveLength(1);
});
