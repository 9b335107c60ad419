import { faultsNamed } from '../faults/all-faults.ts';
import type { Fault } from '../faults/fault.ts';
import { Random } from '../workload/random.ts';
import { runTrial } from './run-trial.ts';
import { Tally, type InjectedFault } from './tally.ts';
import { describeCalls, describeFaults, describeReport } from './trial-report.ts';

/** The options of a long robustness run. */
export interface RunOptions {
  readonly servers: number;
  readonly seed: number;
  /** The total number of faults to inject. If undefined, the run lasts for `seconds`. */
  readonly rounds: number | undefined;
  readonly seconds: number;
  /** A comma-separated list of kinds or names. */
  readonly faults: string;
  /**
   * The number of faults per cluster. After that its history is checked, and a new cluster starts.
   */
  readonly roundsPerHistory: number;
  readonly pauseMsMax: number;
  readonly serverArgs: readonly string[];
  /**
   * The history file of the first cluster. Later clusters add their number before the extension.
   */
  readonly historyFile: string | undefined;
  readonly keep: boolean;
  readonly print: (line: string) => void;
}

/** Runs trials in sequence, and prints a summary. Returns false if any of them failed. */
export async function runRounds(options: RunOptions): Promise<boolean> {
  const { print, servers } = options;
  const endMs = performance.now() + options.seconds * 1_000;
  const tally = new Tally();
  const injectedFaults: InjectedFault[] = [];
  let checked = 0;
  let anomalies = 0;
  const unserved: string[] = [];
  const isOver = (): boolean =>
    options.rounds === undefined ? performance.now() >= endMs : injectedFaults.length >= options.rounds;
  const faults = faultsNamed(options.faults);
  for (let number = 0; !isOver() && anomalies === 0; number += 1) {
    const seed = (options.seed + number) >>> 0;
    const before = injectedFaults.length;
    print(`${servers} servers, seed ${seed}`);
    const outcome = await runTrial({
      ...options,
      // Each cluster has its own deck, so that its seed alone repeats its faults.
      draw: deckOf(faults, new Random(seed)),
      seed,
      historyFile: numbered(options.historyFile, number),
      isOver: (round) =>
        round >= options.roundsPerHistory ||
        (options.rounds === undefined ? performance.now() >= endMs : before + round >= options.rounds),
      onRecord: (record) => tally.add(record),
    });
    for (const fault of outcome.injectedFaults)
      injectedFaults.push({ ...fault, nextMs: tally.nextAcknowledgementMs(fault.atUs) });
    tally.nextCluster();
    unserved.push(...outcome.unserved);
    if (outcome.failure === undefined) {
      checked += 1;
      if (outcome.report !== undefined) print(`  history: ${describeReport(outcome.report)}`);
      continue;
    }
    anomalies += 1;
    print(`FAILED: ${outcome.failure.message}`);
    print(`data, logs and history are kept in ${outcome.folder}; the check again:`);
    print(`  npx nx robustness tests -- --check ${outcome.historyFile}`);
    print('the same faults again:');
    print(`  ${replayCommand(options, seed, outcome.injectedFaults.length + 1)}`);
  }
  for (const line of [...describeFaults(injectedFaults), ...describeCalls(tally)]) print(line);
  print(`calls of roaming clients not served: ${unserved.length}`);
  for (const what of new Set(unserved)) print(`  ${what.padEnd(28)} ${unserved.filter((one) => one === what).length}`);
  print(`histories checked    ${checked}`);
  print(`anomalies            ${anomalies}`);
  return anomalies === 0;
}

/** The command that injects the first `rounds` faults of one cluster again. */
function replayCommand({ servers, faults, pauseMsMax, serverArgs }: RunOptions, seed: number, rounds: number): string {
  return [
    `npx nx robustness tests -- --seed ${seed} --rounds ${rounds} --rounds-a-history ${rounds}`,
    `--servers ${servers} --faults ${faults} --pause-ms ${pauseMsMax}`,
    ...(serverArgs.length === 0 ? [] : [`--server-args='${serverArgs.join(' ').replaceAll("'", "'\\''")}'`]),
  ].join(' ');
}

/** Returns a function that draws faults at random, using each once before it repeats any. */
function deckOf(faults: readonly Fault[], random: Random): () => Fault {
  const deck: Fault[] = [];
  return () => {
    if (deck.length === 0) deck.push(...faults);
    return deck.splice(random.below(deck.length), 1)[0] as Fault;
  };
}

function numbered(file: string | undefined, number: number): string | undefined {
  if (file === undefined || number === 0) return file;
  const dot = file.lastIndexOf('.');
  return dot <= file.lastIndexOf('/') ? `${file}-${number}` : `${file.slice(0, dot)}-${number}${file.slice(dot)}`;
}
