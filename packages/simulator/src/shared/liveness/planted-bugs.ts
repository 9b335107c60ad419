import type { PlantedBug } from '../planted-bug.ts';
import { drawLiveness, type LivenessSettings } from './settings.ts';

const HUNG_FOLLOWER: LivenessSettings = {
  ...drawLiveness(1),
  scene: undefined,
  faults: [['hungDisk']],
  firstVictim: 'highestId',
  movesLeader: true,
  healthySync: 0,
  interruption: 'stop',
  interruptionAfter: 0.1,
};

const OUTAGE = ['majority-commits', 'live-session-survives'];

interface LivenessBug extends PlantedBug<{ servers: number; liveness: LivenessSettings }> {
  readonly by: readonly string[];
}

function bug(name: string, by: readonly string[], changes: Partial<LivenessSettings> = {}): LivenessBug {
  const override = { servers: 3, liveness: { ...HUNG_FOLLOWER, ...changes } };
  return { switches: [name], knownAs: '', from: 1, within: 30, liveness: true, by, override };
}

/** The bugs that the liveness mode must detect at both the core and the world level. */
export const PLANTED_LIVENESS_BUGS: readonly LivenessBug[] = [
  bug('bad-disk-stands', OUTAGE),
  bug('bad-disk-keeps-clients', ['serving-is-current', 'watch-is-current', 'ready-can-write'], {
    interruption: undefined,
  }),
  bug('timeouts-stop-growing', OUTAGE, { faults: [], healthySync: 4 }),
  bug('only-messages-count', ['slow-link-keeps-leader'], { scene: 'largeWrites' }),
  bug('link-queue-unnoticed', ['lag-is-noticed'], { scene: 'slowFollower' }),
  bug('slow-leader-stays', ['slow-leader-is-replaced'], { scene: 'slowLeader' }),
  bug('congested-leader-stays', ['slow-leader-is-replaced'], { scene: 'congestedLeader' }),
  bug('bad-disk-is-silent', ['withdrawal-keeps-reads'], { scene: 'badDiskAndOutage' }),
  bug('leader-yields-to-slow-disks', ['withdrawal-keeps-reads'], { scene: 'stallAmongSlowDisks' }),
];

function partitionBug(name: string): LivenessBug {
  const { override, ...others } = bug(name, ['election-is-short'], { scene: 'partialPartition' });
  return { ...others, within: 400, override: { ...override, servers: 5 } };
}

/** One bug for each part of the election's three rules. They need many seeds of the core level. */
export const PLANTED_ELECTION_BUGS: readonly LivenessBug[] = [
  partitionBug('stand-without-quorum'),
  { ...partitionBug('adopt-relayed-votes'), from: 480 },
  partitionBug('silent-peer-is-included'),
  partitionBug('left-out-peer-is-not-told'),
  bug('reconnected-peer-is-included', ['crash-loop-loses'], { scene: 'leaderInCrashLoop' }),
];

/** These need megabytes of writes, which are cheap only at the core level. */
export const PLANTED_BACKLOG_BUGS: readonly LivenessBug[] = [
  bug('leader-proposes-everything', ['election-is-short'], { scene: 'electionInFlood' }),
  bug('unwritten-log-is-unlimited', ['no-queue-grows'], { scene: 'stallAmongSlowDisks' }),
];
