import { telemetryProblem, type Telemetry } from '@zkl/wire';
import { ServerError } from './base/server-error.js';
import { createProcessLogger, silentLogger, type Logger } from './base/logger.js';
import type { OrHostname, ServerOptionsInput } from './options/define-options.js';
import { resolveOptions } from './options/resolve-options.js';
import { ZklServer } from './zkl-server.js';
import { adaptLogger, type ApplicationLogger } from './base/application-logger.js';

/** Options of `createServer`. docs/reference/options.md lists them. */
export interface CreateServerOptions extends ServerOptionsInput {
  /**
   * Where log lines go: `console`, or a logger of pino, winston or NestJS. `false` writes none.
   * Default: JSON lines on standard output.
   */
  readonly logger?: ApplicationLogger | false | undefined;
  /** A tracer and a meter of OpenTelemetry: see docs/operating/telemetry.md. Default: none. */
  readonly telemetry?: Telemetry | undefined;
}

/**
 * Starts a server in this process. Resolves when the server has recovered its log and is listening;
 * `server.ready` resolves when it can serve requests. Several servers can run in one process, and
 * none of them ever calls `process.exit`.
 *
 * ```ts
 * await using server = await createServer({ dataDir: './data', port: 0, logger: false });
 * await server.ready;
 * console.log(server.address.port);
 * ```
 *
 * @throws {@link ServerError} CONFIGURATION (an {@link OptionError} that lists every invalid
 *   option), PORT_IN_USE, ADDRESS_NOT_AVAILABLE, DATA_FOLDER_IN_USE, DATA_FOLDER_FOREIGN,
 *   DATA_FOLDER_UNUSABLE, DISK or DAMAGE. Nothing is left running after an error.
 */
export async function createServer(options: OrHostname<CreateServerOptions>): Promise<ZklServer> {
  const { logger, telemetry, ...input } = options;
  const resolved = resolveOptions({ ...input, console: input.console ?? 'off' });
  const problem = telemetry === undefined ? undefined : telemetryProblem(telemetry);
  if (problem !== undefined) throw new ServerError('CONFIGURATION', problem);
  if (resolved.telemetryModule !== undefined) {
    throw new ServerError(
      'CONFIGURATION',
      'the option telemetryModule works only with the zkl-server command: pass telemetry: { tracer, meter } instead',
    );
  }
  const log = logger === false ? silentLogger : logger ? adaptLogger(logger) : processLogger(resolved);
  return ZklServer.start(resolved, log, { telemetry });
}

function processLogger(options: {
  logLevel: Parameters<typeof createProcessLogger>[0]['level'];
  logFormat: Parameters<typeof createProcessLogger>[0]['format'];
}): Logger {
  return createProcessLogger({ level: options.logLevel, format: options.logFormat }).logger;
}
