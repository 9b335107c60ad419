/**
 * Runs a seed of the core. This is separate from `CORE_LEVEL` so that the lab's bundle omits what
 * only `vopr` needs: the minimiser's settings and one checker.
 */
import { ALL_CHECKERS } from './checkers/all-checkers.ts';
import { CoreCluster } from './cluster.ts';
import type { Outcome, SeedRunner } from '../shared/simulation-level.ts';
import { runSeedAtOnce, type RunOptions as Options, type RunResult as Result } from '../shared/run-seed.ts';
import { drawSettings, type Settings } from './settings.ts';

export interface CoreOutcome extends Outcome {
  readonly cluster: CoreCluster;
}

export type RunOptions = Options<Settings>;
export type RunResult = Result<Settings, CoreOutcome>;

export const CORE_RUNNER: SeedRunner<Settings, CoreCluster, CoreOutcome> = {
  drawSettings,
  prepare: (settings, print) => new CoreCluster(settings, ALL_CHECKERS, print),
  outcomeOf: (cluster) => ({
    committed: cluster.committed.length,
    operations: cluster.workload.readsServed,
    simulatedSeconds: cluster.simulatedSeconds,
    counts: cluster.counts,
    cluster,
  }),
};

/**
 * Simulates the consensus core with one seed, for the lab and the course. They show a loss itself,
 * so this omits `electableHasCommits`, which would end the run as soon as a loss is possible.
 */
export function runSeedUntilLoss(seed: number, options?: RunOptions): RunResult {
  return runSeedAtOnce(CORE_RUNNER, seed, options);
}
