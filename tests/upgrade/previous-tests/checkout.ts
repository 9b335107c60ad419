/** Combines the samples of a release, and their tests, with the product of the working tree. */
import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { runProgramSync } from '../../../tools/run-program.ts';

const TEST = /\.test\.[cm]?[jt]sx?$/;
/** The samples, and their tests with helpers. All other files come from the working tree. */
const FROM_RELEASE = /^(?:docs|examples|tests)\/|\.md$/;
const SAMPLES_NAME = /^examples\/|^tests\/(?:cli|docs)\/.*(?:page|readme|example)/;
const SOURCE_IMPORT = /from '(?:\.\.\/)+(?:packages|tools)\//;

/** Whether a test compiles or runs samples. See docs/internals/releases.md for the rule. */
function testsSamples(path: string, code: string): boolean {
  const readsPage = path.startsWith('tests/docs/') && code.includes('readPage(');
  return (SAMPLES_NAME.test(path) || readsPage) && !SOURCE_IMPORT.test(code);
}

/**
 * Checks out a commit of the repository at `root` into an empty directory, and replaces its product
 * by that of the working tree. Deletes all tests but those of samples.
 *
 * @returns The remaining test files.
 */
export function checkOutSamples(root: string, commit: string, directory: string): string[] {
  runProgramSync('git', ['clone', '--shared', '--no-checkout', root, directory]);
  runProgramSync('git', ['checkout', '--detach', commit], { cwd: directory });
  const selected: string[] = [];
  for (const path of filesOf(directory)) {
    const file = join(directory, path);
    if (TEST.test(path) && testsSamples(path, readFileSync(file, 'utf8'))) selected.push(path);
    else if (TEST.test(path) || !FROM_RELEASE.test(path)) rmSync(file);
  }
  for (const path of filesOf(root)) {
    if (!TEST.test(path) && !FROM_RELEASE.test(path)) cpSync(join(root, path), join(directory, path));
  }
  linkDependencies(join(root, 'node_modules'), join(directory, 'node_modules'));
  return selected;
}

function filesOf(root: string): string[] {
  return runProgramSync('git', ['ls-files', '-z', '--cached', '--others', '--exclude-standard'], { cwd: root })
    .split('\0')
    .filter((path) => path !== '' && existsSync(join(root, path)));
}

function linkDependencies(from: string, to: string): void {
  mkdirSync(to);
  for (const name of readdirSync(from)) {
    if (name === '@zkl' || name === '.bin') {
      // These hold relative links, whose copies lead to the workspaces of the new checkout.
      cpSync(join(from, name), join(to, name), { recursive: true, verbatimSymlinks: true });
    } else if (name === '.package-lock.json') {
      // Without it, an example's `npm run setup` reinstalls the dependencies under the other tests.
      cpSync(join(from, name), join(to, name));
    } else if (!name.startsWith('.')) {
      symlinkSync(join(from, name), join(to, name));
    }
  }
}
