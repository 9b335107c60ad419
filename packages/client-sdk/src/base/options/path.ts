import { PATH_BYTES_MAX, PATH_DEPTH_MAX } from '@zkl/wire';
import { badArguments, show } from './validate.js';

/** The characters that ZooKeeper forbids in names. They include lone and paired surrogates. */
// eslint-disable-next-line no-control-regex -- control characters are what it looks for
const FORBIDDEN = /[\u0000-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/;

/**
 * Matches a segment that is empty, `.` or `..`. One regex test is used because splitting every path
 * would cost more than the rest of a call.
 */
const ODD_NAME = /\/\.{0,2}(?:\/|$)/;

const encoder = new TextEncoder();

/**
 * Validates a path by the server's rules before it is sent.
 *
 * @param path - An absolute path, such as `/a/b`.
 * @param prefix - The path is the prefix of a sequential znode, and so may end with `/`.
 * @throws {@link BadArgumentsError}
 */
export function requirePath(path: unknown, prefix = false): string {
  if (typeof path !== 'string') throw badArguments(`Invalid path: ${show(path)}`, 'Pass a string');
  const problem = findPathProblem(path, prefix);
  if (problem === undefined) return path;
  throw badArguments(`The path ${show(path)} ${problem}`, undefined, path);
}

/** Says why a path is invalid, such as `has an empty segment`; undefined if it is valid. */
export function findPathProblem(path: string, prefix = false): string | undefined {
  if (!path.startsWith('/')) return 'does not start with /';
  if (FORBIDDEN.test(path)) return 'has a character that is not allowed';
  // A character takes at most three bytes, so most paths need not be encoded for this check.
  if (path.length * 3 > PATH_BYTES_MAX && encoder.encode(path).byteLength > PATH_BYTES_MAX) {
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
