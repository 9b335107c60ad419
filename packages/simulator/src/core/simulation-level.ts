import { ALL_CHECKERS } from './checkers/all-checkers.ts';
import { electableHasCommits } from './checkers/electable-has-commits.ts';
import { CoreCluster } from './cluster.ts';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import { PLANTED_BUGS } from './planted-bugs.ts';
import type { Level } from '../shared/simulation-level.ts';
import { milderLiveness } from '../shared/liveness/settings.ts';
import { withoutOneKind } from '../shared/minimise-settings.ts';
import { runManyAtOnce, type RunManyOptions as ManyOptions, type Totals as TotalsOf } from '../shared/run-many.ts';
import { runSeedAtOnce } from '../shared/run-seed.ts';
import { CORE_RUNNER, type CoreOutcome, type RunOptions, type RunResult } from './run-seed.ts';
import type { Settings } from './settings.ts';

export type RunManyOptions = ManyOptions<Settings, CoreOutcome>;
export type Totals = TotalsOf<Settings, CoreOutcome> & {
  /** Aliases of `operations` and `counts`. */
  readonly readsServed: number;
  readonly seen: ReadonlyMap<string, number>;
};

/** The simulator's `core` level: the consensus core, with a simulated disk and state machine. */
export const CORE_LEVEL: Level<Settings, CoreCluster, CoreOutcome> = {
  ...CORE_RUNNER,
  prepare: (settings, print) => new CoreCluster(settings, [...ALL_CHECKERS, electableHasCommits], print),
  name: 'core',
  hasPromises: false,
  seeds: 1_000,
  plantedBugs: PLANTED_BUGS,
  milderSettings,
};

/**
 * Simulates the consensus core with one seed, until the simulation ends or a property is violated.
 */
export function runSeed(seed: number, options?: RunOptions): RunResult {
  return runSeedAtOnce(CORE_LEVEL, seed, options);
}

/** Simulates the consensus core with several seeds, one after the other. */
export function runMany(options: RunManyOptions): Totals {
  const totals = runManyAtOnce(CORE_LEVEL, options);
  return { ...totals, readsServed: totals.operations, seen: totals.counts };
}

function* milderSettings(settings: Settings): Iterable<Partial<Settings>> {
  for (const liveness of milderLiveness(settings.liveness)) yield { liveness };
  for (const faults of withoutOneKind(settings.faults)) yield { faults };
  const { members } = settings;
  if (members !== undefined) {
    yield { members: undefined };
    if (members.staleCopyEvery > 0) yield { members: { ...members, staleCopyEvery: 0 } };
    if (members.interruptRate > 0) yield { members: { ...members, interruptRate: 0 } };
    if (members.isRestored) yield { members: { ...members, isRestored: false } };
  }
  if (settings.servers > 3) yield { servers: settings.servers - 2 };
  if (settings.safetyTicks > 20) yield { safetyTicks: Math.floor(settings.safetyTicks * 0.7) };
  if (settings.skew > 0) yield { skew: 0 };
  if (settings.aimAtLeader > 0) yield { aimAtLeader: 0 };
  if (settings.turnDelayMax > 0) yield { turnDelayMax: 0 };
  if (settings.applyDelayMax > 0) yield { applyDelayMax: 0 };
  if (settings.disk.stallRate > 0) yield { disk: { ...settings.disk, stallRate: 0 } };
  if (settings.network.latencySpread > 1) yield { network: { ...settings.network, latencySpread: 1 } };
  if (settings.snapshotSlowness > 0) yield { snapshotSlowness: 0 };
  if (settings.snapshotEvery > 0) yield { snapshotEvery: 0 };
  if (settings.proposeEvery < 1_000) yield { proposeEvery: 1_000 };
  if (settings.readEvery < 1_000) yield { readEvery: 1_000 };
  if (settings.faultEvery > 0 && settings.faultEvery < 100 * UNITS_PER_TICK)
    yield { faultEvery: settings.faultEvery * 2 };
}
