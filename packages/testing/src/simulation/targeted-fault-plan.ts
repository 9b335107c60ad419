/**
 * Distributes faults over a block of targeted runs, from the profile of a run without faults. No
 * run depends on the outcome of another, so each can be replayed alone.
 */
import { Random } from '../virtual-time/random.ts';
import type { CallProfile, FaultPoint } from './fault-point-profile.ts';
import { choicesOf, isInstant, type Choice, type FaultSettings } from './fault-choices.ts';

const BLOCK_RUNS = 20;

/** Targeted seeds count down from -1, because any positive one may be pinned in a test. */
export const isTargeted = (seed: number): boolean => seed < 0;
export const firstSeedOfBlock = (seed: number): number => seed + ((-seed - 1) % BLOCK_RUNS);

/** Starts at the call with this index. If faults have slowed the service, the time is enough. */
export interface PlannedFault {
  /** Negative, unlike the numbers of the faults that are drawn by time. */
  readonly number: number;
  readonly settings: FaultSettings;
  readonly callIndex: number;
  readonly atMs: number;
  /** The number of a fault that must start first. */
  readonly after: number | undefined;
}

/** A fault that has no run yet. Those of the lowest rank get the least disturbed runs. */
interface Candidate {
  readonly point: FaultPoint;
  readonly choice: Choice;
  readonly rank: number;
  readonly callIndex: number;
}

/** How often a block repeats a choice of weight 1 at a rare point. */
type Repeats = { readonly instant: number; readonly lasting: number };

/** A point with more calls than this gets fewer faults, because ordinary seeds hit it anyway. */
const RARE_CALLS_MAX = 6;
/** Rare points that are first reached within this time of each other form a sequence. */
const SEQUENCE_GAP_MS = 5_000;
/** Of instant faults, and of the others. More would keep a service from reaching its late steps. */
const BLOCK_FAULTS_PER_MINUTE = 56;
const REPEATS_MIN: Repeats = { instant: 2, lasting: 0.7 };
const REPEATS_MAX = 4;
/** Few, because a wrong recovery must mostly be left to do its harm. */
const REPEATS_IN_RECOVERY: Repeats = { instant: 1.5, lasting: 1 };
const FIRST_CALL_SHARE = 0.35;
/** A run with faults may end before the last calls of the profile. */
const REACHED_SHARE = 0.8;
/** Exceeds the faults of one point in one run, so that their numbers are unique. */
const NUMBERS_PER_POINT = 64;

const RUNS = Array.from({ length: BLOCK_RUNS }, (_, run) => run);
/** A restart or failover can repair what a lost message has broken, so some runs have none. */
const isOnlyInstant = (run: number): boolean => run % 5 === 1;

export const isFrequent = ({ timesMs }: FaultPoint): boolean => timesMs.length > RARE_CALLS_MAX;
const rarityOf = ({ timesMs }: FaultPoint): number => Math.min(1, Math.sqrt(RARE_CALLS_MAX / timesMs.length));
const durationOf = (choice: Choice): keyof Repeats => (isInstant(choice) ? 'instant' : 'lasting');

function repeatsOf(points: readonly FaultPoint[], periodMs: number): Repeats {
  const totals = { instant: 0, lasting: 0 };
  for (const point of points)
    for (const choice of choicesOf(point)) totals[durationOf(choice)] += choice.weight * rarityOf(point);
  const faults = BLOCK_FAULTS_PER_MINUTE * Math.max(1, periodMs / 60_000);
  const limit = (duration: keyof Repeats): number =>
    Math.min(REPEATS_MAX, Math.max(REPEATS_MIN[duration], faults / totals[duration]));
  return { instant: limit('instant'), lasting: limit('lasting') };
}

/** Groups the rare points that are probably steps of one operation, such as a start or a job. */
function sequencesOf(points: readonly FaultPoint[]): FaultPoint[][] {
  const sequences: FaultPoint[][] = [];
  let previousMs = -Infinity;
  for (const point of points.toSorted((one, other) => one.timesMs[0]! - other.timesMs[0]!)) {
    if (point.timesMs[0]! - previousMs > SEQUENCE_GAP_MS) sequences.push([]);
    sequences.at(-1)!.push(point);
    previousMs = point.timesMs[0]!;
  }
  return sequences;
}

/** Draws the faults of a point for a whole block, independently of the other points. */
function candidatesOf(point: FaultPoint, repeats: Repeats, blockSeed: number): Candidate[] {
  const random = new Random(blockSeed, point.id);
  return choicesOf(point).flatMap((choice) => {
    const length = Math.floor(choice.weight * rarityOf(point) * repeats[durationOf(choice)] + random.fraction());
    return Array.from({ length }, (_, repeat) => ({
      point,
      choice,
      rank: (repeat + 0.5 + random.fraction() / 2) / choice.weight,
      callIndex: random.chance(FIRST_CALL_SHARE) ? 0 : random.below(point.timesMs.length * REACHED_SHARE),
    }));
  });
}

/** Gives each candidate to a run that has the fewest so far. Returns the candidates by run. */
function distribute(candidates: readonly Candidate[], random: Random): Candidate[][] {
  const byRun = RUNS.map((): Candidate[] => []);
  for (const candidate of candidates.toSorted((one, other) => one.rank - other.rank)) {
    const shuffled = random.shuffled(RUNS);
    const preferred = isInstant(candidate.choice) ? shuffled.filter(isOnlyInstant) : [];
    const eligible = [...preferred, ...shuffled.filter((run) => !isOnlyInstant(run))].map((run) => byRun[run]!);
    eligible.reduce((fewest, next) => (next.length < fewest.length ? next : fewest)).push(candidate);
  }
  return byRun;
}

/** The faults of one targeted seed. */
export class TargetedPlan {
  readonly profile: CallProfile;
  /** As when the processes call nothing but locks. The run then has an ordinary seed's faults. */
  readonly isEmpty: boolean;
  readonly #seed: number;
  readonly #byKey: ReadonlyMap<string, readonly PlannedFault[]>;

  constructor(seed: number, profile: CallProfile) {
    [this.#seed, this.profile] = [seed, profile];
    const points = [...profile.points.values()].filter(({ timesMs }) => timesMs.length > 0);
    const repeats = repeatsOf(points, profile.periodMs);
    const sequences = [
      ...sequencesOf(points.filter((point) => !isFrequent(point))),
      ...points.filter(isFrequent).map((point) => [point]),
    ];
    this.#byKey = new Map(sequences.flatMap((sequence) => [...this.#plan(sequence, repeats)]));
    this.isEmpty = [...this.#byKey.values()].every((faults) => faults.length === 0);
  }

  /** Call it when a point is first reached. One that the profile lacks is part of a recovery. */
  faultsAt(point: FaultPoint): readonly PlannedFault[] {
    return this.#byKey.get(point.key) ?? this.#plan([point], REPEATS_IN_RECOVERY).get(point.key)!;
  }

  /**
   * A fault at one step often ends the operation, so the first steps would take all faults, and the
   * last would never be reached. Therefore one fault comes first, and the others wait for it.
   */
  #plan(sequence: readonly FaultPoint[], repeats: Repeats): Map<string, PlannedFault[]> {
    const blockSeed = firstSeedOfBlock(this.#seed);
    const candidates = sequence.flatMap((point) => candidatesOf(point, repeats, blockSeed));
    const byRun = distribute(candidates, new Random(blockSeed, ~sequence[0]!.id));
    const byKey = new Map(sequence.map(({ key }): [string, PlannedFault[]] => [key, []]));
    let first: number | undefined;
    for (const { point, choice, callIndex } of byRun[blockSeed - this.#seed]!) {
      const faults = byKey.get(point.key)!;
      for (let call = 0; call < (choice.calls ?? 1); call++) {
        const number = -(point.id * NUMBERS_PER_POINT + faults.length + 1);
        faults.push({ number, settings: choice, callIndex, atMs: point.timesMs[callIndex]!, after: first });
        first ??= number;
      }
    }
    return byKey;
  }
}
