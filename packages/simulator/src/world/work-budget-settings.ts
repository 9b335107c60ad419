import { Random } from '@zkl/testing/virtual-time';

/** Small budgets for the work of applying writes, and the virtual time that this work takes. */
export interface WorkSettings {
  readonly blockChangesMax: number;
  readonly expiryChangesMax: number;
  /** While faults are injected, the time for each znode of a block that deletes several. */
  readonly deleteMs: number;
}

/** Undefined leaves the budgets at their production size, which no simulation reaches. */
export function drawWork(seed: number): WorkSettings | undefined {
  const random = new Random(seed, 4_201);
  if (random.chance(0.4)) return undefined;
  return {
    blockChangesMax: random.pick([1, 2, 8]),
    expiryChangesMax: random.pick([1, 3, 20]),
    deleteMs: random.pick([0, 3, 40]),
  };
}
