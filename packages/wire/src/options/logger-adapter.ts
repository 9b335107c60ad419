/** Adapts the application's logger for clients and servers, so that both take the same ones. */
import { isError } from './is-error.ts';
import { callGuarded } from './call-guarded.ts';

type Level = 'debug' | 'info' | 'warn' | 'error' | 'fatal';
type Methods = Readonly<Record<string, ((...values: unknown[]) => unknown) | undefined>>;

/** Writes one line. It never throws. */
export type LoggerAdapter = (level: Level, fields: { readonly event: string }, message?: string) => void;

export const LOGGERS_HINT = 'Pass console, a logger of pino, winston or NestJS, or false';

/** For each level, the methods that may write it, best first. */
const METHODS: Readonly<Record<Level, readonly string[]>> = {
  debug: ['debug'],
  info: ['info', 'log'],
  warn: ['warn'],
  error: ['error', 'warn'],
  fatal: ['fatal', 'error', 'warn'],
};

/**
 * @param onFailure - Receives an exception or a rejection of the logger, and the lost message.
 * @returns Undefined if the value is not a logger.
 */
export function toLoggerAdapter(
  given: unknown,
  onFailure: (error: unknown, message: string) => void,
): LoggerAdapter | undefined {
  const logger = Object(given) as Methods;
  const methodOf = (level: Level): string | undefined =>
    METHODS[level].find((name) => typeof logger[name] === 'function');
  if (methodOf('info') === undefined || methodOf('warn') === undefined) return undefined;
  const argumentsOf = methodOf('info') === 'log' ? forNest : 'transports' in logger ? forWinston : forPino;
  return (level, fields, message = fields.event) => {
    const method = methodOf(level);
    if (method === undefined) return;
    callGuarded(
      () => logger[method]!(...argumentsOf(fields, message)),
      (error) => onFailure(error, message),
    );
  };
}

/**
 * An unknown logger that expects its message first finds it in the fields. It is not enumerable
 * there, so that pino and `console` print it once.
 */
function forPino(fields: object, message: string): unknown[] {
  return [
    Object.defineProperty({ ...fields }, 'message', { value: message, writable: true, configurable: true }),
    message,
  ];
}

/** With two arguments, winston would read a `%` in the message as a format, and drop the fields. */
function forWinston(fields: object, message: string): unknown[] {
  return [{ ...(JSON.parse(toJson(fields)) as object), message }];
}

/** Nest prints each further argument as a line of its own. */
function forNest(fields: object, message: string): unknown[] {
  return [`${message} ${toJson(fields)}`];
}

/**
 * Plain JSON rejects BigInts, and omits the message of an error. An error's own `toJSON` is
 * ignored, because it may return credentials.
 */
function toJson(fields: object): string {
  const seen = new Set<Error>();
  return JSON.stringify(fields, function (this: Readonly<Record<string, unknown>>, key, value: unknown) {
    const original = this[key];
    if (!isError(original)) return typeof value === 'bigint' ? String(value) : value;
    const { name, code, message, stack, cause, errors } = original as AggregateError & { code?: unknown };
    // Causes can form a cycle.
    if (seen.has(original)) return message;
    seen.add(original);
    return { name, code, message, stack, cause, errors };
  });
}
