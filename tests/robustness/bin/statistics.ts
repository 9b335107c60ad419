/** The percentiles of a series of measurements. */
export interface Distribution {
  readonly median: number;
  readonly max: number;
}

/**
 * Computes nearest-rank percentiles.
 *
 * @param values - At least one value, in any order.
 */
export function distributionOf(values: readonly number[]): Distribution {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (part: number): number => sorted[Math.max(0, Math.ceil(part * sorted.length) - 1)] ?? Number.NaN;
  return { median: at(0.5), max: at(1) };
}
