/** Selects the sources to mutate, and the tests to run. */
import { readFileSync } from 'node:fs';
import { findFiles, findTestFiles, projectOf, tierOf } from '../test-tiers.js';

/** Code outside consensus where a bug loses data, gives a lock two holders or grants access. */
export const DEFAULT_PATHS = [
  'packages/log-store/src',
  'packages/state-machine/src',
  'packages/server/src/coordination',
  'packages/server/src/security',
  'packages/client-sdk/src/client/session',
  'packages/client-sdk/src/recipes',
];

const NOT_PRODUCT = /\.(?:test|bench|d)\.ts$|\/src\/(?:testing|gen)\//;
/** Other processes have no mutants. */
const STARTS_PROCESSES = /from '[^']*(?:child_process|process-cluster|server-process|start-program)/;

const isBelow = (file: string, paths: readonly string[]): boolean => paths.some((path) => file.startsWith(path));

export function findSources(paths: readonly string[]): string[] {
  return findFiles(/^packages\/[^/]+\/src\/.*\.ts$/).filter((file) => isBelow(file, paths) && !NOT_PRODUCT.test(file));
}

/** The quick tests in `tests/` and below the paths' directories, or those below `testPaths`. */
export function findTests(paths: readonly string[], testPaths?: readonly string[]): string[] {
  const defaults = ['tests/', ...paths.map((path) => path.replace(/[^/]+\.ts$/, ''))];
  return findTestFiles()
    .filter((file) => (testPaths ? isBelow(file, testPaths) : isBelow(file, defaults) && tierOf(file) === 'quick'))
    .filter((file) => !['isolated', 'sources'].includes(projectOf(file)))
    .filter((file) => !file.startsWith('tests/') || !STARTS_PROCESSES.test(readFileSync(file, 'utf8')));
}
