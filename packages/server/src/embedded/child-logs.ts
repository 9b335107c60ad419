import type { LogFields, Logger } from '../base/logging/logger.ts';
import { deserializeError, sendable, serializeError, type SerializedError } from './serialized-error.ts';

/** Bounds the child's memory while the application is blocked and reads nothing. */
export const UNSENT_LINES_MAX = 10_000;

/** A log line on its way from the child to the application's logger. */
export interface LogLine {
  /** The arguments of the calls of `Logger.child` that led to the logger of this line. */
  readonly scopes: readonly Parameters<Logger['child']>[];
  readonly severity: Exclude<keyof Logger, 'child'>;
  readonly fields: LogFields;
  /** The fields that are errors. */
  readonly errors: Readonly<Record<string, SerializedError>>;
  readonly message: string | undefined;
}

/** The child's logger. It reports how many lines it had to drop, as they may be audit lines. */
export function forwardingLogger(send: (line: LogLine, onSent: () => void) => void): Logger {
  let [unsent, dropped] = [0, 0];
  const onSent = (): void => {
    unsent -= 1;
    if (dropped === 0 || unsent > UNSENT_LINES_MAX / 2) return;
    const count = dropped;
    dropped = 0;
    logger.warn(
      { event: 'log_lines_dropped', count },
      `dropped ${count} log lines that the application did not read in time, which may include audit lines: find what blocks the application`,
    );
  };
  const scoped = (scopes: LogLine['scopes']): Logger => {
    const at =
      (severity: LogLine['severity']) =>
      (fields: LogFields, message?: string): void => {
        if (unsent >= UNSENT_LINES_MAX && severity !== 'fatal') {
          dropped += 1;
          return;
        }
        unsent += 1;
        send({ scopes, severity, message, ...splitErrors(fields) }, onSent);
      };
    const child: Logger['child'] = (...scope) => scoped([...scopes, scope]);
    return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error'), fatal: at('fatal'), child };
  };
  const logger = scoped([]);
  return logger;
}

/** Writes a line of the child as a server in this process would have. */
export function writeLine(root: Logger, { scopes, severity, fields, errors, message }: LogLine): void {
  const logger = scopes.reduce((parent, scope) => parent.child(...scope), root);
  const restored = Object.fromEntries(Object.entries(errors).map(([key, error]) => [key, deserializeError(error)]));
  logger[severity]({ ...fields, ...restored }, message);
}

function splitErrors({ event, ...given }: LogFields): Pick<LogLine, 'fields' | 'errors'> {
  const fields: Record<string, unknown> = {};
  const errors: Record<string, SerializedError> = {};
  for (const [key, value] of Object.entries(given)) {
    if (Error.isError(value)) errors[key] = serializeError(value);
    else fields[key] = sendable(value);
  }
  return { fields: { event, ...fields }, errors };
}
