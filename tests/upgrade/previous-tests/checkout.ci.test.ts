import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { runProgramSync } from '../../../tools/run-program.ts';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { checkOutSamples } from './checkout.ts';

const importing = (specifier: string): string => `import { name } from '${specifier}';`;

const SAMPLE_TESTS = {
  'examples/a/a.test.ts': '',
  'tests/cli/a-page.release.test.ts': importing('../support/helper.js'),
  'tests/cli/readme.test.ts': '',
  'tests/docs/examples.test.ts': '',
  'tests/docs/program.test.ts': 'await readPage(name);',
};
const OTHER_TESTS = {
  'packages/a/src/example.test.ts': '',
  'tests/cli/commands.test.ts': '',
  'tests/docs/reference-pages.test.ts': importing('../../packages/a/src/code.js'),
  'tests/docs/site-pages.test.ts': importing('../../tools/site.js'),
  'tests/lab/page.test.ts': '',
};
const RELEASE = {
  ...SAMPLE_TESTS,
  ...OTHER_TESTS,
  '.gitignore': 'node_modules',
  'docs/tour.md': '',
  'examples/a/main.ts': '',
  'tests/support/helper.ts': '',
  'packages/a/README.md': '',
  'packages/a/src/code.ts': '',
  'packages/a/src/deleted.ts': '',
};

it("combines a release's samples with the working tree's product", { tags: ['symlinks'] }, async () => {
  await using cleanup = new Cleanup();
  const [root, checkout] = [await temporaryDirectory(cleanup), await temporaryDirectory(cleanup)];
  for (const [path, text] of Object.entries(RELEASE)) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }
  mkdirSync(join(root, 'node_modules/@zkl'), { recursive: true });
  symlinkSync('../../packages/a', join(root, 'node_modules/@zkl/a'));
  writeFileSync(join(root, 'node_modules/.package-lock.json'), 'installed');
  for (const args of [['init'], ['add', '.'], ['commit', '--no-gpg-sign', '--message=Release']]) {
    runProgramSync('git', ['-c', 'user.name=Test', '-c', 'user.email=test@example.com', ...args], { cwd: root });
  }
  const product = ['packages/a/src/code.ts', 'packages/a/src/added.ts'];
  const samples = ['docs/tour.md', 'examples/a/main.ts', 'packages/a/README.md', 'tests/support/helper.ts'];
  const edited = [...product, ...samples, ...Object.keys(SAMPLE_TESTS)];
  for (const path of edited) writeFileSync(join(root, path), 'edited');
  rmSync(join(root, 'packages/a/src/deleted.ts'));

  expect(checkOutSamples(root, 'HEAD', checkout)).toEqual(Object.keys(SAMPLE_TESTS));

  expect(edited.filter((path) => readFileSync(join(checkout, path), 'utf8') === 'edited')).toEqual(product);
  const missing = Object.keys(RELEASE).filter((path) => !existsSync(join(checkout, path)));
  expect(missing).toEqual([...Object.keys(OTHER_TESTS), 'packages/a/src/deleted.ts']);
  expect(readFileSync(join(checkout, 'node_modules/.package-lock.json'), 'utf8')).toBe('installed');
  expect(realpathSync(join(checkout, 'node_modules/@zkl/a'))).toBe(realpathSync(join(checkout, 'packages/a')));
});
