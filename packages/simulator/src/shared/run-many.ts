import type { CommonSettings, Level, Outcome, Run } from './simulation-level.ts';
import type { PlantedBug } from './planted-bug.ts';
import { runSeed, runSeedAtOnce, type RunOptions, type RunResult } from './run-seed.ts';

export interface RunManyOptions<S, O extends Outcome = Outcome> extends RunOptions<S> {
  /** The first seed to run. The following seeds are consecutive numbers. */
  readonly from: number;
  /** The largest number of seeds to run. */
  readonly seeds: number;
  /** Called after each seed; returns whether to continue. By default the first failure stops. */
  readonly after?: ((result: RunResult<S, O>) => boolean) | undefined;
}

/** The summed statistics of many runs. See `Outcome`. */
export interface Totals<S, O extends Outcome = Outcome> {
  seeds: number;
  events: number;
  committed: number;
  operations: number;
  simulatedSeconds: number;
  readonly counts: Map<string, number>;
  readonly failures: RunResult<S, O>[];
}

/** Runs seeds one after the other, and yields to the real event loop between them. */
export async function runMany<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: Level<S, R, O>,
  options: RunManyOptions<S, O>,
): Promise<Totals<S, O>> {
  const totals = noTotals<S, O>();
  for (let seed = options.from; seed < options.from + options.seeds; seed++) {
    if (!add(totals, await runSeed(level, seed, options), options)) break;
    await new Promise(setImmediate);
  }
  return totals;
}

/** A synchronous `runMany`, for simulations that use no promises. */
export function runManyAtOnce<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: Level<S, R, O>,
  options: RunManyOptions<S, O>,
): Totals<S, O> {
  const totals = noTotals<S, O>();
  for (let seed = options.from; seed < options.from + options.seeds; seed++) {
    if (!add(totals, runSeedAtOnce(level, seed, options), options)) break;
  }
  return totals;
}

/** The options of `runMany` that look for a bug, with or without the assertions of the core. */
export function searchFor<S>(bug: PlantedBug<S>, hasAssertions = bug.needsAssertions === true): RunManyOptions<S> {
  const { switches, from, within, override, liveness, members = false, zookeeper = false } = bug;
  const plantedBugs = new Set(hasAssertions ? [...switches, 'assertions'] : switches);
  return { from, seeds: within, plantedBugs, override, liveness, members, zookeeper };
}

function noTotals<S, O extends Outcome>(): Totals<S, O> {
  return { seeds: 0, events: 0, committed: 0, operations: 0, simulatedSeconds: 0, counts: new Map(), failures: [] };
}

/** Adds a seed's result to the totals. Returns whether to continue with the next seed. */
function add<S, O extends Outcome>(
  totals: Totals<S, O>,
  result: RunResult<S, O>,
  { after }: RunManyOptions<S, O>,
): boolean {
  totals.seeds++;
  totals.events += result.events;
  totals.committed += result.committed;
  totals.operations += result.operations;
  totals.simulatedSeconds += result.simulatedSeconds;
  for (const [kind, count] of result.counts) totals.counts.set(kind, (totals.counts.get(kind) ?? 0) + count);
  if (result.failure !== undefined) totals.failures.push(result);
  return after === undefined ? result.failure === undefined : after(result);
}
