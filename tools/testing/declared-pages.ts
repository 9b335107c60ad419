/**
 * Fails a test file that reads a page which its Nx project does not declare, because `nx affected`
 * would not run that test when the page changes. It sees only reads in the test's own process.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { relative, resolve, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterAll, expect } from 'vitest';
import { undeclaredPages } from './undeclared-pages.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));
const fromRoot = (path: string): string => relative(ROOT, path).replaceAll(sep, '/');

/** This module runs again for each test file of a process, but must replace each function once. */
const PAGES_READ = Symbol.for('zkl.pagesRead');
const pagesRead = ((globalThis as { [PAGES_READ]?: Set<string> })[PAGES_READ] ??= recordPages());

function recordPages(): Set<string> {
  const pages = new Set<string>();
  const record = (owner: object, name: string): void => {
    const original = Reflect.get(owner, name) as (...args: unknown[]) => unknown;
    const apply: ProxyHandler<typeof original>['apply'] = (_, self, args: unknown[]) => {
      const path = args[0] instanceof URL && args[0].protocol === 'file:' ? fileURLToPath(args[0]) : args[0];
      if (typeof path === 'string' && path.endsWith('.md')) pages.add(fromRoot(resolve(path)));
      return Reflect.apply(original, self, args);
    };
    Reflect.set(owner, name, new Proxy(original, { apply }));
  };
  for (const name of ['readFileSync', 'readFile', 'createReadStream']) record(fs, name);
  record(fs.promises, 'readFile');
  syncBuiltinESMExports();
  return pages;
}

const testFile = fromRoot(expect.getState().testPath!);
pagesRead.clear();

// Failing the read itself would not be enough, because a test may catch that error.
afterAll(() => {
  const problem = undeclaredPages(testFile, [...pagesRead]);
  if (problem !== undefined) throw new Error(problem);
});
