import { Random } from '@zkl/testing/virtual-time';

/** How the server of a watch stops receiving the cluster's writes. */
export interface StaleWatchSettings {
  /** `minority` cuts it off with as many others as leave a quorum. `split` leaves no quorum. */
  readonly fault: 'isolated' | 'minority' | 'split' | 'paused';
  /** Whether the server's peer connections close at once, or silently stop carrying data. */
  readonly isNoticed: boolean;
  /** Whether the watch's client also makes local reads, which need no leader. */
  readonly readsLocally: boolean;
  /** How long the watch is idle before the fault, and how long it is observed after the bound. */
  readonly idleMs: number;
  readonly observedMs: number;
}

export function drawStaleWatch(seed: number): StaleWatchSettings | undefined {
  const random = new Random(seed, 4_001);
  if (!random.chance(0.4)) return undefined;
  return {
    fault: random.pick([
      'isolated',
      'isolated',
      'isolated',
      'minority',
      'minority',
      'split',
      'split',
      'paused',
    ] as const),
    isNoticed: random.chance(0.5),
    readsLocally: random.chance(0.3),
    idleMs: random.pick([0, 100, 1_000]),
    observedMs: random.pick([200, 1_000]),
  };
}
