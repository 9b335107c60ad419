/**
 * `npx nx robustness tests`: injects faults into a cluster of real processes under load, and checks
 * the history of operations. It can also check a saved history.
 *
 * An anomaly or a failed assertion of a server ends the run with a non-zero exit code, keeps the
 * history, data directories and logs, and prints the commands that repeat the check and the faults.
 * A seed fixes the faults and their order, but not the timing of real processes. The faults are
 * injected from outside the unmodified server, without root:
 *
 * - No fault destroys the data of a majority.
 * - Network faults come from a TCP proxy on every connection, so packet loss is a stall of at least
 *   200 ms. When a partition ends, held bytes arrive late or the connection breaks.
 * - Disk and clock faults come from a preloaded module. A failed write leaves half of its bytes. A
 *   failed write or sync, or a read-only disk, must make the server exit immediately with code 3.
 */
import { parseArgs } from 'node:util';
import { checkHistory } from '@zkl/simulator/history';
import { ALL_FAULTS } from '../faults/all-faults.ts';
import { FAULT_KINDS } from '../faults/fault.ts';
import { readHistory } from '../history/read-history.ts';
import { runRounds } from './run-rounds.ts';
import { describeReport } from './trial-report.ts';

const USAGE = `usage:
  npx nx robustness tests                         faults of all kinds for 60 seconds, then the check
  npx nx robustness tests -- --rounds 100         so many faults, one after the other
  npx nx robustness tests -- --minutes 60         for so long
  npx nx robustness tests -- --check FILE         check a history that was kept

options:
  --servers <n>          1 to 15; default 3
  --faults <a,b>         kinds: ${FAULT_KINDS.join(', ')}; or names, of
                         ${ALL_FAULTS.map(({ name }) => name).join(', ')}
  --seed <n>             default 1; the same seed chooses the same faults
  --history <file>       where the history goes; default: a temporary folder, kept when something is wrong
  --rounds-a-history <n> after so many faults the history is checked, and a new cluster begins; default 20
  --pause-ms <n>         the longest pause of a client between two calls; default 20
  --server-args "<...>"  more flags for every server
  --keep                 keep data, logs and history also when nothing is wrong
`;

function wholeNumber(name: string, text: string, least: number, most: number): number {
  const value = Number(text);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw new RangeError(`--${name} is ${text}: give a whole number from ${least} to ${most}`);
}

async function main(): Promise<void> {
  const { values } = parseArgs({
    options: {
      rounds: { type: 'string' },
      minutes: { type: 'string' },
      seconds: { type: 'string', default: '60' },
      check: { type: 'string' },
      servers: { type: 'string', default: '3' },
      seed: { type: 'string', default: '1' },
      faults: { type: 'string', default: FAULT_KINDS.join(',') },
      history: { type: 'string' },
      'rounds-a-history': { type: 'string', default: '20' },
      'pause-ms': { type: 'string', default: '20' },
      'server-args': { type: 'string', default: '' },
      keep: { type: 'boolean', default: false },
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return console.log(USAGE);
  if (values.check !== undefined) return checkFile(values.check);
  const minutes = values.minutes === undefined ? undefined : wholeNumber('minutes', values.minutes, 1, 100_000);
  const seconds = minutes === undefined ? wholeNumber('seconds', values.seconds, 1, 1_000_000) : minutes * 60;
  const options = {
    rounds: values.rounds === undefined ? undefined : wholeNumber('rounds', values.rounds, 1, 1_000_000),
    seconds,
    servers: wholeNumber('servers', values.servers, 1, 15),
    seed: wholeNumber('seed', values.seed, 0, 2 ** 32 - 1),
    faults: values.faults,
    roundsPerHistory: wholeNumber('rounds-a-history', values['rounds-a-history'], 1, 100_000),
    pauseMsMax: wholeNumber('pause-ms', values['pause-ms'], 0, 10_000),
    historyFile: values.history,
    keep: values.keep,
    serverArgs: values['server-args'].split(/\s+/).filter((arg) => arg !== ''),
    print: (line: string) => console.log(line),
  };
  if (!(await runRounds(options))) process.exitCode = 1;
}

async function checkFile(file: string): Promise<void> {
  const report = checkHistory(await readHistory(file));
  console.log(describeReport(report));
  for (const { property, message } of report.faults) console.log(`${property}: ${message}`);
  console.log(`anomalies ${report.faults.length}`);
  if (report.faults.length > 0 || report.replayUndecided > 0) process.exitCode = 1;
}

try {
  await main();
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 1;
}
