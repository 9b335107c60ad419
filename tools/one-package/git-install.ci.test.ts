import { cpSync, mkdtempDisposableSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { unpack } from '../packages.ts';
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

/** Copies the files that the package has without a build. */
function copyUnbuilt(directory: string): void {
  for (const name of ['package.json', 'tools/one-package'])
    cpSync(join(ROOT, name), join(directory, name), { recursive: true });
}

test.each([
  ['--input-type=module', '--eval', "import { createClient } from 'zkl';"],
  ['tools/one-package/zkl.js'],
  ['tools/one-package/zkl-server.js'],
])('without a build, node %s names the cause', async (...args) => {
  using installed = mkdtempDisposableSync(join(tmpdir(), 'zkl-unbuilt-'));
  copyUnbuilt(installed.path);

  await expect(runProgram(process.execPath, args, { cwd: installed.path })).rejects.toThrow(
    /not.built.*ignore-scripts/,
  );
});

test('npm pack leaves `prepare` out of the tarball, and in the repository', async () => {
  using clone = mkdtempDisposableSync(join(tmpdir(), 'zkl-pack-'));
  const [cwd, read] = [clone.path, (name: string) => readFileSync(join(clone.path, name), 'utf8')];
  copyUnbuilt(cwd);
  writeFileSync(join(cwd, 'tools/one-package/build.ts'), "import './pack-manifest.mjs';");
  const manifest = read('package.json');

  await runProgram('npm', ['run', 'prepack'], { cwd });
  expect(read('package.json')).toBe(manifest);
  const pack = ['pack', '--silent', '--ignore-scripts=false'];
  await expect(runProgram('npm', [...pack, '--pack-destination', 'missing'], { cwd })).rejects.toThrow();
  expect(read('package.json')).toBe(manifest);
  const tarball = await runProgram('npm', pack, { cwd });
  unpack(join(cwd, tarball.trim()), join(cwd, 'packed'));

  expect(read('packed/package.json')).not.toContain('"prepare"');
  expect(read('package.json')).toBe(manifest);
  expect(manifest).toContain('"prepare"');
});
