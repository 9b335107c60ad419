import { PLANTED_BACKLOG_BUGS, PLANTED_ELECTION_BUGS, PLANTED_LIVENESS_BUGS } from '../shared/liveness/planted-bugs.ts';
import type { PlantedBug } from '../shared/planted-bug.ts';
import { NO_FAULTS, type FaultWeights, type Settings } from './settings.ts';

const bug = (
  switches: string,
  from: number,
  within: number,
  knownAs = '',
  override: Partial<Settings> = {},
): PlantedBug<Settings> => ({ switches: switches.split('+'), knownAs, from, within, override });

/** Defines a planted bug that shows only in runs with membership changes. */
const memberBug = (
  switches: string,
  from: number,
  within: number,
  override: Partial<Settings> = {},
): PlantedBug<Settings> => ({
  ...bug(switches, from, within, '', override),
  members: true,
});

function only(weights: Partial<FaultWeights>): FaultWeights {
  return { ...NO_FAULTS, ...weights };
}

/** Settings in which one leader after another loses its disk, pauses or is cut off. */
const LOST_DISKS: Partial<Settings> = {
  servers: 3,
  faults: only({ wipe: 4, isolate: 2, pause: 2 }),
  faultEvery: 600,
  faultLasts: 500,
  aimAtLeader: 0.9,
  proposeEvery: 60,
  network: {
    latencyMin: 1,
    latencySpread: 20,
    noticeMax: 10,
    reconnectMax: 20,
    dropRate: 0,
    duplicateRate: 0,
    reorderRate: 0,
  },
};

/** Settings with frequent elections, in which half of all messages are duplicated or reordered. */
const LATE_COPIES: Partial<Settings> = {
  servers: 3,
  faults: only({ isolate: 2, breakLink: 3, pause: 2, crash: 1 }),
  faultEvery: 600,
  aimAtLeader: 0.9,
  proposeEvery: 20,
  network: {
    latencyMin: 1,
    latencySpread: 300,
    noticeMax: 10,
    reconnectMax: 20,
    dropRate: 0,
    duplicateRate: 0.5,
    reorderRate: 0.5,
  },
};

/** Settings with slow disks and frequent crashes, often of the leader. */
const SLOW_PROMISES: Partial<Settings> = {
  servers: 3,
  disk: { flushMin: 100, flushSpread: 300, stallRate: 0.1, stallFactor: 5 },
  faults: only({ crash: 3, isolate: 3, breakLink: 2 }),
  faultEvery: 200,
  faultLasts: 100,
  aimAtLeader: 0.5,
  proposeEvery: 60,
  network: {
    latencyMin: 1,
    latencySpread: 100,
    noticeMax: 10,
    reconnectMax: 20,
    dropRate: 0,
    duplicateRate: 0,
    reorderRate: 0,
  },
};

/**
 * Settings with broken connections and crashes, in which half of all messages are duplicated much
 * later, but none is reordered.
 */
const SECOND_COPIES: Partial<Settings> = {
  servers: 3,
  faults: only({ breakLink: 3, crash: 2 }),
  faultEvery: 400,
  faultLasts: 300,
  aimAtLeader: 0.5,
  proposeEvery: 20,
  network: {
    latencyMin: 1,
    latencySpread: 20,
    noticeMax: 10,
    reconnectMax: 20,
    dropRate: 0,
    duplicateRate: 0.5,
    reorderRate: 0,
  },
};

/** Settings in which a deposed leader applies and snapshots new blocks while its disk stalls. */
const SNAPSHOTS_AHEAD_OF_DISK: Partial<Settings> = {
  servers: 5,
  snapshotEvery: 2,
  snapshotKeep: 0,
  applyDelayMax: 0,
  proposeEvery: 60,
  aimAtLeader: 0.9,
  disk: { flushMin: 1, flushSpread: 50, stallRate: 0.1, stallFactor: 20 },
};

/**
 * Settings in which a server pauses while it installs a snapshot, and meanwhile falls so far behind
 * that it needs the next one.
 */
const SNAPSHOTS_IN_A_ROW: Partial<Settings> = {
  servers: 3,
  turnDelayMax: 400,
  disk: { flushMin: 1, flushSpread: 50, stallRate: 0.1, stallFactor: 20 },
  faults: only({ pause: 3, wipe: 2 }),
  faultEvery: 600,
  faultLasts: 1_000,
  aimAtLeader: 0.1,
  proposeEvery: 20,
  snapshotEvery: 2,
  snapshotKeep: 0,
  snapshotSteps: 1,
  snapshotSlowness: 0,
  windowBytes: 0,
  recentBytes: 0,
  inflightBytes: 1 << 20,
  network: {
    latencyMin: 1,
    latencySpread: 20,
    noticeMax: 10,
    reconnectMax: 20,
    dropRate: 0,
    duplicateRate: 0,
    reorderRate: 0,
  },
};

const RANDOM_CHANGES = {
  spareServers: 4,
  changeEvery: 200,
  isScaled: false,
  staleCopyEvery: 0,
  interruptRate: 0,
  isRestored: false,
};

/** Settings in which a single server grows into a cluster, and disks are lost. */
const GROWN_FROM_ONE: Partial<Settings> = {
  ...LOST_DISKS,
  servers: 1,
  aimAtLeader: 0,
  safetyTicks: 300,
  members: RANDOM_CHANGES,
};

/** Settings in which disks are lost before any member list is logged. */
const NO_MEMBER_LIST: Partial<Settings> = { ...LOST_DISKS, members: { ...RANDOM_CHANGES, changeEvery: 1_000_000 } };

/**
 * The bugs that the core level must detect: ZooKeeper's known bugs in protocol, log and driver, and
 * violations of zkl's own rules. reference/bug-descriptions.ts describes each.
 *
 * `driver-saves-undurable-state` is detected only at the core level, because the real log store
 * abandons a snapshot when the log is truncated to before it.
 *
 * Some rules are a second line of defence, so disabling one of them alone has no observable effect:
 *
 * - `commit-beyond-matched`: after synchronisation, a learner's log ends where the leader's does,
 *   so it has no blocks beyond the matched position. If `sync-keeps-tail` disables that first
 *   defence, the check that each block follows its predecessor fails.
 * - `skip-history-check`: the election already prefers the most recent history. If `elect-by-id`
 *   disables that too, data is lost.
 * - `keep-releases`: messages left over from a previous role carry an old attempt number, so the
 *   receiver ignores them. If `accept-stale-attempts` disables that too, a server is asked to
 *   truncate committed blocks.
 * - `promise-twice`: two leaders choose the same epoch only if no member of the second leader's
 *   quorum had promised it to the first. A second promise therefore decides nothing, unless a
 *   member of that quorum crashes between its FOLLOWERINFO and its ACKEPOCH.
 */
export const PLANTED_BUGS: readonly PlantedBug<Settings>[] = [
  bug('vote-with-committed', 1, 500, 'ZOOKEEPER-2845'),
  bug('ack-before-durable', 1, 200, 'ZOOKEEPER-3911'),
  bug('ack-new-leader-before-durable', 1, 200, 'ZOOKEEPER-4646, 4785'),
  bug('driver-releases-before-flush', 1, 200, 'ZOOKEEPER-3911'),
  bug('disk-hard-state-first', 200, 800, 'ZOOKEEPER-4643'),
  bug('ack-counts-as-new-leader-ack', 1, 300, 'ZOOKEEPER-4685'),
  bug('skip-gap-check', 1, 300, 'ZOOKEEPER-4925'),
  bug('disk-installs-in-place', 2040, 1500, 'ZOOKEEPER-3104, 3642'),
  bug('disk-takes-log-for-committed', 1, 300, 'ZOOKEEPER-2355, 4837'),
  bug('driver-saves-undurable-state', 180, 800, 'ZOOKEEPER-2355', SNAPSHOTS_AHEAD_OF_DISK),
  bug('driver-applies-any-disk-block', 280, 800, 'ZOOKEEPER-4925'),
  bug('driver-tells-old-snapshots', 4700, 100, '', SNAPSHOTS_IN_A_ROW),
  bug('disk-loses-a-flush', 1, 200, 'ZOOKEEPER-4882'),
  bug('disk-damage-taken-for-torn-tail', 50, 400, 'ZOOKEEPER-4846'),
  bug('election-ignores-leaders', 1, 200, 'ZOOKEEPER-1419, 1732'),
  bug('broadcast-only-to-synced', 1, 300, 'TLA+ issue 1'),
  bug('sync-keeps-tail', 1, 300),
  bug('disk-truncates-nothing', 1, 300),
  // A transfer must outlast the longest timeout, or a later attempt succeeds despite the bug.
  bug('snapshot-progress-misread', 1, 300, '', { snapshotSlowness: 34 }),
  bug('leader-counts-undurable', 1, 200),
  bug('commit-without-quorum', 1, 200),
  { ...bug('unsynced-acks-count', 1, 300), by: ['electable-has-commits'] },
  { ...bug('serve-before-own-adoption', 1, 100), needsAssertions: true },
  { ...bug('recovering-pong-counts', 1, 100), needsAssertions: true },
  bug('serve-without-quorum', 1, 200),
  bug('read-without-quorum', 305, 800, 'etcd 3.5'),
  bug('promise-before-durable', 7450, 500, '', SLOW_PROMISES),
  bug('empty-folder-votes', 140, 800),
  bug('elect-by-id+skip-history-check', 1, 200),
  bug('guest-counts-at-once', 1, 100, '', LOST_DISKS),
  bug('accept-stale-attempts', 1, 100, 'ZOOKEEPER-4712, 3240', SECOND_COPIES),
  bug('keep-releases+accept-stale-attempts', 7630, 150, 'ZOOKEEPER-4712, 3240', LATE_COPIES),
  memberBug('skip-joint-consensus', 1, 200),
  memberBug('final-list-before-commit', 1, 200),
  memberBug('new-leader-abandons-change', 1, 200),
  memberBug('logged-change-reported-as-refused', 1, 200),
  memberBug('only-committed-list-applies', 1, 200),
  memberBug('restart-forgets-uncommitted-list', 1, 200),
  memberBug('truncation-keeps-list', 50, 400),
  memberBug('snapshot-without-list', 1, 200),
  memberBug('observers-do-not-vote', 160, 500),
  memberBug('only-voters-are-candidates', 50, 1000),
  memberBug('ignore-unlisted-servers', 1, 200),
  memberBug('empty-server-bootstraps', 1, 200, GROWN_FROM_ONE),
  memberBug('join-without-member-list', 1, 200, NO_MEMBER_LIST),
  ...PLANTED_LIVENESS_BUGS,
  ...PLANTED_ELECTION_BUGS,
  ...PLANTED_BACKLOG_BUGS,
];
