import { findPathProblem } from '@zkl/wire';
import { badArguments, describeValue } from './validate.ts';

/**
 * Validates a path by the server's rules before it is sent.
 *
 * @param path - An absolute path, such as `/a/b`.
 * @param prefix - The path is the prefix of a sequential znode, and so may end with `/`.
 * @throws {@link BadArgumentsError}
 */
export function requirePath(path: unknown, prefix = false): string {
  if (typeof path !== 'string') throw badArguments(`Invalid path: ${describeValue(path)}`, 'Pass a string');
  const problem = findPathProblem(path, prefix);
  if (problem === undefined) return path;
  throw badArguments(`The path ${describeValue(path)} ${problem}`, undefined, path);
}
