import { Random } from '@zkl/testing/virtual-time';
import { TICK_MS, UNITS_PER_TICK } from '../shared/ticks.ts';
import type { DrawOptions } from '../shared/simulation-level.ts';
import type { DiskTimes } from '../shared/simulated-disk.ts';
import { drawBandwidths } from '../shared/bandwidths.ts';
import type { NetworkSettings } from '../shared/virtual-network.ts';

/** The relative probability of each kind of fault in a simulation of consensus nodes. */
export interface NodeFaultWeights {
  readonly kill: number;
  readonly powerLoss: number;
  readonly powerLossAll: number;
  /** A power loss at one of the next operations, such as in the middle of a write or a start. */
  readonly powerLossSoon: number;
  readonly stop: number;
  readonly breakLink: number;
  readonly partition: number;
  readonly isolate: number;
  readonly oneWay: number;
  readonly pause: number;
  readonly clockJump: number;
  readonly slowDisk: number;
  readonly writeError: number;
  readonly readError: number;
  readonly diskFull: number;
  readonly wipe: number;
  readonly rot: number;
  readonly rotHardState: number;
  readonly misdirect: number;
  /** A read of the log, a snapshot or the hard state returns data from another offset. */
  readonly misread: number;
  /** Links between servers are blocked and unblocked one after the other (swizzle-clogging). */
  readonly swizzle: number;
  /** One server after the other is stopped gracefully and restarted. */
  readonly rollingRestart: number;
}

/**
 * All settings of a simulation of consensus nodes. Times are in units of virtual time, unless a
 * name ends in `Ms`.
 */
export interface NodeSettings {
  readonly seed: number;
  /** The number of initial members. */
  readonly servers: number;
  /** The mean time between membership changes and leadership transfers; 0 for a fixed cluster. */
  readonly changeEvery: number;
  /** How many other servers may join, if the members change. */
  readonly joiners: number;
  readonly clients: number;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly syncTimeoutMs: number;
  readonly settleMs: number;
  /** The largest relative difference between the speed of a server's clock and true time. */
  readonly skew: number;
  /** The longest delay of an event loop iteration. */
  readonly turnDelayMax: number;
  readonly network: NetworkSettings;
  readonly disk: DiskTimes;
  readonly faults: NodeFaultWeights;
  readonly faultEvery: number;
  readonly faultLasts: number;
  readonly aimAtLeader: number;
  /** The number of servers that start late, at a random time before the faults end. */
  readonly lateServers: number;
  readonly thinkTime: number;
  readonly keys: number;
  readonly readShare: number;
  readonly callTimeout: number;
  readonly segmentBytes: number;
  readonly cacheBytes: number;
  readonly snapshotsKept: number;
  readonly logRetainedBytes: number;
  readonly snapshotEveryBytes: number;
  readonly windowBytes: number;
  readonly recentBytes: number;
  readonly inflightBytes: number;
  readonly blockBytesMax: number;
  readonly valueBytes: number;
  readonly safetyTicks: number;
  readonly plantedBugs: ReadonlySet<string>;
}

export type DrawNodeOptions = DrawOptions<NodeSettings>;

/** The members change in this share of the seeds that have at most five servers. */
const MEMBERS_SHARE = 0.3;
const SIZES = [1, 2, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 7, 9];

/** Derives the random settings of a simulation of consensus nodes from its seed. */
export function drawNodeSettings(seed: number, options: DrawNodeOptions = {}): NodeSettings {
  const random = new Random(seed, 11);
  const more = new Random(seed, 13);
  const servers = more.chance(0.04) ? more.pick([6, 8]) : random.pick(SIZES);
  const electionTimeoutMs = TICK_MS * random.pick([8, 12, 20]);
  const membership = new Random(seed, 14);
  const isDrawn = membership.chance(MEMBERS_SHARE);
  const changesMembers = options.members ?? (isDrawn && servers <= 5);
  return {
    seed,
    servers: options.servers ?? (changesMembers && servers > 5 ? 1 + (servers % 2) : servers),
    changeEvery: changesMembers ? UNITS_PER_TICK * membership.pick([2, 4, 10, 25]) : 0,
    joiners: membership.between(1, 4),
    clients: random.between(1, 4),
    heartbeatMs: TICK_MS * random.between(1, Math.floor(electionTimeoutMs / TICK_MS / 4)),
    electionTimeoutMs,
    syncTimeoutMs: electionTimeoutMs * random.pick([2, 4]),
    settleMs: TICK_MS * random.between(1, 2),
    skew: random.pick([0, 0.05, 0.3]),
    turnDelayMax: random.pick([1, 1, 8, 60]),
    network: {
      ...drawNetwork(random),
      ...drawHarshness(more),
      bandwidths: drawBandwidths(seed, [200, 1_000, 20_000], options.plantedBugs),
    },
    disk: drawDisk(random),
    faults: { ...drawNodeFaults(random), ...drawMoreFaults(more) },
    faultEvery: random.chance(0.03) ? 0 : UNITS_PER_TICK * random.pick([4, 10, 20, 30]),
    faultLasts: UNITS_PER_TICK * random.pick([2, 8, 20, 40]),
    aimAtLeader: random.pick([0, 0.3, 0.8]),
    lateServers: random.pick([0, 0, 0, 1, 2]),
    thinkTime: random.pick([10, 60, 300, 1_000]),
    keys: random.between(1, 4),
    readShare: random.pick([0.2, 0.5]),
    callTimeout: UNITS_PER_TICK * random.pick([10, 40]),
    segmentBytes: random.pick([4_096, 4_096, 8_192, 16_384]),
    cacheBytes: random.pick([0, 0, 2_000, 1 << 20]),
    snapshotsKept: random.between(1, 2),
    logRetainedBytes: random.pick([0, 0, 2_000, 1 << 20]),
    snapshotEveryBytes: random.pick([500, 1_500, 5_000, 1 << 20]),
    windowBytes: random.pick([0, 400, 2_000, 1 << 20]),
    recentBytes: more.pick([0, 400, 1 << 20]),
    inflightBytes: random.pick([300, 2_000, 1 << 20]),
    blockBytesMax: random.pick([100, 1_000, 1 << 16]),
    valueBytes: random.pick([8, 8, 100, 600]),
    safetyTicks: random.pick([100, 200, 300]),
    plantedBugs: options.plantedBugs ?? new Set(),
    ...options.override,
  };
}

function drawNetwork(random: Random): NetworkSettings {
  return {
    latencyMin: random.pick([1, 1, 10, 40]),
    latencySpread: random.pick([1, 20, 100]),
    noticeMax: random.pick([10, 100, 1_000, 3_000]),
    reconnectMax: random.pick([20, 200, 1_000]),
    dropRate: 0,
    duplicateRate: 0,
    reorderRate: 0,
  };
}

function drawDisk(random: Random): DiskTimes {
  return {
    readUnits: random.pick([1, 1, 10]),
    writeUnits: random.pick([1, 4, 40]),
    spreadUnits: random.pick([1, 20, 100]),
    stallRate: random.pick([0, 0, 0.02]),
  };
}

/**
 * Draws rates of dropped, duplicated and reordered messages. The transport's contract excludes
 * these, but the core must be safe anyway. They come from a separate random stream, so that older
 * seeds do not change.
 */
function drawHarshness(random: Random): Partial<NetworkSettings> {
  if (!random.chance(0.1)) return {};
  return {
    dropRate: random.pick([0, 0.02, 0.1]),
    duplicateRate: random.pick([0, 0.05, 0.3]),
    reorderRate: random.pick([0, 0.05, 0.3]),
  };
}

type LaterFault = 'misread' | 'swizzle' | 'rollingRestart';

const LATER_WEIGHTS_MAX: Pick<NodeFaultWeights, LaterFault> = { misread: 3, swizzle: 3, rollingRestart: 2 };

function drawMoreFaults(random: Random): Pick<NodeFaultWeights, LaterFault> {
  const weight = (kind: LaterFault): number => (random.chance(0.25) ? random.between(1, LATER_WEIGHTS_MAX[kind]) : 0);
  return { misread: weight('misread'), swizzle: weight('swizzle'), rollingRestart: weight('rollingRestart') };
}

const FIRST_WEIGHTS_MAX: Omit<NodeFaultWeights, LaterFault> = {
  kill: 3,
  powerLoss: 3,
  powerLossAll: 2,
  powerLossSoon: 4,
  stop: 1,
  breakLink: 2,
  partition: 2,
  isolate: 3,
  oneWay: 2,
  pause: 3,
  clockJump: 1,
  slowDisk: 2,
  writeError: 2,
  readError: 2,
  diskFull: 2,
  wipe: 2,
  rot: 4,
  rotHardState: 2,
  misdirect: 2,
};

export const WEIGHTS_MAX: NodeFaultWeights = { ...FIRST_WEIGHTS_MAX, ...LATER_WEIGHTS_MAX };

/** Draws the fault weights. Half of the simulations concentrate on one to three kinds of faults. */
function drawNodeFaults(random: Random): Omit<NodeFaultWeights, LaterFault> {
  const kinds = random.shuffled(Object.keys(FIRST_WEIGHTS_MAX) as (keyof NodeFaultWeights)[]);
  const count = random.chance(0.5) ? random.between(1, 3) : random.between(4, kinds.length);
  const chosen = new Set(kinds.slice(0, count));
  const weights = Object.entries(FIRST_WEIGHTS_MAX).map(([kind, max]) => {
    const weight = random.between(1, max);
    return [kind, chosen.has(kind as keyof NodeFaultWeights) ? weight : 0];
  });
  return Object.fromEntries(weights) as NodeFaultWeights;
}
