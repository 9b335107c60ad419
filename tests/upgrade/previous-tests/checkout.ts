/** Combines the tests of a release with the product of the working tree. */
import { cpSync, existsSync, mkdirSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { sourcesOf } from '../../../tools/one-package/entries.js';
import { publicPackages } from '../../../tools/packages.js';
import { runProgramSync } from '../../../tools/run-program.js';
import { selectPublicTests } from './selection.js';

const TEST = /\.test\.tsx?$/;
const TEST_SUPPORT = /^(?:tests\/|vitest\.config\.ts$|tools\/test(?:-|ing\/))|\/(?:testdata|__snapshots__)\//;
/** Users have copied the programs of the release's manual and examples, which must still work. */
const MANUAL = /^(?:docs|examples)\/|\.md$/;
const HELPER_DIRECTORY = /^packages\/[^/]+\/src\/testing\//;

/**
 * Checks out a commit of the repository at `root` into an empty directory, and replaces its product
 * by that of the working tree. Deletes the tests of internals.
 *
 * @returns The remaining test files.
 */
export async function checkOutTests(root: string, commit: string, directory: string): Promise<string[]> {
  // A clone instead of an archive, because some tests build earlier releases from the history.
  runProgramSync('git', ['clone', '--shared', '--no-checkout', root, directory]);
  runProgramSync('git', ['checkout', '--detach', commit], { cwd: directory });
  const released = filesOf(directory);
  const tests = released.filter((path) => TEST.test(path));
  const selected = await selectPublicTests(directory, tests);

  const entries = [...sourcesOf(publicPackages(root)).values()];
  const isProduct = (path: string): boolean => {
    if (TEST.test(path) || TEST_SUPPORT.test(path) || MANUAL.test(path)) return false;
    // Some packages publish their helpers.
    const helpers = HELPER_DIRECTORY.exec(path)?.[0];
    return helpers === undefined || entries.some((entry) => entry.startsWith(helpers));
  };
  for (const path of tests.filter((test) => !selected.includes(test))) rmSync(join(directory, path));
  for (const path of released.filter(isProduct)) rmSync(join(directory, path));
  for (const path of filesOf(root).filter(isProduct)) cpSync(join(root, path), join(directory, path));
  // Some tests read every file that git lists.
  runProgramSync('git', ['add', '--all'], { cwd: directory });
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
      // Without it, a test of `npm start` reinstalls the dependencies while other tests use them.
      cpSync(join(from, name), join(to, name));
    } else if (!name.startsWith('.')) {
      symlinkSync(join(from, name), join(to, name));
    }
  }
}
