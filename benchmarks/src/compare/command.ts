import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { Command, InvalidArgumentError, Option } from 'commander';
import { isInHistory } from '../../../tests/upgrade/release-source.ts';
import { compare } from './compare.ts';
import type { PeerOptions } from './peers/find-peers.ts';
import { summaryTable } from './report/tables.ts';
import { writeReport } from './report/write-report.ts';
import type { Results } from './results.ts';
import { defaultNames, otherNames } from './rows/all-groups.ts';
import { fullSettings, quickSettings, type Settings } from './settings.ts';
import { PRODUCTS, type SystemName } from './systems/system.ts';

interface Flags extends PeerOptions {
  readonly rows?: readonly string[];
  readonly systems?: readonly SystemName[];
  readonly beside?: string;
  readonly resume?: string;
  readonly rounds?: number;
  readonly roundsMax?: number;
  readonly minutes?: number;
  readonly seconds?: number;
  readonly warmupSeconds?: number;
  readonly kills?: number;
  readonly znodes?: number;
  readonly quick: boolean;
  readonly output: string;
  readonly report?: string | true;
}

const print = (line: string): void => console.log(line);
const inRepository = (path: string): string => fileURLToPath(new URL(`../../../${path}`, import.meta.url));

const NOTES = `
"compare" first gives every row three rounds ("--rounds"), and then repeats the
close rows until "--minutes" have passed. A failed turn is reported, and the run
continues. The measurements are saved after each turn: "compare --resume FILE"
continues a run, for all rows or those of "--rows", and "report FILE" prints its
table and rewrites the results in the manual.

With "--beside", the terminal also shows the ratios to that commit's servers and
SDK. A row is then also repeated if it is worse in every round, more than 10%
worse, or 10% to 50% better. Three rounds can be off by 15% on a machine whose
speed varies. Check a difference of that size with many short rounds, as in
"writes --beside HEAD~1 --rounds 31 --seconds 0.5".

"compare --etcd PROGRAM --zookeeper 'DIRECTORY/*'" measures any version of the
peers. Debian 13's "etcd-server" also runs unpacked on Debian 12, and
conda-forge's "apache-solr" contains ZooKeeper's jars: copy "zookeeper*",
"netty*", "commons-io*", "metrics-core-4*", "snappy*" and "slf4j-api*".

By default the peers are Debian's packages. Unless it gets "--no-install",
"compare" installs "libzookeeper-java", "default-jdk-headless", "golang-go",
"golang-google-grpc-dev" and "golang-google-protobuf-dev", and unpacks
"etcd-server" into a private directory. A peer that is still unavailable is left
out. The results then give the cause, and the exit code is 1, unless "--systems"
omits that peer.`;

/** `bench compare`. */
export function compareCommand(): Command {
  return new Command('compare')
    .description('measure zkl, etcd and ZooKeeper on this machine, in turns')
    .option(
      '--rows <list>',
      `default: ${defaultNames.join(', ')}; also ${otherNames.join(', ')}`,
      listOf([...defaultNames, ...otherNames]),
    )
    .option('--systems <list>', `of ${PRODUCTS.join(', ')} (default: all)`, listOf(PRODUCTS))
    .option('--etcd <program>', "etcd's server (default: the one on PATH, or Debian's)")
    .option('--zookeeper <class-path>', "ZooKeeper's jars, such as 'lib/*' (default: Debian's)")
    .option('--beside <commit>', 'measure the servers and the SDK of this commit, too', knownCommit)
    .addOption(
      new Option('--resume <json>', 'continue this run, with its settings, into a new file').conflicts([
        'beside',
        'quick',
      ]),
    )
    .option(
      '--rounds <n>',
      `of every row; without --rows, memory and idle run once (default: ${fullSettings.rounds})`,
      positive,
    )
    .option('--rounds-max <n>', `of a close row (default: ${fullSettings.roundsMax})`, positive)
    .option('--minutes <n>', `after which close rows get no more rounds (default: ${fullSettings.minutes})`, positive)
    .option('--seconds <n>', `duration of each measurement (default: ${fullSettings.seconds})`, seconds)
    .option(
      '--warmup-seconds <n>',
      `on new servers; a quarter of it for later rows (default: ${fullSettings.warmupSeconds})`,
      positive,
    )
    .option('--kills <n>', `leaders killed per round (default: ${fullSettings.kills})`, positive)
    .option('--znodes <n>', `for memory, snapshot and transfer (default: ${fullSettings.znodes})`, positive)
    .option('--quick', 'one short round, as a smoke test', false)
    .option('--no-install', 'do not install missing peers')
    .option('--output <directory>', 'for the measurements, as JSON', inRepository('reports/benchmarks'))
    .addOption(
      new Option('--report [page]', 'write the table and plots to this page').preset(
        inRepository('docs/benchmarks.md'),
      ),
    )
    .addHelpText('after', NOTES)
    .action(runCompare);
}

async function runCompare(given: Flags): Promise<void> {
  const { rows, systems, install, etcd, zookeeper, output, report, quick, resume, beside: commit, ...flags } = given;
  const chosen = Object.entries(flags).filter(([, value]) => value !== undefined);
  const resumed = resume === undefined ? undefined : await readRun(resume);
  const beside = commit ?? resumed?.versions['earlier'];
  const settings: Settings = {
    ...(quick ? quickSettings : fullSettings),
    ...resumed?.settings,
    ...Object.fromEntries(chosen),
  };
  const page = typeof report === 'string' ? report : undefined;
  const ok = await compare(
    { settings, rows, systems, beside, resumed, install, etcd, zookeeper, output, report: page },
    print,
  );
  // An interrupted turn may still poll its stopped servers, which would delay the exit.
  if (!ok) process.exit(1);
}

/** `bench report`. */
export function reportCommand(): Command {
  return new Command('report')
    .description('write the table and plots of an earlier run of `compare` to a page')
    .argument('<json...>', 'the file of the run; of several files, the newest run is used')
    .option('--page <page>', 'the Markdown page', inRepository('docs/benchmarks.md'))
    .action(async (files: string[], { page }: { readonly page: string }) => {
      const runs = await Promise.all(files.map(readRun));
      const newest = runs.reduce((a, b) => (a.startedAt > b.startedAt ? a : b));
      print(`run: ${files[runs.indexOf(newest)]}`);
      print(summaryTable(newest));
      await writeReport(newest, page, print);
    });
}

async function readRun(file: string): Promise<Results> {
  return JSON.parse(await readFile(file, 'utf8')) as Results;
}

function knownCommit(text: string): string {
  if (isInHistory(text)) return text;
  throw new InvalidArgumentError('This repository has no such commit.');
}

function listOf(choices: readonly string[]): (text: string) => string[] {
  return (text) => {
    const names = text.split(/[\s,]+/).filter((name) => name !== '');
    if (names.length > 0 && names.every((name) => choices.includes(name))) return names;
    throw new InvalidArgumentError(`Choose from ${choices.join(', ')}.`);
  };
}

function seconds(text: string): number {
  const value = Number(text);
  if (Number.isFinite(value) && value >= 0.1) return value;
  throw new InvalidArgumentError('give at least 0.1');
}

function positive(text: string): number {
  const value = Number(text);
  if (Number.isInteger(value) && value > 0) return value;
  throw new InvalidArgumentError('give a whole number above 0');
}
