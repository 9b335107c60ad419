import { join } from 'node:path';
import type { ProcessCluster } from '@zkl/cli/cluster';
import {
  checkHistory,
  describeRecord,
  isCall,
  isWrite,
  type Call,
  type CheckOptions,
  type HistoryRecord,
  type HistoryReport,
} from '@zkl/simulator/history';
import { HistoryRecorder } from '../history/history-recorder.ts';
import { FEW_PARTS } from '../workload/workload-parts.ts';
import { Workload, type WorkloadOptions } from '../workload/workload.ts';
import { checkServerLogs, equalDigests, type TrialCluster } from './trial-cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { within } from './within.ts';

/** Options of a {@link Trial}. */
export type TrialOptions = Partial<Omit<WorkloadOptions, 'reach' | 'recorder' | 'root' | 'parts'>> & {
  /** The kinds of clients to run. Default: {@link FEW_PARTS}. */
  readonly parts?: WorkloadOptions['parts'];
  /**
   * The file to append the history to. Default: `history-<name>.jsonl` in the cluster's directory.
   */
  readonly historyFile?: string | undefined;
  /** Called for each record as it is added to the history. */
  readonly onRecord?: ((record: HistoryRecord) => void) | undefined;
};

const FAULTS_SHOWN = 10;
/** Error codes that no injected fault can explain, and that therefore indicate a bug. */
const UNEXPECTED_CODES: ReadonlySet<string | undefined> = new Set([
  'CLIENT_FORGOTTEN',
  'STALE_REQUEST',
  'MARSHALLING_ERROR',
  'SYSTEM_ERROR',
  'DATA_INCONSISTENCY',
  'TOO_MANY_CLIENTS',
]);
/** The default number of watchers: one that stays connected, and one that keeps resuming. */
const WATCHERS = 2;
/**
 * Limits the linearizability search to about a second. The order by zxid is always checked in full.
 */
const SEARCH_WORK_MAX = 2_000_000;

/**
 * Whether the cluster answered a call. An error such as NO_NODE or BAD_VERSION counts as an answer.
 */
function isServed(call: Call): boolean {
  return call.end !== undefined && call.failed === undefined;
}

export function isAcknowledged(record: HistoryRecord): boolean {
  return isWrite(record) && record.end !== undefined && record.failed === undefined && record.refused === undefined;
}

/** A workload on a cluster, with the history that is checked at its end. */
export class Trial implements AsyncDisposable {
  readonly cluster: ProcessCluster;
  readonly workload: Workload;
  readonly historyFile: string;
  readonly #recorder: HistoryRecorder;
  readonly #listeners: Set<(record: HistoryRecord) => void>;

  private constructor(
    cluster: ProcessCluster,
    workload: Workload,
    historyFile: string,
    recorder: HistoryRecorder,
    listeners: Set<(record: HistoryRecord) => void>,
  ) {
    this.cluster = cluster;
    this.workload = workload;
    this.historyFile = historyFile;
    this.#recorder = recorder;
    this.#listeners = listeners;
  }

  /**
   * Starts the workload's clients, including ones that are pinned to each server.
   *
   * @param name - One word that is unique among the trials of this cluster.
   */
  static async start(servers: TrialCluster, name: string, options: TrialOptions = {}): Promise<Trial> {
    const { cluster, network } = servers;
    const listeners = new Set<(record: HistoryRecord) => void>(
      options.onRecord === undefined ? [] : [options.onRecord],
    );
    const historyFile = options.historyFile ?? join(cluster.folder, `history-${name}.jsonl`);
    const recorder = new HistoryRecorder({
      path: historyFile,
      onRecord: (record) => {
        for (const listener of listeners) listener(record);
      },
    });
    // A cluster has only one register, so only its first trial knows the register's initial state.
    const isFirst = servers.trials.size === 0;
    servers.trials.add(name);
    const workload = await Workload.start({
      watchersMax: WATCHERS,
      ...options,
      parts: (options.parts ?? FEW_PARTS).filter((part) => isFirst || part.name !== 'register'),
      pinnedTo: options.pinnedTo ?? cluster.members.map(({ id }) => id),
      reach:
        network === undefined
          ? { endpoints: cluster.endpoints }
          : { endpoints: network.endpoints, connect: network.dial },
      recorder,
      root: `/${name}`,
    });
    return new Trial(cluster, workload, historyFile, recorder, listeners);
  }

  get history(): readonly HistoryRecord[] {
    return this.#recorder.history;
  }

  /** The highest zxid acknowledged to any client so far. */
  get acknowledged(): number {
    return this.#recorder.acknowledged;
  }

  /**
   * Returns the unanswered calls of unpinned clients, from record number `from` of the history on.
   * An error such as BAD_VERSION counts as an answer.
   */
  unserved(from = 0): Call[] {
    return this.history
      .slice(from)
      .filter(isCall)
      .filter((call) => this.workload.isRoamer(call.client) && !isServed(call));
  }

  /** How many writes were acknowledged so far. */
  get acknowledgements(): number {
    return this.history.filter(isAcknowledged).length;
  }

  /** Waits for the next record that satisfies the condition. @throws Error after `timeoutMs`. */
  async next(condition: (record: HistoryRecord) => boolean, timeoutMs = PATIENCE_MS): Promise<HistoryRecord> {
    let listener: ((record: HistoryRecord) => void) | undefined;
    try {
      return await within(
        timeoutMs,
        'an operation',
        new Promise<HistoryRecord>((resolve) => {
          listener = (record) => {
            if (condition(record)) resolve(record);
          };
          this.#listeners.add(listener);
        }),
      );
    } finally {
      if (listener !== undefined) this.#listeners.delete(listener);
    }
  }

  /** Waits until `count` more writes have been acknowledged. */
  async acknowledgedWrites(count: number, timeoutMs?: number): Promise<void> {
    let left = count;
    await this.next((record) => {
      if (isAcknowledged(record)) left -= 1;
      return left <= 0;
    }, timeoutMs);
  }

  /**
   * Stops the workload, checks the history, and checks that all servers have the same state with
   * every acknowledged write.
   *
   * @throws Error that names the violations and the history file.
   */
  async conclude(options: CheckOptions = {}): Promise<HistoryReport> {
    await this.workload.stop();
    await checkServerLogs(this.cluster);
    const { zxid, digests } = await equalDigests(this.cluster, this.acknowledged);
    for (const [server, digest] of digests) this.#recorder.record({ kind: 'digest', server, zxid, digest });
    await this.#recorder.close();
    const report = checkHistory(this.history, { searchWorkMax: SEARCH_WORK_MAX, ...options });
    if (report.faults.length > 0) {
      const listed = report.faults.slice(0, FAULTS_SHOWN).map((fault) => `  ${fault.property}: ${fault.message}`);
      throw new Error(`${report.faults.length} violations in the history (${this.historyFile}):\n${listed.join('\n')}`);
    }
    const odd = this.history.filter(isCall).find(({ failed, error }) => UNEXPECTED_CODES.has(failed ?? error));
    if (odd !== undefined) throw new Error(`a call ended as none should (${this.historyFile}): ${describeRecord(odd)}`);
    // Fail if the checker could not decide a part of the history, because that part is unverified.
    if (report.replayUndecided > 0) throw new Error(`the history could not be judged whole (${this.historyFile})`);
    return report;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.workload[Symbol.asyncDispose]();
    await this.#recorder.close();
  }
}
