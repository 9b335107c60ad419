import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Bench, WarmServers } from './bench.ts';
import { KeptResources } from './kept-resources.ts';
import { currentLoad, describeMachine } from './machine.ts';
import type { Say } from './peers/packages.ts';
import { findPeers, type PeerOptions } from './peers/find-peers.ts';
import { elapsedMinutes, planTurns, type Turn } from './remaining-rounds.ts';
import { formatNumber, summaryTable, terminalTable } from './report/tables.ts';
import { writeReport } from './report/write-report.ts';
import type { Results, Round } from './results.ts';
import type { Settings } from './settings.ts';
import type { Cluster } from './systems/cluster.ts';
import { flushDisk } from './systems/flush-disk.ts';
import { productOf, type SystemName } from './systems/system.ts';
import { Toolbox } from './toolbox.ts';

/** Options of `bench compare`. */
export interface CompareOptions extends PeerOptions {
  readonly settings: Settings;
  /** Default: the rows that the page shows. */
  readonly rows: readonly string[] | undefined;
  readonly systems: readonly SystemName[] | undefined;
  /** A commit that takes turns as one more system. */
  readonly beside: string | undefined;
  /** A run to continue. */
  readonly resumed: Results | undefined;
  /** The directory for the JSON file. */
  readonly output: string;
  /** The Markdown page to update, if any. */
  readonly report: string | undefined;
}

/**
 * Measures zkl and its peers in turns. The JSON file is updated after every turn, so a killed run
 * keeps its measurements. Resolves with false if a chosen peer was left out, a turn failed or the
 * run was interrupted.
 */
export async function compare(options: CompareOptions, say: Say): Promise<boolean> {
  const stop = new AbortController();
  const onSignal = (): void => stop.abort(new Error('interrupted'));
  process.on('SIGINT', onSignal).on('SIGTERM', onSignal);
  try {
    const { settings, beside, resumed } = options;
    const loadBefore = currentLoad();
    const peers = await findPeers(say, options);
    const versions = { etcd: peers.etcd?.version ?? 'absent', zookeeper: peers.zookeeper?.version ?? 'absent' };
    if (resumed !== undefined) requireSamePeers(resumed, versions);
    await using toolbox = await Toolbox.build(peers, beside);
    await using warm = new KeptResources<WarmServers>();
    await using filled = new KeptResources<Cluster>();
    const isChosen = (system: SystemName): boolean => options.systems?.includes(productOf(system)) ?? true;
    const systems = toolbox.systems.filter(isChosen);
    const rounds = [...(resumed?.rounds ?? [])];
    const bench: Bench = { toolbox, settings, signal: stop.signal, rounds, warm, filled, say };
    const startedAt = new Date().toISOString();
    const file = join(options.output, `${startedAt.replaceAll(/[:.]/g, '-')}.json`);
    await mkdir(options.output, { recursive: true });
    say(`measurements of ${systems.join(', ')}: ${file}`);
    const failures = [...peers.leftOut].flatMap(([peer, line]) => (isChosen(peer) ? [line] : []));
    const finished = { ...resumed?.finished };
    const results = (): Results => ({
      startedAt,
      endedAt: new Date().toISOString(),
      command: resumed?.command ?? `npm run bench -- ${process.argv.slice(2).join(' ')}`,
      machine: describeMachine(loadBefore),
      versions: { ...versions, ...(beside !== undefined && { earlier: beside }) },
      settings,
      rounds,
      finished,
      failures: [...new Set([...(resumed?.failures ?? []), ...failures])],
    });
    for (const turn of planTurns(options.rows, systems, results)) {
      if (stop.signal.aborted) break;
      const name = `${turn.group.name}, ${turn.system}`;
      say(`[round ${turn.round + 1}, ${elapsedMinutes(results()).toFixed(1)} min] ${name}`);
      await runTurn(bench, turn).catch((error: Error) => {
        if (!stop.signal.aborted) failures.push(`${name}: ${error.message}`);
        say(`${name}: ${error.message}`);
      });
      if (turn.isLast && !stop.signal.aborted) finished[turn.group.name] = turn.round + 1;
      await writeFile(`${file}.tmp`, `${JSON.stringify(results(), null, 1)}\n`);
      await rename(`${file}.tmp`, file);
    }
    say(terminalTable(results()));
    say(summaryTable(results()));
    if (options.report !== undefined) await writeReport(results(), options.report, say);
    return failures.length === 0 && !stop.signal.aborted;
  } finally {
    process.off('SIGINT', onSignal).off('SIGTERM', onSignal);
  }
}

/** Otherwise one table would mix two versions of a peer, under the name of the second. */
function requireSamePeers(resumed: Results, versions: Results['versions']): void {
  for (const [peer, version] of Object.entries(versions)) {
    const before = resumed.versions[peer];
    if (before !== version) throw new Error(`That run had ${peer} ${before}, not ${version}. Select it with --${peer}`);
  }
}

async function runTurn(bench: Bench, { round, group, system }: Turn): Promise<void> {
  const measured: Round = (bench.rounds[round] ??= {});
  await flushDisk();
  await group.measure(bench, system, (row, metrics) => {
    (measured[row] ??= {})[system] = metrics;
    const figures = Object.entries(metrics).map(([name, value]) => `${name} ${formatNumber(value)}`);
    bench.say(`  ${row}: ${figures.slice(0, 3).join('; ')}`);
  });
}
