import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { Call } from '../history/record.ts';
import { ALL_NODE_CHECKERS } from './checkers/all-checkers.ts';
import { NodeCluster } from './cluster.ts';
import { drawNodeSettings, type NodeSettings } from './settings.ts';
import { PLANTED_NODE_BUGS } from './planted-bugs.ts';
import type { Level, Outcome } from '../shared/simulation-level.ts';
import { withoutOneKind } from '../shared/minimise-settings.ts';
import { runMany, type RunManyOptions, type Totals } from '../shared/run-many.ts';
import { runSeed, type RunOptions, type RunResult } from '../shared/run-seed.ts';

interface NodeOutcome extends Outcome {
  /** The calls and responses that the clients saw. */
  readonly history: readonly Call[];
}

export type RunNodeOptions = RunOptions<NodeSettings>;
export type NodeRunResult = RunResult<NodeSettings, NodeOutcome>;
export type RunManyNodesOptions = RunManyOptions<NodeSettings, NodeOutcome>;
export type NodeTotals = Totals<NodeSettings, NodeOutcome>;

/** The node level of the simulator: production consensus nodes, log stores and state machines. */
export const NODE_LEVEL: Level<NodeSettings, NodeCluster, NodeOutcome> = {
  name: 'node',
  hasPromises: true,
  seeds: 100,
  plantedBugs: PLANTED_NODE_BUGS,
  drawSettings: drawNodeSettings,
  milderSettings,
  prepare: (settings, print) => new NodeCluster(settings, ALL_NODE_CHECKERS, print),
  outcomeOf: ({ committed, history, counts, simulatedSeconds }) => ({
    committed: committed.length,
    operations: history.length,
    simulatedSeconds,
    counts,
    history,
  }),
};

/**
 * Simulates consensus nodes with one seed, until the simulation ends or a property is violated.
 * Only one seed can run at a time.
 */
export function runNodeSeed(seed: number, options?: RunNodeOptions): Promise<NodeRunResult> {
  return runSeed(NODE_LEVEL, seed, options);
}

/** Simulates consensus nodes with several seeds, one after the other. */
export function runManyNodes(options: RunManyNodesOptions): Promise<NodeTotals> {
  return runMany(NODE_LEVEL, options);
}

function* milderSettings(settings: NodeSettings): Iterable<Partial<NodeSettings>> {
  for (const faults of withoutOneKind(settings.faults)) yield { faults };
  if (settings.changeEvery > 0) yield { changeEvery: 0 };
  if (settings.changeEvery > 0 && settings.joiners > 1) yield { joiners: settings.joiners - 1 };
  if (settings.servers > 3) yield { servers: settings.servers - 2 };
  if (settings.clients > 1) yield { clients: 1 };
  if (settings.keys > 1) yield { keys: 1 };
  if (settings.lateServers > 0) yield { lateServers: 0 };
  if (settings.safetyTicks > 40) yield { safetyTicks: Math.floor(settings.safetyTicks * 0.7) };
  if (settings.skew > 0) yield { skew: 0 };
  if (settings.aimAtLeader > 0) yield { aimAtLeader: 0 };
  if (settings.turnDelayMax > 1) yield { turnDelayMax: 1 };
  if (settings.disk.stallRate > 0) yield { disk: { ...settings.disk, stallRate: 0 } };
  if (settings.network.latencySpread > 1) yield { network: { ...settings.network, latencySpread: 1 } };
  if (settings.thinkTime < 1_000) yield { thinkTime: 1_000 };
  if (settings.snapshotEveryBytes < 1 << 20) yield { snapshotEveryBytes: 1 << 20 };
  if (settings.cacheBytes < 1 << 20) yield { cacheBytes: 1 << 20 };
  if (settings.windowBytes < 1 << 20) yield { windowBytes: 1 << 20 };
  if (settings.recentBytes < 1 << 20) yield { recentBytes: 1 << 20 };
  if (settings.valueBytes > 8) yield { valueBytes: 8 };
  if (settings.faultEvery > 0 && settings.faultEvery < 100 * UNITS_PER_TICK)
    yield { faultEvery: settings.faultEvery * 2 };
}
