import { LOGGERS_HINT, toLoggerAdapter } from '@zkl/wire/internal';
import type { LogFields, Logger } from './logger.ts';
import { ServerError } from '../errors/server-error.ts';

/** `console`, a logger of pino, winston or NestJS, or an object with pino's `info` and `warn`. */
export type ApplicationLogger =
  | (Pick<Logger, 'info' | 'warn'> & Partial<Logger>)
  | { readonly log: CallableFunction; readonly warn: CallableFunction };

/**
 * Adapts the logger of an application that embeds the server. A logger that fails does not
 * interrupt the server, and causes one process warning.
 *
 * @throws {@link ServerError} CONFIGURATION if the value is not a logger.
 */
export function adaptLogger(given: ApplicationLogger): Logger {
  let hasWarned = false;
  const onFailure = (error: unknown, message: string): void => {
    if (hasWarned) return;
    hasWarned = true;
    const detail = Error.isError(error) ? error.message : undefined;
    process.emitWarning(`The logger failed to write: ${message}`, {
      type: 'ZklWarning',
      code: 'ZKL_LOGGER_FAILED',
      detail,
    });
  };
  const adapt = (logger: Partial<Logger>, bindings: object): Logger => {
    const write = toLoggerAdapter(logger, onFailure);
    if (write === undefined)
      throw new ServerError('CONFIGURATION', `the option logger is not a logger. ${LOGGERS_HINT}`);
    const at =
      (level: Exclude<keyof Logger, 'child'>) =>
      (fields: LogFields, message?: string): void =>
        write(level, { ...bindings, ...fields }, message);
    return {
      debug: at('debug'),
      info: at('info'),
      warn: at('warn'),
      error: at('error'),
      fatal: at('fatal'),
      // Only the logger's own child can give the audit log a level of its own.
      child: (more, options) =>
        logger.child === undefined
          ? adapt(logger, { ...bindings, ...more })
          : adapt(logger.child(more, options), bindings),
    };
  };
  return adapt(given as Partial<Logger>, {});
}
