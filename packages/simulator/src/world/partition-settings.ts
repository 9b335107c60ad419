import { Random } from '@zkl/testing/virtual-time';

/** The path under which the simulated workers share partitions. */
export const PARTITIONS_PATH = '/shared';

/** The settings of a simulation whose native clients run workers of the recipe `partitions`. */
export interface PartitionSettings {
  readonly count: number;
  /** The number of workers on each client. */
  readonly workers: number;
  /** Whether each worker draws its own count, up to `count`, as during a rolling deploy. */
  readonly listsDiffer: boolean;
  /** The mean time until a worker is stopped and replaced. */
  readonly lifetimeMs: number;
  /** The longest time that a handler keeps running after its signal is aborted. */
  readonly finishMs: number;
  /** The share of handlers that throw, and also the share that return early. */
  readonly failureRate: number;
  readonly rebalanceDelayMs: number;
  readonly retryDelayMs: number;
}

/** The share of seeds that have partition workers, unless the caller decides. */
const PARTITIONS_RATE = 0.15;

/**
 * Draws the settings for partition workers from their own random stream, so that seeds without
 * workers are not affected.
 */
export function drawPartitions(
  seed: number,
  options: { readonly partitions?: boolean | undefined; readonly mixed?: boolean | undefined },
): PartitionSettings | undefined {
  const random = new Random(seed, 3_201);
  const isDrawn = random.chance(PARTITIONS_RATE) && options.mixed !== true;
  if (!(options.partitions ?? isDrawn)) return undefined;
  return {
    count: random.pick([1, 2, 3, 5, 9]),
    workers: random.pick([1, 1, 2, 3]),
    listsDiffer: random.chance(0.3),
    lifetimeMs: random.pick([300, 1_500, 10_000]),
    finishMs: random.pick([0, 30, 300, 1_500]),
    failureRate: random.pick([0, 0.1, 0.3]),
    rebalanceDelayMs: random.pick([0, 20, 100, 500]),
    retryDelayMs: random.pick([0, 50, 1_000]),
  };
}
