import { show } from './options/validate.js';

/** A function can throw any value. The cause matters, because `fetch` only says that it failed. */
export function errorText(error: unknown, depth = 0): string {
  const { message, code, cause } = Object(error) as Readonly<Record<string, unknown>>;
  const text = [error, message, code].find((each): each is string => typeof each === 'string' && each !== '');
  return (text ?? show(error)) + (cause === undefined || depth > 1 ? '' : `: ${errorText(cause, depth + 1)}`);
}
