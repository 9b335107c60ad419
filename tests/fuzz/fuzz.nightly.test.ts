import { firstSeed } from '@zkl/dev-tools/seeds';
import { afterAll, describe, expect, it } from 'vitest';
import { allTargets } from './all-targets.ts';
import { fuzz } from './engine/fuzz.ts';

const base = firstSeed();
/** The most seeds to try until a target's inputs have at least two different outcomes. */
const SEEDS_MAX = 10;

afterAll(async () => {
  for (const target of allTargets) await target.close?.();
});

/** `npx nx fuzz tests` runs longer. */
describe('fuzzing', () => {
  it.each(allTargets.map((target) => [target.name, target] as const))(
    '%s throws only typed errors, stays within time and memory limits, and round-trips what it decodes',
    async (_, target) => {
      const seen = new Set<string>();
      for (let seed = base; seed < base + SEEDS_MAX && seen.size < 2; seed += 1) {
        const { finding, outcomes } = await fuzz(target, { seed, runs: target.runs ?? 600 });
        if (finding !== undefined) {
          const input = Buffer.from(finding.input).toString('hex');
          throw new Error(`seed ${seed}, the input ${input}`, { cause: finding.error });
        }
        for (const outcome of outcomes.keys()) seen.add(outcome);
      }
      // A target that rejects all of its inputs tests nothing.
      expect(seen.size).toBeGreaterThan(1);
    },
  );
});
