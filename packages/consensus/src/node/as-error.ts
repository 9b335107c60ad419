import { classOf } from './argument-checks.ts';

/** Converts any thrown value to an Error. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error || classOf(thrown) === 'Error' ? (thrown as Error) : new Error(String(thrown));
}

/** Returns the `code` of any thrown value, if it has one. */
export function codeOf(thrown: unknown): unknown {
  return typeof thrown === 'object' && thrown !== null && 'code' in thrown ? thrown.code : undefined;
}
