import { Random, UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { DEFAULT_FRONT_END_LIMITS, type FrontEndLimits } from '@zkl/zookeeper';
import type { WorldBounds } from './random-buffer-limits.ts';

/** The settings of a simulation that has ZooKeeper clients. */
export interface ZooKeeperSettings {
  readonly clients: number;
  readonly sessionTimeoutMs: number;
  /** The longest pause before a client tries the next server. */
  readonly reconnectMs: number;
  /** The mean pause between two batches of requests. */
  readonly thinkMs: number;
  /** The most requests that a client sends without waiting for a response. */
  readonly pipelineMax: number;
  /** The number of batches after which a client closes its session and opens another. */
  readonly batchesPerSession: number;
  /** The share of sessions that only read. No write makes them notice a server without a leader. */
  readonly readOnlyRate: number;
  /** How often a client leaves its server after a batch, as after a change of its server list. */
  readonly moveRate: number;
  readonly locks: boolean;
}

/** The settings of a simulation that are drawn differently if it has ZooKeeper clients. */
interface ChangedSettings {
  readonly zookeeper: ZooKeeperSettings | undefined;
  readonly servers: number;
  readonly bounds: WorldBounds;
  readonly faults: object;
  readonly faultEvery: number;
  readonly operatorErrors: readonly string[];
  readonly upgrades: boolean;
  readonly levels: boolean;
  readonly upgradeDelayMs: number;
  readonly clients: number;
  readonly actors: number;
  readonly thinkMs: number;
  readonly watches: number;
  readonly elections: boolean;
  readonly mirrors: boolean;
  readonly historyChanges: number;
  readonly safetyMs: number;
}

/** The share of seeds that have ZooKeeper clients, unless the caller decides. */
const ZOOKEEPER_RATE = 0.2;
/**
 * The faults that make clients change servers, or leave a server behind. Each simulation has some.
 */
const STRESSING = [
  'pause',
  'isolate',
  'oneWay',
  'breakLink',
  'clientBreaks',
  'clientSilence',
  'clientOneWay',
  'clientCutOff',
];
const NO_FINAL_SCENARIO = { reusesEpoch: false, finalScenario: undefined, rollback: undefined };

/**
 * Adds ZooKeeper clients to the settings of a share of the seeds, with its own random stream. One
 * native client with a light workload runs beside them.
 */
export function drawZooKeeper<S extends ChangedSettings & { readonly seed: number; readonly members: unknown }>(
  drawn: S,
  options: { readonly zookeeper?: boolean | undefined; readonly servers?: number | undefined },
): S {
  const random = new Random(drawn.seed, 3_001);
  const isDrawn = random.chance(ZOOKEEPER_RATE);
  if (!(options.zookeeper ?? isDrawn)) return drawn;
  const size = random.pick([1, 2, 3, 3, 3, 3, 3, 3, 3, 5]);
  const stressed = random.shuffled(STRESSING).slice(0, random.between(1, 4));
  const changed: ChangedSettings = {
    zookeeper: {
      clients: random.pick([1, 2, 2, 3]),
      sessionTimeoutMs: random.pick([300, 450, 600, 900, 2_400]),
      reconnectMs: random.pick([20, 50, 200]),
      thinkMs: random.pick([20, 50, 100, 200]),
      pipelineMax: random.pick([2, 6, 12]),
      batchesPerSession: random.pick([10, 1_000, 1_000]),
      readOnlyRate: random.pick([0, 0.3]),
      moveRate: random.pick([0, 0.1, 0.3]),
      locks: random.chance(0.6),
    },
    servers: drawn.members === undefined ? (options.servers ?? size) : drawn.servers,
    bounds: { ...drawn.bounds, server: { ...drawn.bounds.server, zookeeper: drawLimits(random, drawn) } },
    faults: { ...drawn.faults, ...Object.fromEntries(stressed.map((kind) => [kind, random.between(2, 6)])) },
    faultEvery: Math.min(drawn.faultEvery, UNITS_PER_MS * random.pick([150, 300, 500])),
    // The protocol has no cluster UUID, so its clients cannot tell a standalone server from theirs.
    operatorErrors: drawn.operatorErrors.filter((operatorError) => operatorError !== 'alone'),
    upgrades: random.chance(0.15) && drawn.upgrades,
    levels: true,
    upgradeDelayMs: random.pick([0, 200]),
    clients: 1,
    actors: 1,
    thinkMs: random.pick([100, 300]),
    watches: random.between(0, 1),
    elections: false,
    mirrors: false,
    // A block with more changes than the change history holds leaves a gap, as a snapshot does.
    historyChanges: random.chance(0.2) ? random.pick([2, 5]) : drawn.historyChanges,
    safetyMs: random.pick([1_500, 2_000, 3_000]),
  };
  // Most runs skip the final scenario, which takes long and has only native clients.
  return { ...drawn, ...changed, ...(random.chance(0.1) ? {} : NO_FINAL_SCENARIO) };
}

function drawLimits(random: Random, { seed, bounds }: { seed: number; bounds: WorldBounds }): FrontEndLimits {
  const hasSmallTurns = bounds.server.delivery !== undefined;
  const draw = (name: keyof FrontEndLimits, rate: number, ...small: number[]): number =>
    random.chance(rate) ? random.pick(small) : DEFAULT_FRONT_END_LIMITS[name];
  const turns = new Random(seed, 3_005);
  return {
    connectTimeoutMs: draw('connectTimeoutMs', 0.3, 200, 1_000),
    requestsMax: draw('requestsMax', 0.3, 1, 3),
    requestBytesMax: draw('requestBytesMax', 0.2, 1, 200),
    scansMax: draw('scansMax', 0.3, 1, 2),
    // No virtual time passes during a read, so only a limit of 0 is ever reached.
    readSliceMs: draw('readSliceMs', 0.4, 0),
    barrierMsMax: new Random(seed, 3_003).chance(0.05) ? 0 : DEFAULT_FRONT_END_LIMITS.barrierMsMax,
    batchWritesMin: new Random(seed, 3_002).pick([0, 2, DEFAULT_FRONT_END_LIMITS.batchWritesMin]),
    unsentBytesPause: draw('unsentBytesPause', 0.4, 1, 300),
    unsentBytesMax: draw('unsentBytesMax', 0.1, 600, 2_000),
    bufferedBytesMax: draw('bufferedBytesMax', 0.1, 1_000, 3_000),
    copiedEventsMax: hasSmallTurns ? turns.pick([0, 0, 1]) : DEFAULT_FRONT_END_LIMITS.copiedEventsMax,
    sliceEventsMax: hasSmallTurns ? new Random(seed, 3_004).pick([1, 3]) : DEFAULT_FRONT_END_LIMITS.sliceEventsMax,
    heartbeatEventsMax: turns.pick([0, 1, DEFAULT_FRONT_END_LIMITS.heartbeatEventsMax]),
    overtakesMax: turns.pick([0, 1, DEFAULT_FRONT_END_LIMITS.overtakesMax]),
    turnWatchesMax: turns.pick([1, 1, 3, DEFAULT_FRONT_END_LIMITS.turnWatchesMax]),
    readAheadBytesMax: turns.pick([0, 100, DEFAULT_FRONT_END_LIMITS.readAheadBytesMax]),
    responseBytesMax: draw('responseBytesMax', 0.1, 80),
    watchesMax: draw('watchesMax', 0.1, 2, 4),
    setWatchesBytesMax: draw('setWatchesBytesMax', 0.1, 2 ** 21),
    authIdsMax: draw('authIdsMax', 0.5, 1),
    tickMs: draw('tickMs', 0.4, 20, 200),
    lingerMs: draw('lingerMs', 0.5, 1, 100),
  };
}
