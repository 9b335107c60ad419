import { posix } from 'node:path';
import { PLANTED_BUGS } from './planted-bugs.mjs';

const SOURCES = 'packages/consensus/src/';

/** Asks the switches of this process. They are set while it runs: see `switchPlantedBugs`. */
const PLANTED = `
function planted(bug: string): boolean {
  return (globalThis as { plantedBugs?: ReadonlySet<string> }).plantedBugs?.has(bug) === true;
}
`;

/**
 * The text of a source with its bugs planted; undefined when it has none.
 *
 * @param {string} path - With slashes, as in a URL.
 * @param {string} source
 * @returns {string | undefined}
 * @throws {Error} When a text to be replaced does not stand in it exactly once: the table is to
 *   follow the source.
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
    result = parts.join(planted);
  }
  return result + PLANTED;
}
