import { isatty } from 'node:tty';
import type { Command } from 'commander';
import { DEVELOPMENT_VARIABLE, RESTARTS_AS_EXISTING_VARIABLE } from '../base/process/launcher-variables.ts';
import { createProcessLogger, type ProcessLogger } from '../base/logging/logger.ts';
import { LocalServer } from '../lifecycle/local-server.ts';
import type { LoadedOptions } from '../options/load-options.ts';
import { ZklServer } from '../zkl-server.ts';
import { exitWith } from './exit.ts';
import { preloadModules } from './preload-modules.ts';
import { addOptionFlags, loadProcessOptions } from './option-flags.ts';
import { gcAfterBuffers } from './gc-after-buffers.ts';
import { gcAfterDeletes } from './gc-after-deletes.ts';
import { loadTelemetry } from './telemetry-module.ts';
import { tuneV8 } from './tune-v8.ts';

/** Exit code when a second signal interrupts the graceful shutdown. */
const EXIT_FORCED = 1;

/** Adds `zkl-server run`, the default command. */
export function addRunCommand(program: Command): void {
  addOptionFlags(program.command('run', { isDefault: true }))
    .description('run the server (the default)')
    .action((_flags: unknown, command: Command) => run(loadProcessOptions(command)));
}

/** Runs the server until a signal or a fatal error stops it, and then exits the process. */
async function run({ options, unknownVariables }: LoadedOptions): Promise<void> {
  const log = createProcessLogger({ level: options.logLevel, format: options.logFormat });
  for (const variable of unknownVariables) {
    log.logger.warn(
      { event: 'unknown_variable', variable },
      `${variable} in the environment is not an option; see zkl-server run --help`,
    );
  }
  const exit = (code: number): never => {
    log.flush();
    process.exit(code);
  };
  const telemetry = await loadTelemetry(options.telemetryModule, log.logger);
  await preloadModules(options);
  let server: ZklServer | undefined;
  let stop: (() => Promise<void>) | undefined;
  let stopping: Promise<void> | undefined;
  onSignals(
    log,
    async () => {
      // During log recovery there is no server to stop yet. Exiting is safe, because recovery can
      // be interrupted at any point.
      stopping = server?.stop() ?? stop?.();
      await stopping;
      await telemetry?.shutdown();
      exit(0);
    },
    () => exit(EXIT_FORCED),
  );
  onHangUp(log, () => void server?.reload());
  process.on('uncaughtException', (error) => {
    log.logger.fatal(
      { event: 'defect', error },
      'uncaught exception: the process exits. Report this line with its stack trace',
    );
    exit(1);
  });
  try {
    const local = await LocalServer.start(options, log.logger, {
      isStandalone: true,
      waitForAddress: true,
      isForDevelopment: process.env[DEVELOPMENT_VARIABLE] === '1',
      restartsAsExisting: process.env[RESTARTS_AS_EXISTING_VARIABLE] === '1',
      telemetry,
      onAddressWait: (how) => (stop = how),
    });
    server = ZklServer.of(local);
    gcAfterDeletes(local, log.logger);
  } catch (error) {
    if (stopping !== undefined) return;
    log.flush();
    exitWith(error);
  }
  tuneV8();
  gcAfterBuffers();
  // Exit immediately, without a graceful shutdown: after a failed fsync the server must not
  // acknowledge any more writes.
  void server.failed.then((reason) => {
    log.flush();
    exitWith(reason);
  });
}

/**
 * Reloads certificates, secrets and the policy on SIGHUP. On a terminal, SIGHUP means that the
 * terminal was closed, so it keeps its default action and terminates the process.
 */
function onHangUp(log: ProcessLogger, reload: () => void): void {
  if ([0, 1, 2].some((descriptor) => isatty(descriptor))) return;
  process.on('SIGHUP', () => {
    log.logger.info({ event: 'reloading' }, 'received SIGHUP: reloading certificates, secrets and policy');
    reload();
  });
}

/** The first SIGTERM or SIGINT starts a graceful shutdown. A second signal exits immediately. */
function onSignals(log: ProcessLogger, stop: () => Promise<void>, force: () => void): void {
  let signals = 0;
  const onSignal = (signal: NodeJS.Signals): void => {
    signals += 1;
    log.logger.info(
      { event: 'signal', signal, forced: signals > 1 },
      signals > 1 ? 'received a second signal: exiting immediately' : 'received a signal: shutting down gracefully',
    );
    if (signals > 1) force();
    else void stop();
  };
  process.on('SIGTERM', onSignal);
  process.on('SIGINT', onSignal);
}
