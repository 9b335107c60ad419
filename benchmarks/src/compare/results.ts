import type { Machine } from './machine.ts';
import type { Settings } from './settings.ts';
import type { SystemName } from './systems/system.ts';

/** The figures of one row, by name. `rate` is per second, and durations default to milliseconds. */
export type Metrics = Readonly<Record<string, number>>;

/** The metrics of one round, by row id and system. */
export type Round = Record<string, Partial<Record<SystemName, Metrics>>>;

/** One run, as it is stored in the JSON file. */
export interface Results {
  readonly startedAt: string;
  readonly endedAt: string;
  readonly command: string;
  readonly machine: Machine;
  readonly versions: Readonly<Record<string, string>>;
  readonly settings: Settings;
  readonly rounds: readonly Round[];
  /** The number of finished rounds of each group, from which `--resume` continues. */
  readonly finished: Readonly<Record<string, number>>;
  /** What could not be measured, and why. */
  readonly failures: readonly string[];
}

export interface Spread {
  readonly min: number;
  readonly median: number;
  readonly max: number;
  readonly count: number;
}

/** Rows that only zkl runs, and the row of the peers that each is compared with. */
const PEER_ROWS: Readonly<Record<string, string>> = { 'writes-256-tls': 'writes-256' };

export const isHigherBetter = (metric: string): boolean => metric === 'rate';

/** A missing figure is undefined or NaN, or null once it has been through JSON. */
const isMeasured = (value: number | undefined): value is number => Number.isFinite(value);

/** Ignores missing figures; undefined if there are no others. */
export function spreadOf(values: readonly (number | undefined)[]): Spread | undefined {
  const sorted = values.filter(isMeasured).sort((a, b) => a - b);
  const count = sorted.length;
  if (count === 0) return undefined;
  const at = (index: number): number => sorted[index] as number;
  return { min: at(0), median: (at((count - 1) >> 1) + at(count >> 1)) / 2, max: at(count - 1), count };
}

export function spreadOfMetric(results: Results, row: string, system: SystemName, metric: string): Spread | undefined {
  return spreadOf(results.rounds.map((round) => round[row]?.[system]?.[metric]));
}

/** The better of etcd's and ZooKeeper's figures in one round. */
export function bestOfPeers(round: Round | undefined, row: string, metric: string): number | undefined {
  const { etcd, zookeeper } = round?.[PEER_ROWS[row] ?? row] ?? {};
  return spreadOf([etcd?.[metric], zookeeper?.[metric]])?.[isHigherBetter(metric) ? 'max' : 'min'];
}

/** zkl's figure divided by that of the better peer in the same round. */
export function ratioToPeers(results: Results, row: string, metric: string): Spread | undefined {
  return ratioOf(results.rounds.map((round) => [round[row]?.zkl?.[metric], bestOfPeers(round, row, metric)]));
}

/** zkl's figure divided by that of the earlier commit in the same round. */
export function ratioToEarlier(results: Results, row: string, metric: string): Spread | undefined {
  return ratioOf(results.rounds.map((round) => [round[row]?.zkl?.[metric], round[row]?.earlier?.[metric]]));
}

/** A range that includes 1 shows a tie only if both of its ends are within this factor of 1. */
export const TIE_FACTOR = 1.25;

export const includesOne = ({ min, max }: Spread): boolean => min <= 1 && max >= 1;

/** A single round has no range, and so no verdict. */
export function verdictOf(ratio: Spread, metric: string): 'better' | 'tie' | 'undecided' | 'worse' | undefined {
  const { min, max, count } = ratio;
  if (count < 2) return undefined;
  if (includesOne(ratio)) return Math.max(max, 1 / min) <= TIE_FACTOR ? 'tie' : 'undecided';
  const isHigher = min > 1;
  return isHigher === isHigherBetter(metric) ? 'better' : 'worse';
}

/**
 * The full range could only grow with more rounds, so for every seven rounds, the highest and the
 * lowest ratio are left out. With seven, the rest contains the true median in seven runs of eight.
 */
function ratioOf(pairs: readonly (readonly [number | undefined, number | undefined])[]): Spread | undefined {
  const ratios = pairs
    .map(([own, other]) => (isMeasured(own) && isMeasured(other) ? own / other : undefined))
    .filter(isMeasured)
    .sort((a, b) => a - b);
  const omitted = Math.floor(ratios.length / 7);
  const spread = spreadOf(ratios.slice(omitted, ratios.length - omitted));
  return spread && { ...spread, count: ratios.length };
}
