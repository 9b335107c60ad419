import { median } from './latencies.ts';

/**
 * Measures each side once per round, and returns the figures by side. The order is reversed in
 * every other round, so that a drift in the machine's speed affects all sides alike.
 */
export async function inAlternatingRounds<T, R>(
  sides: readonly T[],
  rounds: number,
  turn: (side: T, round: number) => Promise<R>,
): Promise<R[][]> {
  const entries = sides.map((side) => ({ side, figures: [] as R[] }));
  for (let round = 0; round < rounds; round++) {
    for (const { side, figures } of round % 2 === 0 ? entries : entries.toReversed()) {
      figures.push(await turn(side, round));
    }
  }
  return entries.map(({ figures }) => figures);
}

/** The median of the rounds' ratios, which is less noisy than the ratio of the medians. */
export function medianRatio(figures: readonly number[], reference: readonly number[]): number {
  return median(figures.map((figure, round) => figure / reference[round]!));
}
