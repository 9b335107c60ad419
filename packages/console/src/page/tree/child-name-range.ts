import { applyChanges } from './sorted-names.ts';

/** The maximum number of names that the page holds for one parent. */
export const NAMES_MAX = 250_000;

/** All children of a znode whose names lie in a range. */
export interface NameRange {
  /** The inclusive start; `''` if the range starts with the first child. */
  readonly from: string;
  /** The inclusive end; undefined if the range ends with the last child. */
  readonly to: string | undefined;
  /** Sorted. */
  readonly names: readonly string[];
}

/** Whether the range says if a child of this name exists. */
export function covers({ from, to }: NameRange, name: string): boolean {
  return name >= from && (to === undefined || name <= to);
}

/**
 * Applies the changes that fall within the range. If the range then has too many names, it is
 * shortened.
 *
 * @param changes - For each name, whether it exists after the batch.
 */
export function updateRange(range: NameRange, changes: ReadonlyMap<string, boolean>, namesMax = NAMES_MAX): NameRange {
  const relevant = new Map([...changes].filter(([name]) => covers(range, name)));
  if (relevant.size === 0) return range;
  const names = applyChanges(range.names, relevant);
  if (names.length <= namesMax) return { ...range, names };
  names.length = namesMax;
  return { from: range.from, to: names.at(-1), names };
}
