import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import type { HistoryRecord, HistoryReport } from '@zkl/simulator/history';
import { FaultInjector } from '../faults/fault-injector.ts';
import type { Fault, FaultContext } from '../faults/fault.ts';
import { checkServerLogs, startTrialCluster } from '../faults/trial-cluster.ts';
import { Trial } from '../faults/trial.ts';
import { nowUs } from '../history/history-recorder.ts';
import { ALL_PARTS } from '../workload/workload-parts.ts';
import { Random } from '../workload/random.ts';
import type { InjectedFault } from './tally.ts';

/** The options of one trial. */
export interface TrialRunOptions {
  readonly servers: number;
  readonly seed: number;
  /** Returns the next fault to inject. */
  readonly draw: () => Fault;
  /** Whether the trial should end, given the number of faults that it has injected. */
  readonly isOver: (rounds: number) => boolean;
  readonly pauseMsMax: number;
  readonly serverArgs: readonly string[];
  readonly historyFile: string | undefined;
  readonly keep: boolean;
  readonly print: (line: string) => void;
  readonly onRecord: (record: HistoryRecord) => void;
}

/** The result of one trial. */
export interface TrialOutcome {
  readonly injectedFaults: readonly InjectedFault[];
  readonly report: HistoryReport | undefined;
  /** Why the trial failed, if it did. The history and the server logs are then kept in `folder`. */
  readonly failure: Error | undefined;
  readonly folder: string;
  readonly historyFile: string;
  /** The failed calls of clients that may use any server, and so should always have been served. */
  readonly unserved: readonly string[];
}

/** The work limit, a few seconds, of the linearizability search for each group of related calls. */
const SEARCH_WORK_MAX = 20_000_000;
/** The longest pause between two faults, in milliseconds. */
const FAULT_INTERVAL_MS_MAX = 1_500;
/**
 * The number of writes to be acknowledged, after all servers serve again, before the next fault.
 */
const WRITES_BETWEEN = 50;
/**
 * Small limits, so that servers often take snapshots, purge their logs, and catch up by snapshot.
 */
const SMALL_LIMITS = [
  ...['--limits-snapshot-every-bytes', String(512 * 1024)],
  ...['--limits-log-segment-bytes', String(1024 * 1024)],
  ...['--limits-log-retained-bytes', String(256 * 1024)],
];

/** Starts a cluster and a workload, injects faults one at a time, and then checks the history. */
export async function runTrial(options: TrialRunOptions): Promise<TrialOutcome> {
  const { servers, seed, print } = options;
  const trialCluster = await startTrialCluster({
    size: servers,
    network: { seed },
    injected: true,
    serverArgs: [...SMALL_LIMITS, ...options.serverArgs],
  });
  const { cluster, network } = trialCluster;
  if (network === undefined) throw new Error('a trial needs its network');
  const folder = cluster.folder;
  const historyFile = options.historyFile ?? join(folder, 'history.jsonl');
  const injectedFaults: InjectedFault[] = [];
  let report: HistoryReport | undefined;
  let failure: Error | undefined;
  let unserved: string[] = [];
  try {
    await using trial = await Trial.start(trialCluster, `trial-${seed}`, {
      parts: ALL_PARTS,
      watchersMax: undefined,
      onRecord: options.onRecord,
      seed,
      pauseMsMax: options.pauseMsMax,
      historyFile,
    });
    const random = new Random(seed);
    const context: FaultContext = { cluster, network, injector: new FaultInjector(cluster), trial, random };
    for (let round = 0; !options.isOver(round); round += 1) {
      await delay(random.below(FAULT_INTERVAL_MS_MAX));
      injectedFaults.push(await inject(context, options.draw(), print));
      // Check after every fault, because a restart can rotate a log and drop its oldest part.
      await checkServerLogs(cluster);
      await cluster.serving(undefined, { timeoutMs: 60_000 });
      await trial.acknowledgedWrites(WRITES_BETWEEN);
    }
    unserved = trial.unserved().map(({ kind, failed, error }) => `${kind} ${failed ?? error ?? ''}`);
    report = await trial.conclude({ searchWorkMax: SEARCH_WORK_MAX });
  } catch (error) {
    failure = toError(error);
  }
  try {
    await trialCluster.end({ keep: failure !== undefined || options.keep });
  } catch (error) {
    // A failed assertion replaces an earlier failure, such as a timeout, which it probably caused.
    failure = toError(error);
  }
  return { injectedFaults, report, failure, folder, historyFile, unserved };
}

function toError(error: unknown): Error {
  return error instanceof Error ? error : new Error(String(error));
}

async function inject(context: FaultContext, fault: Fault, print: (line: string) => void): Promise<InjectedFault> {
  const { name, kind } = fault;
  const atUs = nowUs();
  try {
    const what = await fault.inject(context);
    print(`  ${kind} ${name}: ${what}`);
    return { name, kind, atUs, endUs: nowUs(), what };
  } catch (error) {
    throw new Error(`after the fault ${name}: ${error instanceof Error ? error.message : String(error)}`, {
      cause: error,
    });
  }
}
