/** How much a random test or a sweep tries. The variable `SAMPLE` multiplies every size here. */
import { inject } from 'vitest';

/** A count of seeds, rows or rounds: for `npm test`, for the nightly tier, and else `ci`. */
export function sample(quick: number, ci: number = quick, nightly: number = ci): number {
  const { tier, factor } = inject('sample') ?? { tier: 'ci', factor: 1 };
  return Math.ceil({ quick, ci, nightly }[tier] * factor);
}

/** Counts from 0 until the time is over. A slow machine gets fewer rounds, but at least one. */
export function* roundsWithin(minutes: number): Generator<number> {
  const endMs = performance.now() + sample(minutes * 60_000);
  for (let round = 0; round === 0 || performance.now() < endMs; round += 1) yield round;
}
