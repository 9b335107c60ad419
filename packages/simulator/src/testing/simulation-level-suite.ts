import { sample } from '@zkl/dev-tools/sample';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { describe, expect, it } from 'vitest';
import type { CommonSettings, Level, Outcome, Run } from '../shared/simulation-level.ts';
import { describeAgain } from '../shared/report.ts';
import { runMany, searchFor } from '../shared/run-many.ts';
import { runSeed } from '../shared/run-seed.ts';

export interface LevelTest {
  /** Seeds that are run twice, to check that they are deterministic. */
  readonly twice: readonly number[];
  /** How many random seeds `.ci/run` simulates at least. */
  readonly seedsMin: number;
  /** The kinds of events that must occur, so that the simulations are known to have tested them. */
  readonly reached: readonly string[];
  readonly committedMin: number;
  readonly operationsMin: number;
}

/** The tests of every simulation level: runs are deterministic, and all properties hold. */
export function testLevel<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: Level<S, R, O>,
  { twice, seedsMin: seeds, reached, committedMin, operationsMin }: LevelTest,
): void {
  const seedsMin = sample(seeds);
  describe(`the simulation at the ${level.name} level`, () => {
    it('the simulator gives the same trace for the same seed, and a different trace for another seed', async () => {
      const hashes = new Set<string>();
      for (const seed of twice) {
        const [first, second] = [await runSeed(level, seed), await runSeed(level, seed)];
        expect(second.traceHash).toBe(first.traceHash);
        expect(second.events).toBe(first.events);
        expect(second.history).toEqual(first.history);
        hashes.add(first.traceHash);
      }
      expect(hashes.size).toBe(twice.length);
    });

    it('simulated clusters keep every safety property on random seeds', async () => {
      const missing = new Set(reached);
      let [done, blocksLeft, operationsLeft] = [0, committedMin * seedsMin, operationsMin * seedsMin];
      const totals = await runMany(level, {
        from: firstSeed(),
        seeds: 1_000_000,
        after: ({ failure, counts, committed, operations }) => {
          blocksLeft -= committed;
          operationsLeft -= operations;
          for (const [kind, count] of counts) if (count > 0) missing.delete(kind);
          // A few seeds may all lack one kind of workload.
          const needed = missing.size > 0 || blocksLeft >= 0 || operationsLeft >= 0 ? 20 * seeds : seedsMin;
          return failure === undefined && ++done < needed;
        },
      });
      const failed = totals.failures.map(
        ({ seed, failure }) => `${failure?.message ?? ''}; again: ${describeAgain(level.name, seed)}`,
      );
      expect(failed).toEqual([]);
      expect(totals.seeds).toBeGreaterThanOrEqual(seedsMin);
      for (const kind of reached) expect(totals.counts.get(kind), kind).toBeGreaterThan(0);
      expect(totals.committed).toBeGreaterThan(committedMin * seedsMin);
      expect(totals.operations).toBeGreaterThan(operationsMin * seedsMin);
    });
  });
}

/** Checks that a simulation detects each bug that is planted in the code which it covers. */
export function testPlantedBugs<S extends CommonSettings, R extends Run<S>, O extends Outcome>(
  level: Level<S, R, O>,
): void {
  describe(`the simulation at the ${level.name} level detects the planted bug`, () => {
    it.each(level.plantedBugs)('$switches', async (bug) => {
      const { failures } = await runMany(level, searchFor(bug));
      expect(failures.length).toBe(1);
      const property = failures[0]!.failure!.message.split(':')[0]!;
      if (bug.by !== undefined) expect(bug.by).toContain(property);
    });
  });
}
