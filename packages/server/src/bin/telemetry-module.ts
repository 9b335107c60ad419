import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { telemetryProblem, type Telemetry } from '@zkl/wire';
import { ServerError } from '../base/errors/server-error.ts';
import type { Logger } from '../base/logging/logger.ts';

/** How long an unreachable OpenTelemetry collector may delay the exit of the process. */
const SHUTDOWN_MS = 2_000;

type Exports = Telemetry & { readonly shutdown?: () => unknown };

/** The exports of the module that the `telemetryModule` option names. */
export interface LoadedTelemetry extends Telemetry {
  /** Calls the module's `shutdown` to flush buffered spans and metrics. Never rejects. */
  readonly shutdown: () => Promise<void>;
}

/**
 * Imports the operator's module that sets up OpenTelemetry. Throws a CONFIGURATION error if it
 * cannot be loaded or has the wrong exports.
 */
export async function loadTelemetry(file: string | undefined, logger: Logger): Promise<LoadedTelemetry | undefined> {
  if (file === undefined) return undefined;
  const refuse = (problem: string): never => {
    throw new ServerError('CONFIGURATION', `telemetryModule ${file}: ${problem}`);
  };
  const loaded = (await import(pathToFileURL(file).href).catch((error: unknown) =>
    refuse(`the module cannot be loaded: ${String(error)}`),
  )) as Exports & { readonly default?: Exports };
  // The exports of a CommonJS module appear under `default`.
  const { tracer, meter, paths, shutdown } = { ...loaded.default, ...loaded };
  if (tracer === undefined && meter === undefined) refuse('the module exports neither tracer nor meter');
  const problem = telemetryProblem({ tracer, meter, paths });
  if (problem !== undefined) refuse(problem);
  return { tracer, meter, paths, shutdown: () => flush(shutdown, logger) };
}

async function flush(shutdown: Exports['shutdown'], logger: Logger): Promise<void> {
  const tooLate = async (): Promise<never> => {
    await delay(SHUTDOWN_MS);
    throw new Error(`shutdown() took more than ${SHUTDOWN_MS} ms`);
  };
  try {
    await Promise.race([shutdown?.(), tooLate()]);
  } catch (error) {
    logger.warn(
      { event: 'telemetry_lost', error },
      'the last spans and metrics may not have been sent: check that the collector is running and reachable',
    );
  }
}
