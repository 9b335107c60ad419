import pino from 'pino';
import { escapeControls } from '../escape-controls.ts';
import { StartupSummary } from './startup-summary.ts';
import { LogOutput } from './log-output.ts';
import { prettyStream } from './pretty-stream.ts';

/**
 * The structured fields of a log line. `event` is a stable name for the kind of line. Fields must
 * never contain secrets or client data.
 */
export interface LogFields {
  readonly event: string;
  /**
   * Forbidden, because pino writes the severity as `level`, and JSON parsers keep only the last of
   * two equal keys.
   */
  readonly level?: never;
  readonly [field: string]: unknown;
}

/**
 * The logger interface of a server. A pino logger satisfies it, and an application that embeds the
 * server can pass its own. Each line has an `event` field for tools and a message for humans.
 */
export interface Logger {
  debug(fields: LogFields, message?: string): void;
  info(fields: LogFields, message?: string): void;
  warn(fields: LogFields, message?: string): void;
  error(fields: LogFields, message?: string): void;
  fatal(fields: LogFields, message?: string): void;
  /**
   * Returns a logger that adds `bindings` to every line. The audit log passes `options` to get a
   * log level of its own.
   */
  child(bindings: Readonly<Record<string, unknown>>, options?: { readonly level: LogLevel }): Logger;
}

export const LOG_LEVELS = ['silent', 'fatal', 'error', 'warn', 'info', 'debug'] as const;
export type LogLevel = (typeof LOG_LEVELS)[number];

export const LOG_FORMATS = ['auto', 'json', 'pretty'] as const;
export type LogFormat = (typeof LOG_FORMATS)[number];

/**
 * A logger that writes asynchronously, so that a slow terminal or pipe never blocks the event loop.
 * Call `flush` before the process exits.
 */
export interface ProcessLogger {
  readonly logger: Logger;
  /** Writes all buffered lines synchronously. Drops them if the reader stalls for 3 seconds. */
  flush(): void;
}

/**
 * Creates a logger that writes to standard output, either as JSON or as human-readable lines
 * (`pretty`). `auto` selects `pretty` on a terminal, where at the level `info` a short greeting
 * replaces the routine lines of a single server's start.
 */
export function createProcessLogger(options: { level: LogLevel; format: LogFormat }): ProcessLogger {
  const pretty = options.format === 'pretty' || (options.format === 'auto' && process.stdout.isTTY);
  const settings: pino.LoggerOptions = {
    level: options.level,
    base: null,
    timestamp: pino.stdTimeFunctions.isoTime,
    serializers: { error: pino.stdSerializers.err },
    // JSON leaves some of these characters unescaped, such as U+009B, which starts an ANSI
    // sequence.
    hooks: { streamWrite: (line) => `${escapeControls(line.trimEnd())}\n` },
  };
  const destination = LogOutput.shared;
  const greeting = options.format === 'auto' && options.level === 'info' ? new StartupSummary() : undefined;
  const logger = pino(
    settings,
    pretty
      ? prettyStream(
          (line) => destination.write(line),
          process.stdout.isTTY,
          (line) => greeting?.replace(line),
        )
      : destination,
  );
  return { logger, flush: () => destination.flush() };
}

const nothing = (): void => undefined;

/** A logger that discards everything. */
export const silentLogger: Logger = {
  debug: nothing,
  info: nothing,
  warn: nothing,
  error: nothing,
  fatal: nothing,
  child: () => silentLogger,
};
