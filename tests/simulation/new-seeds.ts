import { roundsWithin } from '@zkl/dev-tools/sample';
import { firstSeed } from '@zkl/dev-tools/seeds';
// This import also installs the simulation's globals.
import '@zkl/testing/simulation';
import type { Scenario, SimulateOptions } from '@zkl/testing/simulation';
import { simulateFrom } from '../../packages/testing/src/simulation/simulate.ts';

const RANGES_MAX = 10;

/**
 * `simulate`, whose seeds start `offset` after the run's first seed. The faults of a few seeds may
 * all miss the scenario's work, which `simulate` rejects. The next seeds then replace them.
 */
export async function simulateNewSeeds(scenario: Scenario, options: SimulateOptions & { seeds: number }, offset = 0) {
  for (let range = 0; ; range++) {
    try {
      return await simulateFrom(firstSeed() + offset + range * options.seeds, scenario, options);
    } catch (error) {
      if (range + 1 === RANGES_MAX || !String(error).includes('the simulation proves nothing')) throw error;
    }
  }
}

/** Simulates new seeds, `options.seeds` at a time, until the time is over. */
export async function simulateFor(
  minutes: number,
  scenario: Scenario,
  options: SimulateOptions & { seeds: number },
): Promise<void> {
  for (const round of roundsWithin(minutes)) await simulateNewSeeds(scenario, options, round * options.seeds);
}
