/**
 * Worlds that spend a whole run on one property of sessions. Its violations need long delays or
 * large backlogs at the right moment, which the ordinary mix of faults almost never produces.
 *
 * - Deadlines (seeds 18, 38, 58 and so on): clients extend sessions in every way, through the
 *   leader and through followers. Each direction of each connection changes its latency and stalls,
 *   heartbeats wait behind large values, connections and servers fail, and unary calls arrive
 *   twice. See `checkers/holder-deadline.ts`.
 * - A slow client (seeds 19, 39, 59 and so on): see `slow-client.ts`.
 */
import { Random, UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { USUAL_BOUNDS } from './random-buffer-limits.ts';
import { drawWorldSettings, only, type DrawWorldOptions, type WorldFocus, type WorldSettings } from './settings.ts';

/** Of this many consecutive seeds, one has each focus. */
const PERIOD = 20;
const REMAINDERS: Readonly<Record<WorldFocus, number>> = { deadlines: 18, slowClient: 19 };

/** The first seeds that have this focus. */
export function seedsOf(focus: WorldFocus, count: number): number[] {
  return Array.from({ length: count }, (_, index) => index * PERIOD + REMAINDERS[focus]);
}

/** Draws the settings of a seed, with its focus if it has one. */
export function drawWithFocus(seed: number, options: DrawWorldOptions = {}): WorldSettings {
  const focus = options.override?.focus ?? focusOf(seed, options);
  if (focus === undefined) return drawWorldSettings(seed, options);
  const random = new Random(seed, 9_001);
  const own = focus === 'deadlines' ? drawDeadlines(random) : drawSlowClient(random);
  const override = { ...PLAIN, focus, ...own, ...options.override };
  return drawWorldSettings(seed, { ...options, members: false, zookeeper: false, partitions: false, override });
}

/** A caller that asks for a certain kind of world gets that kind from every seed. */
function focusOf(seed: number, options: DrawWorldOptions): WorldFocus | undefined {
  const { mixed, liveness, servers, members, zookeeper, partitions } = options;
  if (mixed === true || liveness === true || (servers ?? members ?? zookeeper ?? partitions) !== undefined)
    return undefined;
  return (Object.keys(REMAINDERS) as WorldFocus[]).find((focus) => seed % PERIOD === REMAINDERS[focus]);
}

const NETWORK = { latencyMin: 4, latencySpread: 20, noticeMax: 200, splitRate: 0 };

/** Three servers of this release with fast disks and the usual limits, which cost the least CPU. */
const PLAIN: Partial<WorldSettings> = {
  servers: 3,
  heartbeatMs: 400,
  electionTimeoutMs: 2_000,
  leaderGraceMs: 3_000,
  callTimeoutMs: 10_000,
  attemptTimeoutMs: 2_000,
  network: NETWORK,
  disk: { readUnits: 1, writeUnits: 1, spreadUnits: 4, stallRate: 0 },
  bounds: USUAL_BOUNDS,
  requestsInFlightMax: 8_192,
  streamBytesMax: 1 << 18,
  historyChanges: 5_000,
  segmentBytes: 1 << 18,
  blockBytesMax: 1 << 16,
  snapshotEveryBytes: 1 << 22,
  sessionEndEveryMs: 0,
  leaderAfterCalls: 0,
  operatorErrors: [],
  upgrades: false,
  levels: true,
  upgradeDelayMs: 0,
  firstLeaderFails: false,
};

function drawDeadlines(random: Random): Partial<WorldSettings> {
  const timeoutMs = random.between(2_400, 3_400);
  return {
    safetyMs: 10_000,
    clients: 4,
    pinnedShare: 0.8,
    unaryShare: 0.25,
    sessionTimeoutMs: timeoutMs,
    network: {
      ...NETWORK,
      delays: {
        // With delays from the start, much of a run would have no leader and no sessions.
        from: 1_500 * UNITS_PER_MS,
        share: random.pick([0.3, 0.5]),
        stallRate: random.pick([0.08, 0.12]),
        unitsMax: random.between(450, 600) * UNITS_PER_MS,
      },
      clientBytesPerTick: random.between(100, 300),
    },
    faults: {
      ...only('kill', 'pause', 'isolate', 'oneWay', 'breakLink', 'clientSilence', 'clientOneWay'),
      clientBreaks: 10,
    },
    faultEvery: random.between(1_500, 3_000) * UNITS_PER_MS,
    faultLasts: timeoutMs * UNITS_PER_MS,
    leases: {
      ttlMs: random.between(1_800, 2_400),
      waitMsMax: timeoutMs,
      holdMsMax: Math.floor(timeoutMs / 5),
      renewRate: 0.95,
      lossRate: 0.05,
      duplicateRate: 0.05,
      duplicateMsMax: random.pick([20, 500]),
    },
    zookeeper: {
      clients: 2,
      sessionTimeoutMs: timeoutMs,
      reconnectMs: 100,
      thinkMs: Math.floor(timeoutMs / 3),
      pipelineMax: 1,
      batchesPerSession: 1_000,
      readOnlyRate: 1,
      moveRate: 0.1,
      locks: false,
    },
  };
}

function drawSlowClient(random: Random): Partial<WorldSettings> {
  return {
    safetyMs: 0,
    faultEvery: 0,
    clients: 0,
    unaryShare: 0,
    sessionTimeoutMs: random.between(2_000, 5_000),
    // The largest buffer stands for a proxy, which hides the slow link from the server.
    streamBytesMax: random.pick([1 << 14, 1 << 18, 1 << 24]),
  };
}
