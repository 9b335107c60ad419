import { PATH_BYTES_MAX, PATH_DEPTH_MAX } from '../limits.ts';
import { utf8Length } from '../encoding/utf8.ts';

/** The characters that ZooKeeper forbids in names. They include lone and paired surrogates. */
// eslint-disable-next-line no-control-regex -- control characters are what it looks for
const FORBIDDEN = /[\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/;
const CHARACTER_RULE =
  'a name may have any Unicode character below U+FFF0, except control and private-use characters. That excludes most emoji';

/**
 * Matches a segment that is empty, `.` or `..`. One regex test is used because splitting every path
 * would cost more than the rest of a call.
 */
const ODD_NAME = /\/\.{0,2}(?:\/|$)/;

/**
 * Says why a path is invalid, such as `has an empty segment`; undefined if it is valid.
 *
 * @param prefix - The path is the prefix of a sequential znode, and so may end with `/`.
 */
export function findPathProblem(path: string, prefix = false): string | undefined {
  if (!path.startsWith('/')) return 'does not start with /';
  const at = path.search(FORBIDDEN);
  if (at >= 0) return `has the character ${describe(path.codePointAt(at)!)}, which is not allowed: ${CHARACTER_RULE}`;
  // A character takes at most three bytes, so most paths need not be encoded for this check.
  if (path.length * 3 > PATH_BYTES_MAX && utf8Length(path) > PATH_BYTES_MAX) {
    return `is longer than ${PATH_BYTES_MAX} bytes`;
  }
  if (path.length > 2 * PATH_DEPTH_MAX && path.split('/').length > PATH_DEPTH_MAX + 1)
    return `has more than ${PATH_DEPTH_MAX} segments`;
  if (path === '/') return undefined;
  const whole = prefix && path.endsWith('/') ? path.slice(0, -1) : path;
  if (!ODD_NAME.test(whole)) return undefined;
  if (whole.endsWith('/')) return 'ends with /';
  for (const name of whole.slice(1).split('/')) {
    if (name === '') return 'has an empty segment';
    if (name === '.' || name === '..') return `has the segment ${name}, which is not allowed`;
  }
  return undefined;
}

/** Such as `🎉 (U+1F389)`. A character that could not be seen has only its number. */
function describe(codePoint: number): string {
  const character = String.fromCodePoint(codePoint);
  const number = `U+${codePoint.toString(16).toUpperCase().padStart(4, '0')}`;
  return /\p{C}/u.test(character) ? number : `${character} (${number})`;
}
