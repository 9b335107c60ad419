import { inspect } from 'node:util';
import { ServerError, type ServerErrorCode } from '../base/errors/server-error.ts';
import { OptionError, type OptionProblem } from '../options/option-error.ts';
import { LeaveError } from '../replica/leave-cluster.ts';

/** Ends a chain of causes that is circular. */
const CAUSES_MAX = 8;

/** The exported error classes, with the arguments of their constructors. */
type ErrorClass =
  | { readonly kind: 'option'; readonly problems: readonly OptionProblem[] }
  | { readonly kind: 'server'; readonly code: ServerErrorCode }
  | ({ readonly kind: 'leave' } & Pick<LeaveError, 'code' | 'outcome'>)
  | { readonly kind: 'other' };

/** An error on its way between processes. Node.js would drop its class and its `code`. */
export interface SerializedError {
  readonly class: ErrorClass;
  readonly properties: Readonly<Record<string, unknown>>;
  readonly cause: SerializedError | undefined;
}

export function serializeError(thrown: unknown, depth = 0): SerializedError {
  const error = Error.isError(thrown) ? thrown : new Error(inspect(thrown));
  const { name, message, stack, cause, ...own } = error;
  const properties = Object.fromEntries(Object.entries(own).map(([key, value]) => [key, sendable(value)]));
  return {
    class: classOf(error),
    properties: { ...properties, name, message, stack },
    cause: cause === undefined || depth === CAUSES_MAX ? undefined : serializeError(cause, depth + 1),
  };
}

export function deserializeError(plain: SerializedError): Error {
  const error = Object.assign(construct(plain.class), plain.properties);
  if (plain.cause === undefined) return error;
  return Object.defineProperty(error, 'cause', {
    value: deserializeError(plain.cause),
    writable: true,
    configurable: true,
  });
}

/** Returns the value, or its description if it cannot be sent to another process. */
export function sendable(value: unknown): unknown {
  try {
    return typeof value === 'string' || typeof value === 'number' ? value : structuredClone(value);
  } catch {
    return inspect(value);
  }
}

function classOf(error: Error): ErrorClass {
  if (error instanceof OptionError) return { kind: 'option', problems: error.problems };
  if (error instanceof ServerError) return { kind: 'server', code: error.code };
  if (error instanceof LeaveError) return { kind: 'leave', code: error.code, outcome: error.outcome };
  return { kind: 'other' };
}

function construct(given: ErrorClass): Error {
  if (given.kind === 'option') return new OptionError(given.problems);
  if (given.kind === 'server') return new ServerError(given.code, '');
  return given.kind === 'leave' ? new LeaveError(given) : new Error('');
}
