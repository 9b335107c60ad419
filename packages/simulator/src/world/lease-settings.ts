import { Random } from '@zkl/testing/virtual-time';

/** The settings of a simulation whose clients call `LockService`. */
export interface LeaseSettings {
  readonly ttlMs: number;
  readonly waitMsMax: number;
  readonly holdMsMax: number;
  /** The share of renewals that another one follows. Default: 0.4. */
  readonly renewRate?: number;
  /** The share of attempts whose request is lost, and also of those whose response is. */
  readonly lossRate: number;
  /** The share of attempts with a duplicate, which is up to `duplicateMsMax` earlier or later. */
  readonly duplicateRate: number;
  readonly duplicateMsMax: number;
}

/** The share of seeds that call `LockService`. */
const LEASES_RATE = 0.2;

/** Draws from a random stream of its own, so that seeds without leases are not affected. */
export function drawLeases(seed: number, rate = LEASES_RATE): LeaseSettings | undefined {
  const random = new Random(seed, 5_201);
  if (!random.chance(rate)) return undefined;
  return {
    ttlMs: random.pick([100, 300, 1_000]),
    waitMsMax: random.pick([20, 200, 1_000]),
    holdMsMax: random.pick([10, 50, 400]),
    lossRate: random.pick([0, 0.1, 0.3]),
    duplicateRate: random.pick([0.1, 0.5, 1]),
    duplicateMsMax: random.pick([1, 20, 200]),
  };
}
