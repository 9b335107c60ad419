import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';

const literal = (path: string): string => JSON.stringify(resolve(path));

const CONFIG = `
import { RepeatReporter } from ${literal('tools/testing/first-seed.ts')};
const setupFiles = [${literal('tools/testing/declared-pages.ts')}];
const reporters = ['default', new RepeatReporter(33, 'ci')];
export default { test: { globals: true, testTimeout: 0, hookTimeout: 0, setupFiles, reporters } };`;

const TESTS = `
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { pathToFileURL } from 'node:url';
readFileSync(${literal('README.md')});
it('reads', () => readFile(pathToFileURL(${literal('docs/tour.md')})).catch(() => undefined));`;

it('a file that reads undeclared pages fails, and the run says how to repeat it', () => {
  const cwd = mkdtempSync(join(tmpdir(), 'zkl-pages-'));
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  writeFileSync(join(cwd, 'vitest.config.mjs'), CONFIG);
  writeFileSync(join(cwd, 'a.test.mjs'), TESTS);
  const args = [resolve('node_modules/vitest/vitest.mjs'), 'run'];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd, encoding: 'utf8' });
  expect(stderr).toContain('"{workspaceRoot}/README.md", "{workspaceRoot}/docs/tour.md"');
  expect(stdout).toContain('FIRST_SEED=33 npx vitest run a.test.mjs\n');
  expect(status).toBe(1);
});
