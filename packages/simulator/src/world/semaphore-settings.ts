import { Random } from '@zkl/testing/virtual-time';

export const SEMAPHORE_PATH = '/limits/a';

/** The settings of a simulation whose native clients share a semaphore. */
export interface PermitSettings {
  /** The largest limit. */
  readonly permits: number;
  /** Whether the limit changes: as the number of each call, or as a stored value. */
  readonly limit: 'fixed' | 'numbers' | 'stored';
  readonly weightMax: number;
  /** The number of sessions of each client. */
  readonly sessions: number;
  /** The number of concurrent calls of each session. */
  readonly callers: number;
  /** The share of calls that time out, are aborted, or only try. */
  readonly impatientRate: number;
  readonly waitMsMax: number;
  readonly holdMsMax: number;
  /** The share of calls before which an operator deletes the queue. */
  readonly removeRate: number;
}

/** The share of seeds that have a semaphore. */
const PERMITS_RATE = 0.25;

/** Draws from a random stream of its own, so that seeds without a semaphore are not affected. */
export function drawPermits(seed: number): PermitSettings | undefined {
  const random = new Random(seed, 3_203);
  if (!random.chance(PERMITS_RATE)) return undefined;
  return {
    permits: random.pick([1, 2, 2, 3, 5, 17]),
    sessions: random.pick([1, 1, 2, 5]),
    callers: random.pick([1, 2, 6]),
    impatientRate: random.pick([0, 0.3, 0.9]),
    waitMsMax: random.pick([10, 100, 1_000]),
    holdMsMax: random.pick([5, 50, 200]),
    removeRate: random.pick([0, 0, 0.05]),
    limit: random.pick(['fixed', 'numbers', 'stored', 'stored']),
    weightMax: random.pick([1, 2, 5]),
  };
}
