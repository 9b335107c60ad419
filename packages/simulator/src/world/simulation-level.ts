import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { HistoryRecord } from '../history/record.ts';
import type { Level, Outcome } from '../shared/simulation-level.ts';
import { milderLiveness } from '../shared/liveness/settings.ts';
import { withoutOneKind } from '../shared/minimise-settings.ts';
import { runMany, type RunManyOptions, type Totals } from '../shared/run-many.ts';
import { runSeed, type RunOptions, type RunResult } from '../shared/run-seed.ts';
import { ALL_WORLD_CHECKERS } from './checkers/all-checkers.ts';
import { PLANTED_WORLD_BUGS } from './planted-bugs.ts';
import { USUAL_BOUNDS } from './random-buffer-limits.ts';
import type { CallRecord } from './checker-records.ts';
import { drawWithFocus } from './session-focus-settings.ts';
import type { WorldSettings } from './settings.ts';
import { WorldCluster } from './cluster.ts';

interface WorldOutcome extends Outcome {
  readonly calls: readonly CallRecord[];
  /** The calls, responses and watch events that the clients saw. */
  readonly history: readonly HistoryRecord[];
}

export type RunWorldOptions = RunOptions<WorldSettings>;
export type WorldRunResult = RunResult<WorldSettings, WorldOutcome>;
export type RunManyWorldsOptions = RunManyOptions<WorldSettings, WorldOutcome>;
export type WorldTotals = Totals<WorldSettings, WorldOutcome> & {
  /** The number of client calls; an alias of `operations`. */
  readonly calls: number;
};

/** The world level of the simulator, which runs complete servers and SDK clients. */
export const WORLD_LEVEL: Level<WorldSettings, WorldCluster, WorldOutcome> = {
  name: 'world',
  hasPromises: true,
  seeds: 100,
  plantedBugs: PLANTED_WORLD_BUGS,
  drawSettings: drawWithFocus,
  milderSettings,
  prepare: (settings, print) => new WorldCluster(settings, ALL_WORLD_CHECKERS, print),
  outcomeOf: ({ committed, calls, history, counts, simulatedSeconds }) => ({
    committed: committed.length,
    operations: calls.length,
    simulatedSeconds,
    counts,
    calls,
    history: history.records(committed),
  }),
};

/**
 * Simulates whole servers and clients with one seed, until the simulation ends or a property is
 * violated. Only one seed can run at a time.
 */
export function runWorldSeed(seed: number, options?: RunWorldOptions): Promise<WorldRunResult> {
  return runSeed(WORLD_LEVEL, seed, options);
}

/** Simulates whole servers and clients with several seeds, one after the other. */
export async function runManyWorlds(options: RunManyWorldsOptions): Promise<WorldTotals> {
  const totals = await runMany(WORLD_LEVEL, options);
  return { ...totals, calls: totals.operations };
}

function* milderSettings(settings: WorldSettings): Iterable<Partial<WorldSettings>> {
  if (settings.safetyMs > 500) yield { safetyMs: Math.floor(settings.safetyMs * 0.7) };
  if (settings.members !== undefined && settings.members.interruptRate > 0)
    yield { members: { ...settings.members, interruptRate: 0 } };
  if (settings.servers > 3) yield { servers: settings.servers - 2 };
  if (settings.servers === 3) yield { servers: 1 };
  if (settings.clients > 1) yield { clients: settings.clients - 1 };
  if (settings.zookeeper !== undefined) {
    const { clients, locks, pipelineMax } = settings.zookeeper;
    if (clients > 1) yield { zookeeper: { ...settings.zookeeper, clients: clients - 1 } };
    if (locks) yield { zookeeper: { ...settings.zookeeper, locks: false } };
    if (pipelineMax > 1) yield { zookeeper: { ...settings.zookeeper, pipelineMax: 1 } };
  }
  for (const liveness of milderLiveness(settings.liveness)) yield { liveness };
  for (const faults of withoutOneKind(settings.faults)) yield { faults };
  if (settings.actors > 1) yield { actors: 1 };
  if (settings.watches > 0) yield { watches: settings.watches - 1 };
  if (settings.partitions !== undefined) yield { partitions: undefined };
  if (settings.permits !== undefined) yield { permits: undefined };
  if (settings.leases !== undefined) yield { leases: undefined };
  if (settings.mirrors) yield { mirrors: false };
  if (settings.sessionEndEveryMs > 0) yield { sessionEndEveryMs: 0 };
  if (settings.leaderAfterCalls > 0) yield { leaderAfterCalls: 0 };
  if (settings.locks) yield { locks: false };
  if (settings.elections) yield { elections: false };
  if (settings.keys > 1) yield { keys: 1 };
  if (settings.bounds !== USUAL_BOUNDS) yield { bounds: USUAL_BOUNDS };
  if (settings.skew > 0) yield { skew: 0 };
  if (settings.lateMax > 1) yield { lateMax: 1 };
  if (settings.aimAtLeader > 0) yield { aimAtLeader: 0 };
  if (settings.unaryShare > 0) yield { unaryShare: 0 };
  if (settings.network.splitRate > 0) yield { network: { ...settings.network, splitRate: 0 } };
  if (settings.network.latencySpread > 1) yield { network: { ...settings.network, latencySpread: 1 } };
  if (settings.disk.stallRate > 0) yield { disk: { ...settings.disk, stallRate: 0 } };
  if (settings.snapshotEveryBytes < 1 << 20) yield { snapshotEveryBytes: 1 << 20 };
  if (settings.thinkMs < 100) yield { thinkMs: 100 };
  if (settings.faultEvery > 0 && settings.faultEvery < 100 * UNITS_PER_TICK)
    yield { faultEvery: settings.faultEvery * 2 };
}
