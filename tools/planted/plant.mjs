import { posix } from 'node:path';
import { PLANTED_BUGS } from './planted-bugs.mjs';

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
 * Returns a source file's text with its planted bugs injected, or undefined if it has none.
 *
 * @param {string} path - With forward slashes, as in a URL.
 * @param {string} source
 * @returns {string | undefined}
 * @throws {Error} If a text to replace does not occur exactly once. Update planted-bugs.mjs then.
 */
export function plant(path, source) {
  const bugs = PLANTED_BUGS.filter(({ file }) => path.endsWith(posix.join(SOURCES, file)));
  if (bugs.length === 0) return undefined;
  let result = source;
  for (const { file, text, planted } of bugs) {
    const parts = result.split(text);
    if (parts.length !== 2) {
      throw new Error(`${file} has this ${parts.length - 1} times, and planted-bugs.mjs wants it once: ${text}`);
    }
    result = parts.join(fitLines(planted, text.split('\n').length));
  }
  return result + PLANTED;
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
