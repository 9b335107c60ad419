import { switchPlantedBugs } from './planted-switches.ts';
import type { CommonSettings, DrawOptions, Level, Outcome, Print, Run, SeedRunner } from './simulation-level.ts';
import { runEvents, runEventsAtOnce } from './drive-event-loop.ts';

export interface RunOptions<S> extends DrawOptions<S> {
  readonly print?: Print | undefined;
}

/** The result of simulating one seed, including the statistics of that kind of simulation. */
export type RunResult<S, O extends Outcome = Outcome> = O & {
  readonly seed: number;
  readonly settings: S;
  /** The violation or error that ended the simulation. Undefined if all properties held. */
  readonly failure: Error | undefined;
  /** 16 hexadecimal digits. The same seed, code and Node.js version give the same hash. */
  readonly traceHash: string;
  /** How many events went into the trace hash, which identifies the simulation. */
  readonly events: number;
};

/**
 * Runs one seed until it ends or a property is violated. Only one seed can run at a time in a
 * process.
 */
export async function runSeed<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: Level<S, R, O>,
  seed: number,
  options: RunOptions<S> = {},
): Promise<RunResult<S, O>> {
  if (!level.hasPromises) return runSeedAtOnce(level, seed, options);
  const run = prepareSeed(level, seed, options);
  try {
    await runEvents(run.events());
  } catch (error) {
    return resultOf(level, run, error);
  }
  return resultOf(level, run);
}

/** A synchronous `runSeed`, for simulations that use no promises. */
export function runSeedAtOnce<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: SeedRunner<S, R, O>,
  seed: number,
  options: RunOptions<S> = {},
): RunResult<S, O> {
  const run = prepareSeed(level, seed, options);
  try {
    runEventsAtOnce(run.events(false));
  } catch (error) {
    return resultOf(level, run, error);
  }
  return resultOf(level, run);
}

/** Sets up a seed's run, to be stepped with `runEvents`. Only one can run at a time. */
export function prepareSeed<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: SeedRunner<S, R, O>,
  seed: number,
  { print, ...options }: RunOptions<S> = {},
): R {
  const settings = level.drawSettings(seed, options);
  switchPlantedBugs(settings.plantedBugs);
  return level.prepare(settings, print);
}

function resultOf<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: SeedRunner<S, R, O>,
  run: R,
  thrown?: unknown,
): RunResult<S, O> {
  const failure = thrown === undefined ? undefined : toError(thrown);
  const { settings, trace } = run;
  return {
    ...level.outcomeOf(run),
    seed: settings.seed,
    settings,
    failure,
    traceHash: trace.hash,
    events: trace.events,
  };
}

function toError(thrown: unknown): Error {
  return thrown instanceof Error ? thrown : new Error(String(thrown));
}
