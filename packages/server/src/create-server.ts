import { telemetryProblem, type Telemetry } from '@zkl/wire';
import { ServerError } from './base/errors/server-error.ts';
import { requireNode } from './base/process/require-nodejs.ts';
import { createProcessLogger, silentLogger } from './base/logging/logger.ts';
import { ChildServer } from './embedded/child-server.ts';
import { monitorHost } from './embedded/event-loop-monitor.ts';
import { explainToWorker } from './embedded/worker-conflict-hint.ts';
import { LocalServer } from './lifecycle/local-server.ts';
import type { OrHostname, ServerOptionsInput } from './options/define-options.ts';
import { resolveOptions } from './options/resolve-options.ts';
import { ZklServer } from './zkl-server.ts';
import { adaptLogger, type ApplicationLogger } from './base/logging/application-logger.ts';
import { checkSetupArguments } from './base/reject-misplaced-arguments.ts';

/** Options of `createServer`. docs/reference/options.md lists them. */
export interface CreateServerOptions extends ServerOptionsInput {
  /**
   * Where log lines go: `console`, or a logger of pino, winston or NestJS. `false` writes none.
   * Default: JSON lines on standard output.
   */
  readonly logger?: ApplicationLogger | false | undefined;
  /** A tracer and a meter of OpenTelemetry: see docs/operating/telemetry.md. Default: none. */
  readonly telemetry?: Telemetry | undefined;
  /**
   * Runs the server in a child process that ends with this one, so that a blocked event loop or a
   * full thread pool here cannot delay the cluster. Use it whenever the server has peers. A bundler
   * must treat this package as external: see docs/operating/embedded.md. Default: false.
   */
  readonly childProcess?: boolean | undefined;
}

/**
 * Starts an embedded server. Resolves when the server has recovered its log and is listening;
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
 *   DATA_FOLDER_UNUSABLE, DISK, DAMAGE or TOO_MANY_OPEN_FILES. Nothing is left running after an
 *   error.
 */
export async function createServer(options: OrHostname<CreateServerOptions>): Promise<ZklServer> {
  checkSetupArguments('createServer(options)', options, arguments[1]);
  // A child process runs on the same binary, and could fail there before it reports the reason.
  requireNode({ disk: true, network: true });
  const { logger, telemetry, childProcess, ...input } = options;
  const resolved = resolveOptions({ ...input, console: input.console ?? 'off' });
  const problem = problemOf({ telemetry, childProcess, telemetryModule: resolved.telemetryModule });
  if (problem !== undefined) throw new ServerError('CONFIGURATION', problem);
  const { logLevel: level, logFormat: format } = resolved;
  const log =
    logger === false ? silentLogger : logger ? adaptLogger(logger) : createProcessLogger({ level, format }).logger;
  // Silencing the server must not hide the failures of the application's own callbacks.
  const clientLogger = logger || undefined;
  try {
    if (childProcess === true) return ZklServer.of(await ChildServer.start(resolved, log), clientLogger);
    const server = await LocalServer.start(resolved, log, { telemetry });
    const { serverId, clusterId } = server.options;
    return ZklServer.of(
      server,
      clientLogger,
      logger === false ? undefined : monitorHost(log.child({ serverId, clusterId })),
    );
  } catch (error) {
    throw explainToWorker(error);
  }
}

/** Checks the options that only an embedded server has. */
function problemOf({ childProcess = false, telemetry, telemetryModule }: CreateServerOptions): string | undefined {
  if (typeof childProcess !== 'boolean') return 'the option childProcess must be true or false';
  if (!childProcess && telemetryModule !== undefined)
    return 'the option telemetryModule works only with the zkl-server command or with childProcess: pass telemetry: { tracer, meter } instead';
  if (telemetry === undefined) return undefined;
  return childProcess
    ? 'the option telemetry cannot reach a child process: export the tracer and the meter from a module, and name it in telemetryModule'
    : telemetryProblem(telemetry);
}
