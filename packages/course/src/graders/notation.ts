/** How the graders write zxids and clusters. */
import type { Zxid } from '@zkl/consensus';

/** Every size of a cluster. The first failure is reported, so the easiest examples come first. */
export const SIZES = [3, 5, 4, 2, 1, 6, 7, 8, 9];

export function majorityOf(size: number): number {
  return Math.floor(size / 2) + 1;
}

/** The integers from `first` to `last`, including both. */
export function range(first: number, last: number): number[] {
  return Array.from({ length: last - first + 1 }, (_, index) => first + index);
}

/** Parses `2:5`. */
export function zxid(text: string): Zxid {
  const [epoch = 0, counter = 0] = text.split(':').map(Number);
  return { epoch, counter };
}

export function show({ epoch, counter }: Zxid): string {
  return `${epoch}:${counter}`;
}
