import { Random } from '@zkl/testing/virtual-time';

/** The faults that never end in the liveness mode. */
export const PERMANENT_FAULTS = [
  'slowDisk',
  'hungDisk',
  'fullDisk',
  'failingDisk',
  'oneWay',
  'someLinks',
  'flappingLinks',
  'pauses',
  'crashLoop',
  'down',
] as const;

export type PermanentFault = (typeof PERMANENT_FAULTS)[number];

/** Scripted scenes with slow links, or without a healthy majority. */
const SERVICE_SCENES = [
  'largeWrites',
  'slowFollower',
  'slowLeader',
  'congestedLeader',
  'electionInFlood',
  'badDiskAndOutage',
  'stallAmongSlowDisks',
] as const;

/** All scripted scenes. See `Scenes`. */
export const SCENES = [...SERVICE_SCENES, 'partialPartition', 'leaderInCrashLoop'] as const;

export type Scene = (typeof SCENES)[number];

/** The settings of the liveness mode. Times are multiples of the election timeout. */
export interface LivenessSettings {
  /** If set, this scene takes the place of the permanent faults. */
  readonly scene?: Scene | undefined;
  /** The faults of each server outside the healthy majority, for as many as a quorum can spare. */
  readonly faults: readonly (readonly PermanentFault[])[];
  /** Which server becomes faulty first. The highest id wins an election among equal logs. */
  readonly firstVictim: 'leader' | 'highestId' | 'any';
  /** The duration of a sync on the healthy servers; 0 if their disks are fast. */
  readonly healthySync: number;
  /** How much longer a sync takes with the fault `slowDisk`. */
  readonly slowSync: number;
  /** The longest time for which a repeated fault lasts, and the longest until it returns. */
  readonly faultLasts: number;
  readonly faultReturns: number;
  /** What happens once to a healthy leader, so that the majority must elect despite the faults. */
  readonly interruption: 'stop' | 'crash' | 'pause' | undefined;
  readonly interruptionAfter: number;
  /** Whether a hung disk blocks reads too. Otherwise the page cache serves them. */
  readonly readsHang: boolean;
  /** Whether the leader is replaced first. Otherwise the highest id would nearly always lead. */
  readonly movesLeader: boolean;
}

/** Smaller clusters tolerate no fault, and larger ones take more CPU time. */
export const LIVENESS_SIZES: readonly number[] = [3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5];

/** The most faulty servers: the minority of nine. */
const VICTIMS_MAX = 4;

export function drawLiveness(seed: number): LivenessSettings {
  const random = new Random(seed, 5_001);
  const healthySync = random.chance(0.1) ? random.pick([0.4, 1, 2.4, 4]) : 0;
  const victims = healthySync > 0 && random.chance(0.5) ? 0 : random.pick([1, VICTIMS_MAX, VICTIMS_MAX]);
  return {
    faults: Array.from({ length: victims }, () => random.shuffled(PERMANENT_FAULTS).slice(0, random.pick([1, 1, 2]))),
    firstVictim: random.pick(['leader', 'highestId', 'any'] as const),
    healthySync,
    slowSync: random.pick([0.5, 1, 2, 3, 6, 12]),
    faultLasts: random.pick([0.2, 1, 2, 4]),
    faultReturns: random.pick([0.1, 0.5, 1, 4]),
    interruption: random.pick(['stop', 'crash', 'pause', undefined] as const),
    interruptionAfter: random.pick([0.5, 3, 8]) * random.fraction(),
    readsHang: random.chance(0.5),
    movesLeader: random.chance(0.5),
    scene: healthySync === 0 ? drawScene(random) : undefined,
  };
}

function drawScene(random: Random): Scene | undefined {
  if (random.chance(0.25)) return random.pick(SERVICE_SCENES);
  // Partitions have far more variants than the other scenes.
  if (random.chance(0.2)) return 'partialPartition';
  return random.chance(0.05) ? 'leaderInCrashLoop' : undefined;
}

/** Variants of the settings with one fault less, for the minimiser. */
export function* milderLiveness(liveness: LivenessSettings | undefined): Iterable<LivenessSettings> {
  if (liveness === undefined) return;
  const { faults, healthySync, interruption } = liveness;
  if (faults.length > 0) yield { ...liveness, faults: faults.slice(0, -1) };
  for (const kind of new Set(faults.flat()))
    yield { ...liveness, faults: faults.map((kinds) => kinds.filter((other) => other !== kind)) };
  if (healthySync > 0) yield { ...liveness, healthySync: 0 };
  if (interruption !== undefined) yield { ...liveness, interruption: undefined };
}
