/**
 * What zkl shows of an application's error: its name, message, code, stack and causes. Other
 * properties can hold credentials, as the request in an error of axios does. No export throws,
 * because a job's failure must be recorded whatever the getters of its error do.
 */
import { isZklError, makeError } from './api/zkl-error.js';
import { ifPermitted } from './if-permitted.js';
import { show } from './options/validate.js';

type Fields = Readonly<Record<string, unknown>>;

/** What stands for the message in the objects that HTTP clients and drivers throw. */
const SUMMARY_FIELDS = ['name', 'code', 'status', 'statusCode', 'statusText', 'error', 'reason'];
/** Causes can form a cycle. */
const DEPTH_MAX = 4;
const LISTED_MAX = 5;

/** A function can throw any value. The cause matters, because `fetch` only says that it failed. */
export function errorText(error: unknown, depth = 0): string {
  const cause = ifPermitted(() => (error as Fields | undefined)?.['cause']);
  return messageOf(error) + (cause === undefined || depth > 1 ? '' : `: ${errorText(cause, depth + 1)}`);
}

/** The message of a thrown value, or else its code or a description. */
export function messageOf(error: unknown): string {
  return ifPermitted(() => describe(error)) ?? 'a value that cannot be read';
}

function describe(error: unknown): string {
  const fields = Object(error) as Fields;
  const text = [error, fields['message'], fields['code']].find((each) => typeof each === 'string' && each !== '');
  if (text !== undefined || fields !== error) return (text as string | undefined) ?? show(error);
  const summary = SUMMARY_FIELDS.flatMap((name) => {
    const value = (fields[name] as Fields | undefined)?.['message'] ?? fields[name];
    return isScalar(value) ? `${name} ${show(value)}` : [];
  });
  const parts = summary.length > 0 ? summary : Object.keys(fields).slice(0, LISTED_MAX);
  return parts.length > 0 ? `${show(error)} with ${parts.join(', ')}` : show(error);
}

/** A copy of a thrown value that any logger may print whole. */
export function loggableError(error: unknown, depth = 0): unknown {
  if (Object(error) !== error) return error;
  return ifPermitted(() => copyOf(error, depth)) ?? messageOf(error);
}

function copyOf(error: unknown, depth: number): object {
  const { name, code, stack, cause, errors } = error as Fields;
  const inner = (each: unknown): unknown => (depth < DEPTH_MAX ? loggableError(each, depth + 1) : messageOf(each));
  const message = messageOf(error);
  const options = cause === undefined ? undefined : { cause: inner(cause) };
  if (isZklError(error)) {
    if (options?.cause === cause) return error;
    const fields: Pick<typeof error, 'code' | 'outcome'> = error;
    return Object.assign(makeError({ ...fields, message, ...options }), { message, stack });
  }
  const copy =
    name === 'AggregateError' && Array.isArray(errors)
      ? new AggregateError(errors.slice(0, LISTED_MAX).map(inner), message, options)
      : new Error(message, options);
  if (typeof name === 'string' && name !== copy.name) copy.name = name;
  copy.stack = typeof stack === 'string' ? stack : String(copy);
  return Object.assign(copy, isScalar(code) && { code });
}

function isScalar(value: unknown): boolean {
  return typeof value === 'number' || (typeof value === 'string' && value !== '');
}
