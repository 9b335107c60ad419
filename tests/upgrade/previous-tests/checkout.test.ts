import { existsSync, mkdirSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, it } from 'vitest';
import { runProgramSync } from '../../../tools/run-program.js';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.js';
import { checkOutTests } from './checkout.js';

const SOURCE = 'packages/a/src';
const importing = (clause: string, specifier: string): string => `import ${clause} from '${specifier}';`;

const PUBLIC_TESTS = {
  'tests/sdk/a.test.ts': '',
  [`${SOURCE}/exported.test.ts`]: importing('{ open as renamed, type Hidden }', './code.js'),
  [`${SOURCE}/helped.test.ts`]: importing('{ helper }', './testing/public.js'),
};
const INTERNAL_TESTS = {
  'tests/fuzz/a.test.ts': '',
  [`${SOURCE}/hidden.test.ts`]: importing('{ open, hidden }', './code.js'),
  [`${SOURCE}/namespace.test.ts`]: importing('* as open', './code.js'),
  [`${SOURCE}/indirect.test.ts`]: importing('{ helper }', './testing/internal.js'),
};
const RELEASE = {
  ...PUBLIC_TESTS,
  ...INTERNAL_TESTS,
  '.gitignore': 'node_modules',
  'README.md': '',
  'packages/a/package.json': JSON.stringify({
    name: '@zkl/a',
    exports: { '.': { '@zkl/source': './src/index.ts' }, './internal': { '@zkl/source': './src/code.ts' } },
  }),
  [`${SOURCE}/index.ts`]: `${importing('{ open }', './code.js')} export { open };`,
  [`${SOURCE}/code.ts`]: 'export const open = 1, hidden = 2;',
  [`${SOURCE}/deleted.ts`]: '',
  [`${SOURCE}/testing/public.ts`]: importing('{ open }', '../code.js'),
  [`${SOURCE}/testing/internal.ts`]: importing('{ hidden }', '@zkl/a/internal'),
};

it("combines a release's public tests with the working tree's product", { tags: ['symlinks'] }, async () => {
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
  const product = [`${SOURCE}/code.ts`, `${SOURCE}/added.ts`];
  const edited = [...product, ...Object.keys(PUBLIC_TESTS), `${SOURCE}/testing/public.ts`, 'README.md'];
  for (const path of edited) writeFileSync(join(root, path), 'edited');
  rmSync(join(root, SOURCE, 'deleted.ts'));

  expect(await checkOutTests(root, 'HEAD', checkout)).toEqual(Object.keys(PUBLIC_TESTS));

  expect(edited.filter((path) => readFileSync(join(checkout, path), 'utf8') === 'edited')).toEqual(product);
  const missing = Object.keys(RELEASE).filter((path) => !existsSync(join(checkout, path)));
  expect(missing).toEqual([...Object.keys(INTERNAL_TESTS), `${SOURCE}/deleted.ts`]);
  expect(runProgramSync('git', ['ls-files', '--deleted'], { cwd: checkout })).toBe('');
  expect(readFileSync(join(checkout, 'node_modules/.package-lock.json'), 'utf8')).toBe('installed');
  expect(realpathSync(join(checkout, 'node_modules/@zkl/a'))).toBe(realpathSync(join(checkout, 'packages/a')));
});
