import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { PLANTED_LIVENESS_BUGS } from '../shared/liveness/planted-bugs.ts';
import type { PlantedBug } from '../shared/planted-bug.ts';
import { USUAL_BOUNDS } from './random-buffer-limits.ts';
import type { PermitSettings } from './semaphore-settings.ts';
import { only, type WorldSettings } from './settings.ts';
import type { ZooKeeperSettings } from './zookeeper-settings.ts';

/** A deliberate bug in sessions, watches, retries, transactions or recipes. */
export interface PlantedWorldBug extends PlantedBug {
  /** Settings that make a simulation run likely to trigger the planted bug. */
  readonly override: Partial<WorldSettings>;
  /** The safety properties whose violation counts as detecting this planted bug. */
  readonly by: readonly string[];
}

const bug = (
  name: string,
  within: number,
  by: readonly string[],
  override: Partial<WorldSettings> = {},
  from = 1,
): PlantedWorldBug => ({ switches: [name], from, within, knownAs: '', by, override: { ...SMALL, ...override } });

/** A bug in how servers manage members. The seed draws the size of the cluster. */
function memberBug(
  name: string,
  by: readonly string[],
  from: number,
  settings: Partial<WorldSettings> = {},
): PlantedWorldBug {
  const override = { sessionEndEveryMs: 0, partitions: undefined, leaderAfterCalls: 0, ...settings };
  return { switches: [name], from, within: 30, knownAs: '', by, override, members: true };
}

/** Defines a planted bug in how servers serve ZooKeeper clients. */
function zookeeperBug(
  name: string,
  from: number,
  by: readonly string[],
  workload: Partial<ZooKeeperSettings>,
  override: Partial<WorldSettings>,
): PlantedWorldBug {
  const zookeeper = { ...ZOOKEEPER_WORKLOAD, ...workload };
  const world = { servers: 3, clients: 1, thinkMs: 300, watches: 0, safetyMs: 2_000, zookeeper, ...override };
  return { ...bug(name, 20, by, world, from), zookeeper: true };
}

/** Settings that keep a simulation short. */
const SMALL: Partial<WorldSettings> = {
  servers: 1,
  clients: 2,
  safetyMs: 3_000,
  actors: 1,
  thinkMs: 30,
  unaryShare: 0,
  leaderAfterCalls: 0,
  ttls: false,
  partitions: undefined,
  sessionEndEveryMs: 0,
  ephemeralsTogether: 10_000,
  operatorErrors: [],
  upgrades: false,
  firstLeaderFails: false,
  reusesEpoch: false,
  finalScenario: undefined,
  rollback: undefined,
};
const ZOOKEEPER_WORKLOAD: ZooKeeperSettings = {
  clients: 3,
  sessionTimeoutMs: 300,
  reconnectMs: 20,
  thinkMs: 30,
  pipelineMax: 6,
  batchesPerSession: 1_000,
  readOnlyRate: 0,
  moveRate: 0,
  locks: false,
};
/** Settings with little client activity before the scripted scenario that ends a simulation. */
const QUIET: Partial<WorldSettings> = { servers: 3, clients: 1, safetyMs: 500, faultEvery: 0 };
const GIVING_UP: Partial<WorldSettings> = { ...QUIET, clients: 0, safetyMs: 0, finalScenario: 'givenUpWrites' };
const LONG_WRITE: Partial<WorldSettings> = {
  ...QUIET,
  clients: 0,
  safetyMs: 0,
  finalScenario: 'longWrite',
  work: { blockChangesMax: 8, expiryChangesMax: 20, deleteMs: 0 },
};
/** Settings with frequent operator errors, and few other faults. */
const WITH_OPERATOR_ERRORS: Partial<WorldSettings> = { servers: 3, operatorErrorEvery: 1_000, faultEvery: 4_000 };
/** Level 0, whose snapshots lack the UUID, while servers restart and logs are purged early. */
const AT_LEVEL_0: Partial<WorldSettings> = {
  servers: 3,
  levels: false,
  safetyMs: 6_000,
  thinkMs: 5,
  actors: 2,
  faultEvery: 4_000,
  faultLasts: 2_000,
  faults: only('kill', 'wipe'),
  segmentBytes: 4_096,
  snapshotEveryBytes: 2_000,
  logRetainedBytes: 0,
};
/** The first leader stores a write that no other server receives, and then stays down for long. */
const FIRST_LEADER_LOST: Partial<WorldSettings> = {
  servers: 3,
  clients: 1,
  firstLeaderFails: true,
  safetyMs: 6_000,
  faultEvery: 0,
  faultLasts: 8_000,
  network: { latencyMin: 20, latencySpread: 20, noticeMax: 10, splitRate: 0 },
  disk: { readUnits: 1, writeUnits: 1, spreadUnits: 1, stallRate: 0 },
};
const WATCHING: Partial<WorldSettings> = { watches: 2, locks: false, elections: false, mirrors: false };
const HOLDING: Partial<WorldSettings> = {
  watches: 0,
  locks: true,
  mirrors: false,
  elections: false,
  sessionTimeoutMs: 500,
  clients: 3,
};

const SEMAPHORE: PermitSettings = {
  permits: 3,
  limit: 'fixed',
  weightMax: 1,
  sessions: 1,
  callers: 6,
  impatientRate: 0,
  waitMsMax: 100,
  holdMsMax: 200,
  removeRate: 0,
};

/**
 * The bugs that the simulation of whole servers must detect, each within a number of seeds.
 * reference/bug-descriptions.ts describes each.
 */
export const PLANTED_WORLD_BUGS: readonly PlantedWorldBug[] = [
  bug('watch-resume-skips', 20, ['watches-are-slices'], { ...WATCHING, faults: only('clientBreaks'), faultEvery: 800 }),
  // With small buffers, the delayed events would block the stream and fail another check first.
  bug(
    'watch-tells-after-the-reply',
    10,
    ['events-come-first'],
    {
      ...WATCHING,
      streamBytesMax: 1 << 18,
      bounds: USUAL_BOUNDS,
    },
    2,
  ),
  bug('watch-splits-a-transaction', 10, ['watches-are-slices'], WATCHING),
  bug('watch-tells-another-previous-value', 20, ['watches-are-slices'], WATCHING),
  bug('watch-resets-without-snapshot', 20, ['watches-are-slices'], WATCHING),
  bug('slow-reader-loses-events', 10, ['watches-are-slices', 'events-come-first'], WATCHING, 3),
  bug('full-queue-wakes-nobody', 10, ['liveness'], {
    ...WATCHING,
    clients: 4,
    actors: 4,
    thinkMs: 5,
    // The bug leaves a watch stalled, and any reconnect would resume it.
    watches: 8,
    faultEvery: 0,
    lateMax: 3,
    attemptTimeoutMs: 60_000,
    sessionTimeoutMs: 10_000,
    // With small buffers, other queues would resume the stalled producer, and hide the bug.
    streamBytesMax: 1 << 18,
    bounds: USUAL_BOUNDS,
  }),
  bug('mirror-applies-half-a-batch', 20, ['mirror-is-state'], { ...WATCHING, watches: 0, mirrors: true }),
  bug('ttl-cut-short', 20, ['ttl-is-lived'], { ...WATCHING, watches: 0, ttls: true, faultEvery: 0 }),
  bug(
    'session-confirmed-by-nobody',
    30,
    ['client-knows-first'],
    {
      watches: 2,
      servers: 3,
      clients: 4,
      safetyMs: 8_000,
      sessionTimeoutMs: 500,
      faults: only('clientOneWay', 'isolate'),
      faultEvery: 1_000,
      faultLasts: 4_000,
      attemptTimeoutMs: 2_000,
    },
    26,
  ),
  bug('session-timeout-never-renewed', 30, ['client-knows-first'], { sessionTimeoutMs: 500 }),
  bug('end-session-expires-at-once', 5, ['client-knows-first', 'one-holder'], { ...HOLDING, sessionEndEveryMs: 100 }),
  bug('new-leader-grants-no-timeout', 20, ['client-knows-first'], {
    servers: 3,
    faults: only('kill'),
    faultEvery: 1_000,
    aimAtLeader: 0.8,
  }),
  bug('expiry-lost', 20, ['liveness', 'sessions-end-in-time'], { faults: only('clientDies'), faultEvery: 1_000 }),
  bug('reply-cache-lost', 40, ['exactly-once', 'answers-are-history', 'no-unexpected-error'], {
    servers: 3,
    actors: 4,
    thinkMs: 5,
    faults: only('kill', 'breakLink', 'clientBreaks'),
    faultEvery: 600,
    aimAtLeader: 0.8,
    callTimeoutMs: 10_000,
  }),
  bug('transaction-in-part', 20, ['answers-are-history', 'exactly-once']),
  bug(
    'reads-are-local',
    30,
    ['real-time-order', 'history-real-time'],
    { servers: 3, clients: 4, keys: 1, thinkMs: 5, pinnedShare: 0.8, faultEvery: 0 },
    15,
  ),
  bug('lock-outlives-its-session', 70, ['one-holder'], {
    ...HOLDING,
    faults: only('clientSleeps', 'clientCutOff'),
    faultEvery: 800,
    thinkMs: 100,
  }),
  bug('turn-ignores-other-entries', 20, ['one-holder'], { ...HOLDING, faultEvery: 0, bounds: USUAL_BOUNDS }),
  bug('sleep-is-not-counted', 20, ['one-holder', 'client-knows-first'], {
    ...HOLDING,
    faults: only('clientSleeps'),
    faultEvery: 800,
    thinkMs: 100,
  }),
  bug(
    'release-by-name',
    40,
    ['one-holder'],
    {
      ...HOLDING,
      clients: 6,
      actors: 0,
      faultEvery: 0,
      thinkMs: 300,
      safetyMs: 8_000,
      // The next waiter must hear of the wrong deletion before the holder does.
      network: { latencyMin: 1, latencySpread: 120, noticeMax: 10, splitRate: 0 },
      sessionTimeoutMs: 2_000,
      // Use the usual buffer sizes: with small ones, the lock would change hands too seldom.
      bounds: USUAL_BOUNDS,
    },
    7,
  ),
  bug('lease-withdrawn-unconditionally', 60, ['one-holder', 'client-knows-first'], {
    ...HOLDING,
    servers: 3,
    locks: false,
    faultEvery: 0,
    thinkMs: 500,
    requestsInFlightMax: 8_192,
    bounds: USUAL_BOUNDS,
    disk: { readUnits: 1, writeUnits: 20, spreadUnits: 10, stallRate: 0 },
    leases: { ttlMs: 200, waitMsMax: 60, holdMsMax: 40, lossRate: 0, duplicateRate: 1, duplicateMsMax: 40 },
  }),
  bug('one-permit-too-many', 5, ['permits-are-limited'], {
    ...HOLDING,
    locks: false,
    permits: { ...SEMAPHORE, limit: 'stored', weightMax: 2, callers: 2, impatientRate: 0.3 },
  }),
  bug('extra-permit-unconditional', 10, ['permits-are-limited'], {
    ...HOLDING,
    locks: false,
    permits: SEMAPHORE,
  }),
  bug('limit-not-compared', 5, ['permits-are-limited'], {
    ...HOLDING,
    locks: false,
    permits: { ...SEMAPHORE, limit: 'stored', holdMsMax: 5 },
  }),
  bug('token-does-not-grow', 10, ['one-holder'], HOLDING),
  bug('partition-released-early', 5, ['one-holder'], {
    ...HOLDING,
    locks: false,
    faultEvery: 0,
    partitions: {
      count: 4,
      workers: 1,
      listsDiffer: false,
      lifetimeMs: 500,
      finishMs: 200,
      failureRate: 0,
      rebalanceDelayMs: 0,
      retryDelayMs: 0,
    },
  }),
  bug('promises-not-compared', 5, ['who-forgot-is-repaired'], { ...WITH_OPERATOR_ERRORS, operatorErrors: ['oldCopy'] }),
  bug(
    'ids-not-compared',
    10,
    ['operator-errors-are-detected', 'no-unexplained-end', 'equal-replicas', 'mirror-is-state'],
    { ...WITH_OPERATOR_ERRORS, operatorErrors: ['otherDirectory'] },
    2,
  ),
  bug('limits-not-compared', 10, ['operator-errors-are-detected'], {
    ...WITH_OPERATOR_ERRORS,
    operatorErrors: ['otherLimits'],
    // From level 1 on, the limits are replicated.
    levels: false,
  }),
  bug(
    'snapshot-without-its-id',
    10,
    ['no-unexplained-end', 'no-unexpected-error', 'liveness'],
    { ...AT_LEVEL_0, upgrades: false },
    15,
  ),
  bug('id-told-before-it-is-committed', 5, ['no-unexplained-end', 'liveness'], FIRST_LEADER_LOST),
  bug('marks-without-time', 5, ['histories-never-mix'], { ...QUIET, reusesEpoch: true, logRetainedBytes: 1 << 20 }),
  bug('copy-is-a-witness', 5, ['right-state-is-kept'], {
    ...QUIET,
    finalScenario: 'copiedState',
    segmentBytes: 4_096,
    snapshotEveryBytes: 2_000,
    logRetainedBytes: 0,
  }),
  bug('election-restarts-timeouts', 5, ['dead-session-ends'], { ...QUIET, finalScenario: 'deadSession', levels: true }),
  bug('incarnation-is-not-compared', 5, ['one-directory-per-id'], {
    ...QUIET,
    finalScenario: 'replacedDirectory',
    levels: true,
  }),
  bug('serving-cluster-is-forgotten', 5, ['one-bootstrap'], { ...QUIET, finalScenario: 'secondBootstrap' }),
  bug('empty-server-asks-once', 20, ['one-bootstrap'], { ...QUIET, finalScenario: 'secondBootstrap' }),
  bug('commit-waits-behind-long-write', 20, ['long-write-elects-nobody'], LONG_WRITE),
  bug('slower-peer-is-timed-out', 20, ['long-write-elects-nobody'], LONG_WRITE),
  bug('long-write-hides-frozen-leader', 20, ['frozen-leader-is-replaced'], LONG_WRITE),
  bug('restore-ignores-the-clock', 5, ['tokens-grow-across-restores'], {
    ...QUIET,
    finalScenario: 'restoredTwice',
    levels: true,
  }),
  bug('rollback-is-not-checked', 5, ['rollback-is-noticed'], {
    clients: 1,
    safetyMs: 500,
    faultEvery: 0,
    rollback: { isCold: false, downMs: 0, idleMs: 0 },
    logRetainedBytes: 1 << 20,
  }),
  bug('cut-off-server-keeps-watches', 5, ['watch-is-current'], {
    ...QUIET,
    staleWatch: { fault: 'isolated', isNoticed: true, readsLocally: false, idleMs: 0, observedMs: 200 },
  }),
  bug('given-up-write-changes-the-id', 20, ['client-order', 'no-write-after-handover'], GIVING_UP),
  bug('idle-client-forgets-given-up-writes', 20, ['client-order'], GIVING_UP),
  bug('write-skips-its-exclusion', 20, ['client-order'], GIVING_UP),
  bug('handover-skips-exclusions', 20, ['no-write-after-handover'], GIVING_UP),
  bug('read-confirms-a-given-up-write', 20, ['no-write-after-handover'], GIVING_UP),
  bug('lease-skips-exclusions', 50, ['no-write-after-handover'], GIVING_UP),
  bug('watch-is-paused-at-once', 20, ['handover-shows-writes'], { ...GIVING_UP, finalScenario: 'handover' }),
  bug('client-follows-any-address', 10, ['answers-are-history', 'exactly-once', 'real-time-order'], {
    ...WITH_OPERATOR_ERRORS,
    operatorErrors: ['alone'],
    othersPauseIfAlone: true,
    faultEvery: 0,
    pinnedShare: 0,
    safetyMs: 5_000,
  }),
  // A server must join after the one with the highest id was removed, which is otherwise rare.
  memberBug('id-is-reused', ['one-server-per-id'], 1, {
    servers: 3,
    faultEvery: 0,
    operatorErrors: [],
    safetyMs: 6_000,
    members: {
      spareMachines: 2,
      actions: ['join', 'remove'],
      changeEvery: 400 * UNITS_PER_MS,
      cleanUpAfter: 10 * UNITS_PER_MS,
      observerRate: 0,
      interruptRate: 0,
      replaceAfterMs: 1_500,
      isRestored: false,
    },
  }),
  memberBug('observer-gets-a-vote', ['votes-are-kept'], 24),
  memberBug('removal-confirmed-early', ['member-requests-hold'], 1),
  memberBug('stop-keeps-the-vote', ['replacement-is-safe'], 42),
  memberBug('ready-before-it-can-vote', ['replacement-is-safe'], 47),
  memberBug('no-dial-back', ['liveness'], 1),
  zookeeperBug(
    'zookeeper-no-fence',
    1,
    ['zookeeper-no-late-write', 'client-order'],
    { moveRate: 0.5, sessionTimeoutMs: 900 },
    {
      faults: only('isolate'),
      faultEvery: 1_600,
      faultLasts: 800,
      aimAtLeader: 0,
      electionTimeoutMs: 500,
      safetyMs: 5_000,
      bounds: USUAL_BOUNDS,
    },
  ),
  zookeeperBug('zookeeper-no-barriers', 1, ['zookeeper-order'], {}, { faultEvery: 0 }),
  zookeeperBug(
    'zookeeper-cut-off-server-responds',
    11,
    ['client-knows-first'],
    { readOnlyRate: 1 },
    { faults: only('isolate'), faultEvery: 2_000, faultLasts: 4_000, aimAtLeader: 0 },
  ),
  zookeeperBug('zookeeper-gap-is-ignored', 1, ['zookeeper-watches'], {}, { historyChanges: 2, faultEvery: 0 }),
  zookeeperBug(
    'zookeeper-expired-without-barrier',
    49,
    ['zookeeper-expired-is-true'],
    { batchesPerSession: 1, moveRate: 0.5 },
    { faults: only('oneWay', 'slowDisk'), faultEvery: 1_000, aimAtLeader: 0 },
  ),
  ...PLANTED_LIVENESS_BUGS,
];
