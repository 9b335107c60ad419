/**
 * The first seed of every random test. It is 1, except in the nightly tier, which draws a new one
 * each day (`tools/testing/first-seed.ts`). fast-check uses it by default.
 */
export function firstSeed(): number {
  return Number(process.env['FIRST_SEED'] ?? 1);
}

/** `count` consecutive seeds, from the first one. */
export function seedRange(count: number): number[] {
  return Array.from({ length: count }, (_, index) => firstSeed() + index);
}
