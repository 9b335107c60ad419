import { Random } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import { drawBandwidths } from '../shared/bandwidths.ts';
import type { DiskTimes } from '../shared/simulated-disk.ts';
import type { DrawOptions } from '../shared/simulation-level.ts';
import { drawLiveness, LIVENESS_SIZES, type LivenessSettings } from '../shared/liveness/settings.ts';
import { drawWorldBounds, USUAL_BOUNDS, type WorldBounds } from './random-buffer-limits.ts';
import { drawWorldMembers, type WorldMemberSettings } from './member-settings.ts';
import type { WorldNetworkSettings } from './network.ts';
import { drawLeases, type LeaseSettings } from './lease-settings.ts';
import { drawPartitions, type PartitionSettings } from './partition-settings.ts';
import { drawPermits, type PermitSettings } from './semaphore-settings.ts';
import { drawStaleWatch, type StaleWatchSettings } from './stale-watch-settings.ts';
import { drawZooKeeper, type ZooKeeperSettings } from './zookeeper-settings.ts';
import { drawWork, type WorkSettings } from './work-budget-settings.ts';

/** The relative probability of each kind of fault in a simulation of whole servers and clients. */
export interface WorldFaultWeights {
  // Faults of server processes and disks, the same as in a simulation of consensus nodes.
  readonly kill: number;
  readonly powerLoss: number;
  readonly powerLossAll: number;
  readonly powerLossSoon: number;
  readonly stop: number;
  readonly pause: number;
  readonly clockJump: number;
  readonly slowDisk: number;
  readonly writeError: number;
  readonly diskFull: number;
  readonly wipe: number;
  // Faults of the network between servers.
  readonly breakLink: number;
  /** A connection dies silently: both ends consider it open. */
  readonly silentLink: number;
  readonly partition: number;
  readonly isolate: number;
  readonly oneWay: number;
  // Faults of clients, and of the network between clients and servers.
  readonly clientDies: number;
  readonly clientPauses: number;
  /** A client is suspended for long enough that its sessions expire. */
  readonly clientSleeps: number;
  readonly clientBreaks: number;
  /** A client's connection dies silently. */
  readonly clientSilence: number;
  readonly clientCutOff: number;
  /** A client is cut off in one direction: either its requests or its responses are blocked. */
  readonly clientOneWay: number;
  /** An operator ends a session. */
  readonly expire: number;
}

/**
 * The operator errors that a run can inject.
 *
 * - `oldCopy`, `otherDirectory`: a data directory is replaced by an older copy, or by that of
 *   another cluster.
 * - `otherList`, `listOfOne`, `otherLimits`: a server starts with a longer member list, with one
 *   that has only itself, or with other limits.
 * - `divergedState`: a bug or a hardware fault makes one server apply writes differently.
 * - `alone`: a server that lost its disk starts as the only member, and serves its own data.
 */
export type OperatorError =
  | 'oldCopy'
  | 'otherDirectory'
  | 'otherList'
  | 'listOfOne'
  | 'otherLimits'
  | 'divergedState'
  | 'alone';

const OPERATOR_ERRORS: readonly OperatorError[] = [
  'oldCopy',
  'otherDirectory',
  'otherList',
  'listOfOne',
  'otherLimits',
  'divergedState',
  'alone',
];

/** The settings of the scenario that restarts all servers on older copies of their data. */
export interface RollbackSettings {
  /** The servers are stopped for the copy, so that the next epoch is used twice. */
  readonly isCold: boolean;
  readonly downMs: number;
  /** How long the cluster is idle before a second client asks for the lock. */
  readonly idleMs: number;
}

/** The property on which a world concentrates. See `session-focus-settings.ts`. */
export type WorldFocus = 'deadlines' | 'slowClient';

/**
 * All settings of a simulation of whole servers and clients. Times are in units of virtual time,
 * unless a name ends in `Ms`.
 */
export interface WorldSettings {
  readonly seed: number;
  readonly focus?: WorldFocus;
  /** The number of initial members. */
  readonly servers: number;
  /** The settings for membership changes. Undefined if the members never change. */
  readonly members: WorldMemberSettings | undefined;
  /** The settings of the simulation's ZooKeeper clients. Undefined if it has none. */
  readonly zookeeper: ZooKeeperSettings | undefined;
  /** The settings of the workers that share partitions. Undefined if the simulation has none. */
  readonly partitions: PartitionSettings | undefined;
  /** The settings of the callers that share a semaphore. Undefined if the simulation has none. */
  readonly permits: PermitSettings | undefined;
  /** How clients call `LockService`, if they do. */
  readonly leases: LeaseSettings | undefined;
  /** The number of clients that use zkl's SDK, as opposed to ZooKeeper's protocol. */
  readonly clients: number;
  readonly heartbeatMs: number;
  readonly electionTimeoutMs: number;
  readonly leaderGraceMs: number;
  /** The largest relative clock drift. It is below the drift that sessions must tolerate. */
  readonly skew: number;
  /** The longest delay of timers and event loop iterations. */
  readonly lateMax: number;
  readonly network: WorldNetworkSettings;
  readonly disk: DiskTimes;
  readonly faults: WorldFaultWeights;
  readonly faultEvery: number;
  readonly faultLasts: number;
  readonly aimAtLeader: number;
  /** The operator errors that the simulation injects. See `OperatorErrors`. */
  readonly operatorErrors: readonly OperatorError[];
  readonly operatorErrorEvery: number;
  /**
   * The other servers pause when one runs `alone`, until all faults end. Otherwise they would
   * contact it, and it would refuse to serve.
   */
  readonly othersPauseIfAlone?: boolean;
  readonly sessionTimeoutMs: number;
  readonly callTimeoutMs: number;
  readonly attemptTimeoutMs: number;
  /** The mean pause between two calls of one client task, in milliseconds. */
  readonly thinkMs: number;
  /** The number of concurrent calls that each client makes. */
  readonly actors: number;
  readonly watches: number;
  readonly keys: number;
  /** Whether clients contend for a lock, run a leader election, and keep a mirror. */
  readonly locks: boolean;
  readonly elections: boolean;
  readonly mirrors: boolean;
  /** The mean time between two sessions that an operator ends; 0 for never. */
  readonly sessionEndEveryMs: number;
  /** The SDK option of this name. Above 0, clients stay on followers for a while, as with TLS. */
  readonly leaderAfterCalls: number;
  /** Whether clients create znodes with a TTL. */
  readonly ttls: boolean;
  /** Whether clients call `put`, `enqueue`, and `create` with `parents`. */
  readonly parents: boolean;
  /** The most ephemeral znodes that are deleted with their session. Others go in batches before. */
  readonly ephemeralsTogether: number;
  /** The share of clients that are pinned to one server. */
  readonly pinnedShare: number;
  /** The share of clients that send unary requests instead of using a stream. */
  readonly unaryShare: number;
  /** The number of changes that a server keeps, so that watches can resume after a reconnect. */
  readonly historyChanges: number;
  readonly streamBytesMax: number;
  readonly bounds: WorldBounds;
  readonly requestsInFlightMax: number;
  readonly segmentBytes: number;
  readonly cacheBytes: number;
  readonly logRetainedBytes: number;
  readonly snapshotEveryBytes: number;
  readonly blockBytesMax: number;
  readonly safetyMs: number;
  /** Whether servers are upgraded and downgraded during the simulation. See `WorldReleases`. */
  readonly upgrades: boolean;
  readonly releaseEvery: number;
  readonly upgradeDelayMs: number;
  /** Whether the cluster may raise its feature level. */
  readonly levels: boolean;
  /** Whether the first leader loses power when its first write is on no other disk yet. */
  readonly firstLeaderFails: boolean;
  /**
   * Whether the simulation ends with the scenario that starts an epoch twice from old data
   * (`reuseEpoch`).
   */
  readonly reusesEpoch: boolean;
  /** The final scenario if `reusesEpoch` does not apply. See `chooseFinalScenario`. */
  readonly finalScenario:
    | (typeof FINAL_SCENARIOS)[number]
    | 'secondBootstrap'
    | 'handover'
    | 'givenUpWrites'
    | 'longWrite';
  readonly work: WorkSettings | undefined;
  /** How all data directories are replaced by older copies in the end, if at all. */
  readonly rollback: RollbackSettings | undefined;
  /** How the server of a watch is cut off in the end, if no other final scenario applies. */
  readonly staleWatch: StaleWatchSettings | undefined;
  /** The permanent faults with which the simulation ends. Set only in the liveness mode. */
  readonly liveness?: LivenessSettings;
  readonly plantedBugs: ReadonlySet<string>;
}

export type DrawWorldOptions = DrawOptions<WorldSettings>;

const SIZES = [1, 2, 3, 3, 3, 3, 3, 4, 5, 5, 7];

/** The final scenarios that a seed draws from. Repeated entries are more likely. */
const FINAL_SCENARIOS = [
  'copiedState',
  'copiedState',
  'restoredTwice',
  'deadSession',
  'replacedDirectory',
  undefined,
  undefined,
] as const;

/** Derives the random settings of a simulation of whole servers and clients from its seed. */
export function drawWorldSettings(seed: number, options: DrawWorldOptions = {}): WorldSettings {
  const random = new Random(seed, 21);
  // Settings that were added later have their own random stream, so old seeds do not change.
  const later = new Random(seed, 22);
  const servers = random.pick(SIZES);
  const electionTimeoutMs = random.pick([200, 300, 500]);
  const hasBugs = (options.plantedBugs?.size ?? 0) > 0;
  const bounds = drawWorldBounds(seed);
  const drawn: WorldSettings = {
    seed,
    servers: options.servers ?? servers,
    members: undefined,
    zookeeper: undefined,
    partitions: drawPartitions(seed, options),
    permits: hasBugs || options.mixed === true || options.liveness === true ? undefined : drawPermits(seed),
    clients: random.between(1, 4),
    heartbeatMs: random.between(25, Math.floor(electionTimeoutMs / 4)),
    electionTimeoutMs,
    leaderGraceMs: hasBugs ? 1_500 : new Random(seed, 4_002).pick([50, 300, 1_500, 1_500]),
    skew: random.pick([0, 0.01, 0.02]),
    lateMax: random.pick([1, 1, 4, 20]),
    network: { ...drawNetwork(random), bandwidths: drawBandwidths(seed, [400, 2_000, 20_000], options.plantedBugs) },
    disk: drawDisk(random),
    faults: drawFaults(random),
    faultEvery: random.chance(0.05) ? 0 : UNITS_PER_TICK * random.pick([8, 20, 40]),
    faultLasts: UNITS_PER_TICK * random.pick([4, 16, 40]),
    aimAtLeader: random.pick([0, 0.3, 0.8]),
    sessionTimeoutMs: random.pick([500, 800, 2_000]),
    callTimeoutMs: random.pick([1_000, 3_000, 10_000]),
    attemptTimeoutMs: random.pick([100, 500, 2_000]),
    thinkMs: random.pick([5, 30, 100]),
    actors: random.pick([1, 2, 4]),
    watches: random.between(0, 3),
    keys: random.between(1, 4),
    locks: random.chance(0.5),
    elections: random.chance(0.2),
    mirrors: random.chance(0.4),
    sessionEndEveryMs: drawSessionEndEveryMs(seed),
    leaderAfterCalls: new Random(seed, 3_301).pick([0, 0, 0, 0, 0, 0, 4, 32]),
    ttls: later.chance(0.3),
    // Planted bugs name the seeds that find them, which another actor would change.
    parents: new Random(seed, 3_202).chance(0.2) && !hasBugs,
    leases: hasBugs || options.mixed === true || options.liveness === true ? undefined : drawLeases(seed),
    ephemeralsTogether: later.pick([1, 2, 4, 10_000]),
    operatorErrors: later.chance(0.2) ? [later.pick(OPERATOR_ERRORS), later.pick(OPERATOR_ERRORS)] : [],
    operatorErrorEvery: UNITS_PER_TICK * later.pick([10, 30]),
    pinnedShare: random.pick([0, 0, 0.4]),
    unaryShare: random.pick([0, 0, 0.3]),
    historyChanges: random.pick([20, 100, 5_000]),
    streamBytesMax: random.pick([1, 300, 4_000, 262_144]),
    bounds: hasBugs ? { ...bounds, loadMs: 0, server: { ...bounds.server, delivery: undefined } } : bounds,
    requestsInFlightMax: random.pick([4, 8_192, 8_192]),
    segmentBytes: random.pick([4_096, 8_192, 65_536]),
    cacheBytes: random.pick([0, 2_000, 1 << 20]),
    logRetainedBytes: random.pick([0, 2_000, 1 << 20]),
    snapshotEveryBytes: random.pick([2_000, 8_000, 1 << 20]),
    blockBytesMax: random.pick([200, 4_096, 1 << 16]),
    safetyMs: random.pick([2_000, 4_000, 8_000]),
    upgrades: random.chance(0.3),
    releaseEvery: UNITS_PER_TICK * later.pick([20, 60]),
    upgradeDelayMs: later.pick([500, 2_000, 60_000]),
    levels: later.chance(0.8),
    firstLeaderFails: later.chance(0.1),
    reusesEpoch: later.chance(0.1),
    finalScenario: drawFinalScenario(seed, hasBugs),
    work: hasBugs ? undefined : drawWork(seed),
    rollback: drawRollback(seed),
    staleWatch: hasBugs ? undefined : drawStaleWatch(seed),
    plantedBugs: options.plantedBugs ?? new Set(),
  };
  return withMode(drawn, options);
}

/** Adds what the run's mode changes, and the caller's overrides. */
function withMode(drawn: WorldSettings, options: DrawWorldOptions): WorldSettings {
  const { seed } = drawn;
  if (options.liveness === true)
    return { ...drawn, ...drawWorldLiveness(seed, drawn.bounds, options), ...options.override };
  const special = options.mixed === true ? drawMixed(seed, options.servers) : drawWorldMembers(drawn, options);
  const base = { ...drawn, ...special };
  return { ...(options.mixed === true ? base : drawZooKeeper(base, options)), ...options.override };
}

function drawNetwork(random: Random): WorldNetworkSettings {
  return {
    latencyMin: random.pick([1, 1, 4, 20]),
    latencySpread: random.pick([1, 8, 40]),
    noticeMax: random.pick([10, 200, 2_000]),
    splitRate: random.pick([0, 0, 0.1]),
  };
}

function drawDisk(random: Random): WorldSettings['disk'] {
  return {
    readUnits: random.pick([1, 1, 10]),
    writeUnits: random.pick([1, 4, 20]),
    spreadUnits: random.pick([1, 10, 40]),
    stallRate: random.pick([0, 0, 0.02]),
  };
}

function drawSessionEndEveryMs(seed: number): number {
  const random = new Random(seed, 3_101);
  return random.chance(0.25) ? random.pick([100, 400, 1_500]) : 0;
}

function drawFinalScenario(seed: number, hasBugs: boolean): WorldSettings['finalScenario'] {
  if (!hasBugs && new Random(seed, 2_812).chance(0.15)) return 'secondBootstrap';
  if (!hasBugs && new Random(seed, 4_202).chance(0.25)) return 'longWrite';
  return new Random(seed, 28).pick(FINAL_SCENARIOS);
}

function drawRollback(seed: number): RollbackSettings | undefined {
  const random = new Random(seed, 2_801);
  if (!random.chance(0.5)) return undefined;
  return {
    isCold: random.chance(0.3),
    downMs: random.pick([0, 300, 3_000]),
    idleMs: random.pick([0, 0, 2_000]),
  };
}

/** Settings for runs with mixed releases: a light workload leaves the CPU time to the upgrades. */
function drawMixed(seed: number, servers: number | undefined): Partial<WorldSettings> {
  const random = new Random(seed, 25);
  return {
    upgrades: true,
    releaseEvery: UNITS_PER_TICK * random.pick([4, 10]),
    upgradeDelayMs: random.pick([0, 200, 60_000]),
    levels: true,
    servers: servers ?? random.pick([2, 3, 3, 3, 3, 3, 3, 4, 5]),
    heartbeatMs: 50,
    electionTimeoutMs: 200,
    faultEvery: UNITS_PER_TICK * random.pick([8, 20]),
    faultLasts: UNITS_PER_TICK * random.pick([4, 16]),
    operatorErrors: random.chance(0.3) ? [random.pick(OPERATOR_ERRORS)] : [],
    operatorErrorEvery: UNITS_PER_TICK * 10,
    clients: 1,
    sessionTimeoutMs: 500,
    actors: 1,
    thinkMs: 30,
    watches: random.between(0, 1),
    locks: false,
    elections: false,
    mirrors: false,
    ttls: false,
    parents: false,
    sessionEndEveryMs: 0,
    snapshotEveryBytes: random.pick([2_000, 8_000, 1 << 20]),
    safetyMs: random.pick([1_000, 1_000, 2_000]),
  };
}

/** What the liveness mode changes. A short first phase leaves it most of the CPU time. */
function drawWorldLiveness(seed: number, bounds: WorldBounds, options: DrawWorldOptions): Partial<WorldSettings> {
  const random = new Random(seed, 5_003);
  const drawn = drawLiveness(seed);
  // A flood takes many seconds of CPU time at this level, so only a nightly test asks for one.
  const scene = drawn.scene === 'electionInFlood' ? 'largeWrites' : drawn.scene;
  const liveness = options.override?.liveness ?? { ...drawn, scene };
  const size = random.pick(LIVENESS_SIZES);
  const electionTimeoutMs = random.pick([300, 500, 500]);
  const inflightBytes = random.pick([500, 2_000, 1 << 24]);
  return {
    liveness,
    servers: options.servers ?? size,
    electionTimeoutMs,
    heartbeatMs: electionTimeoutMs / random.pick([4, 5]),
    leaderGraceMs: electionTimeoutMs * random.pick([1, 3]),
    attemptTimeoutMs: electionTimeoutMs * random.pick(liveness.healthySync > 0 ? [4] : [1, 4]),
    callTimeoutMs: 10_000,
    safetyMs: random.pick([0, 0, 500]),
    faultLasts: 400,
    sessionTimeoutMs: 500,
    clients: 1,
    actors: 1,
    thinkMs: 100,
    watches: 0,
    ttls: false,
    partitions: undefined,
    operatorErrors: [],
    upgrades: false,
    requestsInFlightMax: 8_192,
    // With slow disks, small limits would add several syncs to every write. Otherwise segments are
    // small, because a full disk shows only when the log needs a new one.
    ...(liveness.healthySync > 0
      ? { segmentBytes: 1 << 18, snapshotEveryBytes: 1 << 20, bounds: USUAL_BOUNDS }
      : { segmentBytes: 4_096, bounds: { ...bounds, server: { ...bounds.server, node: { inflightBytes } } } }),
    ...(liveness.scene !== undefined && { bounds: USUAL_BOUNDS, snapshotEveryBytes: 1 << 22, attemptTimeoutMs: 2_000 }),
    // Below level 3 the log has the data of a put twice, but the scene sizes its links for one
    // copy.
    ...(liveness.scene === 'largeWrites' && { levels: true }),
    ...(liveness.scene === 'congestedLeader' && { blockBytesMax: 1 << 20 }),
    ...(liveness.scene === 'electionInFlood' && { blockBytesMax: 1 << 20, snapshotEveryBytes: 1 << 26 }),
    ...(liveness.scene === 'stallAmongSlowDisks' && { segmentBytes: 1 << 18 }),
  };
}

const WORLD_WEIGHTS_MAX: WorldFaultWeights = {
  kill: 3,
  powerLoss: 2,
  powerLossAll: 1,
  powerLossSoon: 2,
  stop: 2,
  pause: 3,
  clockJump: 1,
  slowDisk: 1,
  writeError: 1,
  diskFull: 1,
  wipe: 1,
  breakLink: 3,
  silentLink: 1,
  partition: 2,
  isolate: 3,
  oneWay: 2,
  clientDies: 2,
  clientPauses: 3,
  clientSleeps: 2,
  clientBreaks: 5,
  clientSilence: 3,
  clientCutOff: 3,
  clientOneWay: 3,
  expire: 2,
};

/** Fault weights that enable only these kinds of faults. */
export function only(...kinds: (keyof WorldFaultWeights)[]): WorldFaultWeights {
  const weights = Object.keys(WORLD_WEIGHTS_MAX).map((kind) => [
    kind,
    kinds.includes(kind as keyof WorldFaultWeights) ? 1 : 0,
  ]);
  return Object.fromEntries(weights) as WorldFaultWeights;
}

/** Draws the fault weights. Half of the simulations concentrate on one to three kinds of faults. */
function drawFaults(random: Random): WorldFaultWeights {
  const kinds = random.shuffled(Object.keys(WORLD_WEIGHTS_MAX) as (keyof WorldFaultWeights)[]);
  const chosen = new Set(kinds.slice(0, random.chance(0.5) ? random.between(1, 3) : random.between(4, kinds.length)));
  const weights = Object.entries(WORLD_WEIGHTS_MAX).map(([kind, max]) => {
    const weight = random.between(1, max as number);
    return [kind, chosen.has(kind as keyof WorldFaultWeights) ? weight : 0];
  });
  return Object.fromEntries(weights) as WorldFaultWeights;
}
