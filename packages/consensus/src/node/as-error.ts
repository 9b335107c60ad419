import { classOf } from './argument-checks.ts';

/** Converts any thrown value to an Error. */
export function asError(thrown: unknown): Error {
  return thrown instanceof Error || classOf(thrown) === 'Error' ? (thrown as Error) : new Error(String(thrown));
}
