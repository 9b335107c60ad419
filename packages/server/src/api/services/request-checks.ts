import { isValidPath, type Command } from '@zkl/state-machine';
import { findPathProblem } from '@zkl/wire';
import { rejected, shownPath, type Failure } from '../../base/errors/request-failure.ts';

/**
 * Returns the first of `failures` that is defined, or else the command. Requests are validated here
 * so that malformed ones never take up space in the log.
 */
export function checked(failures: readonly (Failure | undefined)[], command: Command): Command | Failure {
  return failures.find((failure) => failure !== undefined) ?? command;
}

/** Returns VALUE_TOO_LARGE if the value exceeds the limit. */
export function valueFailure(
  value: Uint8Array | undefined,
  valueBytesMax: number,
  path: string | undefined,
): Failure | undefined {
  if (value === undefined || value.byteLength <= valueBytesMax) return undefined;
  return rejected('VALUE_TOO_LARGE', {
    path,
    message: `The value has ${value.byteLength} bytes, and the limit is ${valueBytesMax}.`,
  });
}

/**
 * Returns BAD_ARGUMENTS if the path is invalid. The path of a `sequential` znode is a prefix, and
 * so may end with a slash.
 */
export function pathFailure(path: string, sequential: boolean): Failure | undefined {
  if (isValidPath(path, sequential)) return undefined;
  const problem = findPathProblem(path, sequential) ?? 'is too long for a sequence number';
  return rejected('BAD_ARGUMENTS', { path: shownPath(path), message: `The path ${problem}.` });
}
