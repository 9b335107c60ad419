import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { runProgram } from '../run-program.ts';

const ROOT = fileURLToPath(new URL('../..', import.meta.url));

test.skipIf(process.platform === 'win32')("npm's temporary clone gets no test tools", { timeout: 60_000 }, async () => {
  const cache = mkdtempSync(join(tmpdir(), 'zkl-npm-'));
  onTestFinished(() => rmSync(cache, { recursive: true }));
  const clone = join(cache, '_cacache', 'tmp', 'git-clone1');
  const files = await runProgram('git', ['ls-files', '*package.json', 'package-lock.json'], { cwd: ROOT });
  for (const file of files.trim().split('\n')) cpSync(join(ROOT, file), join(clone, file));

  // Without a registry, this fails if a remaining workspace depends on an excluded one.
  const flags = ['--dry-run', '--offline', '--cache', cache, '--ignore-scripts', '--include=dev', '--loglevel=notice'];
  const plan = await runProgram('npm', ['install', ...flags], { cwd: clone });

  expect(plan).toMatch(/^add tsup /m);
  expect(plan).not.toMatch(/^add (?:nx|vitest|rolldown|rxjs|fastify|@bufbuild\/buf) /m);
});
