import { setTimeout as delay } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { telemetryProblem, type Telemetry } from '@zkl/wire';
import { ServerError } from '../base/server-error.js';
import type { Logger } from '../base/logger.js';

/** How long a collector that is away may hold up the end of the process. */
const SHUTDOWN_MS = 2_000;

type Exports = Telemetry & { readonly shutdown?: () => unknown };

/** What the option `telemetryModule` gives. */
export interface LoadedTelemetry extends Telemetry {
  /** Lets the module send what it still has. Never rejects. */
  readonly shutdown: () => Promise<void>;
}

/** Runs the module in which the operator sets OpenTelemetry up. Throws CONFIGURATION. */
export async function loadTelemetry(file: string | undefined, logger: Logger): Promise<LoadedTelemetry | undefined> {
  if (file === undefined) return undefined;
  const refuse = (problem: string): never => {
    throw new ServerError('CONFIGURATION', `telemetryModule ${file}: ${problem}`);
  };
  const loaded = (await import(pathToFileURL(file).href).catch((error: unknown) =>
    refuse(`it cannot be loaded: ${String(error)}`),
  )) as Exports & { readonly default?: Exports };
  // The exports of a CommonJS module come as its default.
  const { tracer, meter, paths, shutdown } = { ...loaded.default, ...loaded };
  if (tracer === undefined && meter === undefined) refuse('it exports neither tracer nor meter');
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
    logger.warn({ event: 'telemetry_lost', error }, 'the last spans and metrics may not have been sent');
  }
}
