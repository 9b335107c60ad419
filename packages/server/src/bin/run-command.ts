import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { createProcessLogger, type ProcessLogger } from '../base/logger.js';
import type { LoadedOptions } from '../options/load-options.js';
import { ZklServer } from '../zkl-server.js';
import { exitWith } from './exit.js';
import { addOptionFlags, loadProcessOptions } from './option-flags.js';
import { loadTelemetry } from './telemetry-module.js';

/** What a second signal exits with. */
const EXIT_FORCED = 1;

/** `zkl-server run`, which is also what `zkl-server` alone does. */
export function addRunCommand(program: Command): void {
  addOptionFlags(program.command('run', { isDefault: true }))
    .description('run the server (the default)')
    .action((_flags: unknown, command: Command) => run(loadProcessOptions(command)));
}

/** Runs until a signal or a failure ends it; then the process ends. */
async function run({ options, unknownVariables, emptyFile }: LoadedOptions): Promise<void> {
  const log = createProcessLogger({ level: options.logLevel, format: options.logFormat });
  for (const variable of unknownVariables) {
    log.logger.warn(
      { event: 'unknown_variable', variable },
      `${variable} in the environment is not an option; see zkl-server run --help`,
    );
  }
  if (emptyFile !== undefined) {
    log.logger.warn({ event: 'config_empty', file: emptyFile }, `${emptyFile} holds no option: the defaults count`);
  }
  const exit = (code: number): never => {
    log.flush();
    process.exit(code);
  };
  const telemetry = await loadTelemetry(options.telemetryModule, log.logger);
  let server: ZklServer | undefined;
  let stop: (() => Promise<void>) | undefined;
  let stopping: Promise<void> | undefined;
  onSignals(
    log,
    async () => {
      // While the log is read there is nothing to stop: recovery may be cut off at any point.
      stopping = server?.stop() ?? stop?.();
      await stopping;
      await telemetry?.shutdown();
      exit(0);
    },
    () => exit(EXIT_FORCED),
  );
  onHangUp(log, () => void server?.reload());
  process.on('uncaughtException', (error) => {
    log.logger.fatal({ event: 'defect', error }, 'an error that nobody expected: the process ends');
    exit(1);
  });
  try {
    server = await ZklServer.start(options, log.logger, {
      waitForAddress: true,
      telemetry,
      onAddressWait: (how) => (stop = how),
    });
  } catch (error) {
    if (stopping !== undefined) return;
    log.flush();
    exitWith(error);
  }
  // Nothing may be acknowledged after a failed sync, and a process that has ended acknowledges nothing: no waiting for a tidy stop.
  void server.failed.then((reason) => {
    log.flush();
    exitWith(reason);
  });
}

/**
 * SIGHUP reloads the files. On a terminal it says that the terminal is gone, and ends the process.
 */
function onHangUp(log: ProcessLogger, reload: () => void): void {
  if ([0, 1, 2].some((descriptor) => isatty(descriptor))) return;
  process.on('SIGHUP', () => {
    log.logger.info({ event: 'reloading' }, 'SIGHUP: reads its files again');
    reload();
  });
}

/** The first signal stops in good order, the second at once. */
function onSignals(log: ProcessLogger, stop: () => Promise<void>, force: () => void): void {
  let signals = 0;
  const onSignal = (signal: NodeJS.Signals): void => {
    signals += 1;
    log.logger.info(
      { event: 'signal', signal, forced: signals > 1 },
      signals > 1 ? 'a second signal: ends at once' : 'a signal to stop',
    );
    if (signals > 1) force();
    else void stop();
  };
  process.on('SIGTERM', onSignal);
  process.on('SIGINT', onSignal);
}
