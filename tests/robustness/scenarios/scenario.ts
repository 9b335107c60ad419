import type { HistoryReport } from '@zkl/simulator/history';
import { distributionOf } from '../bin/statistics.js';
import { Tally } from '../bin/tally.js';
import type { FaultContext } from '../faults/fault.js';
import { FaultInjector } from '../faults/fault-injector.js';
import { startTrialCluster } from '../faults/trial-cluster.js';
import { Trial, type TrialOptions } from '../faults/trial.js';
import { Random } from '../workload/random.js';

/** The options that every scenario accepts. */
export interface ScenarioOptions {
  readonly servers: number;
  readonly seed: number;
  /** The number of repetitions. Each scenario has its own default. */
  readonly times: number | undefined;
  readonly keep: boolean;
  readonly print: (line: string) => void;
}

/** A named robustness test on server processes, with a criterion for passing. */
export interface Scenario {
  readonly name: string;
  /** A description of the condition that must hold for the scenario to pass. */
  readonly criterion: string;
  /**
   * Runs the scenario, and returns its report as lines. Rejects if the pass criterion is not met.
   */
  readonly run: (options: ScenarioOptions) => Promise<string[]>;
}

/** The context of a scenario: that of a fault, plus the statistics of the history so far. */
export type ScenarioContext = FaultContext & { readonly tally: Tally };

/**
 * Starts a cluster with a workload, runs `act` on it, and then checks the history and the replicas.
 */
export async function runScenario(
  name: string,
  { servers, seed, keep }: ScenarioOptions,
  act: (context: ScenarioContext) => Promise<string[]>,
  workload: TrialOptions = {},
): Promise<string[]> {
  const trialCluster = await startTrialCluster({ size: servers, network: { seed }, injected: true });
  const { cluster, network } = trialCluster;
  if (network === undefined) throw new Error('a scenario needs its network');
  const tally = new Tally();
  let hasPassed = false;
  try {
    await using trial = await Trial.start(trialCluster, name, {
      seed,
      onRecord: (record) => tally.add(record),
      ...workload,
    });
    // Wait for the workload to get going, unless the scenario disables it and generates its own
    // load.
    if (workload.parts?.length !== 0) await trial.acknowledgedWrites(20);
    const context = { cluster, network, injector: new FaultInjector(cluster), trial, random: new Random(seed), tally };
    const lines = await act(context);
    await cluster.serving(undefined, { timeoutMs: 60_000 });
    const report = await trial.conclude();
    hasPassed = true;
    return [...lines, describe(report, tally)];
  } finally {
    await trialCluster.end({ keep: keep || !hasPassed });
  }
}

function describe(report: HistoryReport, tally: Tally): string {
  return `history of ${tally.operations} operations: ${report.faults.length} violations; longest write gap ${tally.longestGapMs().toFixed(0)} ms`;
}

/** Formats the percentiles of a series of durations as one line. */
export function describeTimes(what: string, valuesMs: readonly number[]): string {
  const { median, p90, p99, max } = distributionOf(valuesMs);
  const ms = (value: number): string => `${value.toFixed(0)} ms`;
  return `${what}: ${valuesMs.length} times, median ${ms(median)}, p90 ${ms(p90)}, p99 ${ms(p99)}, max ${ms(max)}`;
}

/** Throws if a measured value exceeds its limit. */
export function atMost(what: string, value: number, criterion: number): void {
  if (value > criterion) throw new Error(`${what}: ${value.toFixed(0)}, and at most ${criterion} was allowed`);
}

/** Throws if any call of a client that may use every server went unanswered. */
export function allServed({ trial }: FaultContext): string {
  const unserved = trial.unserved();
  if (unserved.length > 0) {
    throw new Error(
      `${unserved.length} calls of roaming clients were not served, the first: ${JSON.stringify(unserved[0])}`,
    );
  }
  return 'calls of roaming clients not served: 0';
}
