/**
 * What zkl shows of an application's error: its class name, message, code, stack and causes, with
 * their addresses and commands redacted. Other properties can hold credentials, as the request in
 * an error of axios does. No export throws, because a job's failure must be recorded whatever the
 * getters of its error do.
 */
import { isZklError, makeError } from '../api/zkl-error.ts';
import { ifPermitted } from '../runtime/try-node-api.ts';
import { describeValue } from '../options/validate.ts';
import { redactAddresses, redactStack } from './redact-addresses.ts';
import { redactCommands } from './redact-commands.ts';

type Fields = Readonly<Record<string, unknown>>;

/** What stands for the message in the objects that HTTP clients and drivers throw. */
const SUMMARY_FIELDS = ['name', 'code', 'status', 'statusCode', 'statusText', 'error', 'reason'];
/** Causes can form a cycle. */
const DEPTH_MAX = 4;
const LISTED_MAX = 5;
const UNREADABLE = 'a value that cannot be read';

/** A function can throw any value. The cause matters, because `fetch` only says that it failed. */
export function errorText(error: unknown, depth = 0): string {
  const cause = ifPermitted(() => (error as Fields | undefined)?.['cause']);
  if (cause === undefined || depth > 1) return messageOf(error);
  const causeText = errorText(cause, depth + 1);
  // got gives its HTTP errors an empty object as their cause.
  return causeText === describeValue({}) ? messageOf(error) : `${messageOf(error)}: ${causeText}`;
}

/** The message of a thrown value, or else its code or a description. */
export function messageOf(error: unknown): string {
  return ifPermitted(() => redactText(describe(error, redacted), error)) ?? UNREADABLE;
}

/** Removes the parts of addresses and commands that can be credentials from a text of `error`. */
export function redactText(text: string, error?: unknown): string {
  return redactAddresses(redactCommands(text, error));
}

/** The redacted stack of a thrown value. */
export function stackOf(error: unknown): string | undefined {
  const stack = ifPermitted(() => (error as Fields | undefined)?.['stack']);
  return typeof stack === 'string' ? redactStack(redactCommands(stack, error)) : undefined;
}

/** Like {@link messageOf} without redaction, for an error that is thrown to the application. */
export function wholeMessageOf(error: unknown): string {
  return ifPermitted(() => describe(error, (field) => field)) ?? UNREADABLE;
}

/** @param prepare - Runs before a field is shortened, which could cut a password from its `@`. */
function describe(error: unknown, prepare: (field: unknown) => unknown): string {
  const fields = Object(error) as Fields;
  const text = [error, fields['message'], fields['code']].find((each) => typeof each === 'string' && each !== '');
  if (text !== undefined || fields !== error) return (text as string | undefined) ?? describeValue(error);
  const summary = SUMMARY_FIELDS.flatMap((name) => {
    const value = (fields[name] as Fields | undefined)?.['message'] ?? fields[name];
    return isScalar(value) ? `${name} ${describeValue(prepare(value))}` : [];
  });
  const parts = summary.length > 0 ? summary : Object.keys(fields).slice(0, LISTED_MAX);
  return parts.length > 0 ? `${describeValue(error)} with ${parts.join(', ')}` : describeValue(error);
}

/** A copy of a thrown value that any logger may print whole. */
export function loggableError(error: unknown, depth = 0): unknown {
  if (Object(error) !== error) return redacted(error);
  return ifPermitted(() => copyOf(error, depth)) ?? messageOf(error);
}

function copyOf(error: unknown, depth: number): object {
  const { name, code, cause, errors, constructor } = error as Fields;
  const stack = stackOf(error);
  const inner = (each: unknown): unknown => (depth < DEPTH_MAX ? loggableError(each, depth + 1) : messageOf(each));
  const message = messageOf(error);
  const options = cause === undefined ? undefined : { cause: inner(cause) };
  if (isZklError(error)) {
    if (options?.cause === cause && message === error.message) return error;
    const fields: Pick<typeof error, 'code' | 'outcome'> = error;
    return Object.assign(makeError({ ...fields, message, ...options }), { message, stack, path: redacted(error.path) });
  }
  const copy =
    name === 'AggregateError' && Array.isArray(errors)
      ? new AggregateError(errors.slice(0, LISTED_MAX).map(inner), message, options)
      : new Error(message, options);
  if (typeof name === 'string' && name !== copy.name) copy.name = name;
  if (stack !== undefined && typeof constructor === 'function') {
    // pino shows the name of the constructor, and other loggers `name`, which few classes set.
    Object.defineProperty(copy, 'constructor', { value: constructor, writable: true, configurable: true });
    if (name === 'Error' && !/^(Error|Object|)$/.test(constructor.name)) copy.name = constructor.name;
  }
  copy.stack = stack ?? String(copy);
  return Object.assign(copy, isScalar(code) && { code: redacted(code) });
}

function redacted(value: unknown): unknown {
  return typeof value === 'string' ? redactText(value) : value;
}

function isScalar(value: unknown): boolean {
  return typeof value === 'number' || (typeof value === 'string' && value !== '');
}
