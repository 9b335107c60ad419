import { makeError, type ZklError } from '../api/zkl-error.ts';

/** The error for an invalid argument or option. Nothing was sent. */
export function badArguments(message: string, hint?: string, path?: string): ZklError {
  return makeError({ code: 'BAD_ARGUMENTS', message, outcome: 'rejected', hint, path });
}

/** Validates an optional integer within a range. @throws {@link BadArgumentsError} */
export function integerOption(name: string, value: unknown, least: number, most: number, fallback: number): number {
  if (value === undefined) return fallback;
  if (typeof value === 'number' && Number.isInteger(value) && value >= least && value <= most) return value;
  throw badArguments(`Invalid ${name}: ${describeValue(value)}`, `Pass an integer from ${least} to ${most}`);
}

/** Validates an optional boolean. @throws {@link BadArgumentsError} */
export function flag(name: string, value: unknown, fallback: boolean): boolean {
  if (value === undefined) return fallback;
  if (typeof value === 'boolean') return value;
  throw badArguments(`Invalid ${name}: ${describeValue(value)}`, 'Pass true or false');
}

/** Validates an optional zxid, which defaults to 0n. @throws {@link BadArgumentsError} */
export function zxid(name: string, value: unknown): bigint {
  if (value === undefined) return 0n;
  if (typeof value === 'bigint' && value >= 0n && value < 1n << 64n) return value;
  throw badArguments(`Invalid ${name}: ${describeValue(value)}`, 'Pass the zxid of a result, a bigint');
}

/**
 * Rejects unknown option names, so that a typo is not ignored.
 *
 * @throws {@link BadArgumentsError}
 */
export function onlyKnown(what: string, given: object, known: readonly string[]): void {
  for (const name of Object.keys(given)) {
    if (!known.includes(name))
      throw badArguments(`${what} has no option ${describeValue(name)}`, `Valid options: ${known.join(', ')}`);
  }
}

/** Formats a value for an error message: short, and on one line. */
export function describeValue(value: unknown): string {
  if (typeof value === 'bigint') return `${value}n`;
  if (typeof value === 'function') return 'a function';
  if (Array.isArray(value)) return `an array of length ${value.length}`;
  if (typeof value === 'object' && value !== null) return kindOf(value);
  const text = typeof value === 'string' ? JSON.stringify(value) : String(value);
  return text.length > 100 ? `${text.slice(0, 99)}…` : text;
}

function kindOf(value: object): string {
  const name: unknown = (value.constructor as { name?: unknown } | undefined)?.name;
  return typeof name !== 'string' || name === '' || name === 'Object' ? 'an object' : `an instance of ${name}`;
}
