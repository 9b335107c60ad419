import { posix } from 'node:path';
import { PLANTED_BUGS } from './planted-bugs.mjs';

/** @import { PlantedBug } from './planted-bugs.mjs' */

const SOURCES = 'packages/consensus/src/';

/**
 * The function appended to each patched file. It checks whether a planted bug is enabled in this
 * process (see `switchPlantedBugs`).
 */
const PLANTED = `
function planted(bug: string): boolean {
  return (globalThis as { plantedBugs?: ReadonlySet<string> }).plantedBugs?.has(bug) === true;
}
`;

/**
 * Returns a source file's text with its planted bugs injected, or undefined if it has none. A bug
 * whose text does not occur exactly once is left out, so that all other tests can still load the
 * file. plant.ci.test.ts names such a bug.
 *
 * @param {string} path - With forward slashes, as in a URL.
 * @param {string} source
 * @returns {string | undefined}
 */
export function plant(path, source) {
  const bugs = bugsOf(path);
  return bugs.length === 0 ? undefined : inject(bugs, source).code + PLANTED;
}

/**
 * Returns the bugs that {@link plant} leaves out of this file.
 *
 * @param {string} path
 * @param {string} source
 * @returns {PlantedBug[]}
 */
export function staleBugs(path, source) {
  return inject(bugsOf(path), source).stale;
}

/** @param {string} path */
function bugsOf(path) {
  return PLANTED_BUGS.filter(({ file }) => path.endsWith(posix.join(SOURCES, file)));
}

/**
 * @param {readonly PlantedBug[]} bugs
 * @param {string} source
 */
function inject(bugs, source) {
  let code = source;
  const stale = [];
  for (const bug of bugs) {
    const parts = code.split(bug.text);
    if (parts.length === 2) code = parts.join(fitLines(bug.planted, bug.text.split('\n').length));
    else stale.push(bug);
  }
  return { code, stale };
}

/**
 * Joins or adds lines until the code has as many as the text that it replaces. Stack traces and
 * breakpoints then have the source's line numbers in every loader, without a source map.
 *
 * @param {string} code
 * @param {number} count
 * @returns {string}
 */
function fitLines(code, count) {
  const lines = code.split('\n');
  if (lines.length <= count) return code + '\n'.repeat(count - lines.length);
  const joined = lines.splice(0, lines.length - count).map((line) => line.replace(/(?:^|\s)\/\/.*/, ''));
  return [...joined, lines.join('\n')].join(' ');
}
