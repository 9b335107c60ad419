/**
 * `npx nx mutate tools -- --since main` makes small changes to the lines that have changed, and
 * lists those that the related quick tests do not notice. See docs/internals/testing.md.
 *
 * Stryker creates the mutants, but does not run the tests: it measures coverage again in each run,
 * and its Vitest runner loads the server anew for each mutant.
 */
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { Command, InvalidArgumentError } from 'commander';
import { findFiles, findTestFiles, tierOf } from '../testing/tiers.ts';
import { enterCopyOfCheckout } from './checkout-copy.ts';
import { Coverage, versionOf } from './coverage.ts';
import { mutate, type Mutant } from './mutants.ts';
import { findImporters, relatedFiles } from './related-tests.ts';
import { formatReport, type Result } from './report.ts';
import { ALL_LINES, changedLines, isBelow, isMutable, overlaps, type Lines } from './select-lines.ts';
import { load, save } from './result-store.ts';
import { chooseTests, tryMutant, type Candidate, type Verdict } from './mutant-trial.ts';
import type * as Pool from './worker-pool.ts';

function positiveNumber(text: string): number {
  if (!(Number(text) > 0)) throw new InvalidArgumentError('It must be a positive number or Infinity.');
  return Number(text);
}

const command: Command = new Command('npx nx mutate tools --')
  .argument('[paths...]', 'mutate only these files or directories, from the root')
  .option('--since <commit>', 'mutate only the lines that have changed since this commit')
  .option('--tests <paths...>', 'run the tests in these files or directories, instead of the related ones')
  .option('--budget <ms>', 'test time for each mutant in each round', positiveNumber, 1_000)
  .option('--minutes <number>', 'stop after this time; the next run continues', positiveNumber, 2)
  .parse();
const options = command.opts<{ since?: string; tests?: string[]; budget: number; minutes: number }>();
const paths = command.args.length > 0 ? command.args : ['packages'];
if (options.since === undefined && command.args.length === 0) {
  command.error('Say what to mutate: --since main for the changed lines, or a path for all its lines.');
}

const sources = findFiles(/^packages\//).filter(isMutable);
const unknown = paths.find((path) => !sources.some((file) => isBelow(file, path)));
if (unknown !== undefined) command.error(`${unknown} has no source to mutate. Give a path such as packages/wire/src.`);
const testFiles = findTestFiles().filter(
  (file) => options.tests?.includes(file) === true || (tierOf(file) === 'quick' && /^(?:packages|tests)\//.test(file)),
);
const empty = options.tests?.find((path) => !testFiles.some((file) => isBelow(file, path)));
if (empty !== undefined) command.error(`${empty} has no quick test. Give --tests a path such as tests/sdk.`);
let changed: Map<string, Lines[]> | undefined;
try {
  if (options.since !== undefined) changed = changedLines(options.since);
} catch (error) {
  command.error((error as Error).message);
}

const all: Mutant[] = [];
const results = new Map<Mutant, Result>();
const codes = new Map<string, string>();
for (const file of sources) {
  const lines = changed === undefined ? [ALL_LINES] : (changed.get(file) ?? []);
  if (lines.length === 0 || !paths.some((path) => isBelow(file, path))) continue;
  const { code, mutants } = await mutate(file, readFileSync(file, 'utf8'), all.length);
  codes.set(file, code);
  all.push(...mutants);
  for (const mutant of mutants) {
    if (lines.some((each) => overlaps(mutant, each))) results.set(mutant, { isKilled: false, reaching: 0, tried: 0 });
  }
}
if (results.size === 0) {
  const lacks = changed === undefined ? 'was found' : `has changed since ${options.since}`;
  console.log(`Nothing to mutate: no condition or statement ${lacks} in the sources of ${paths.join(', ')}.`);
  process.exit(0);
}

const importers = findImporters(testFiles);
const named = options.tests && testFiles.filter((file) => options.tests!.some((path) => isBelow(file, path)));
const roundsOf = new Map(
  [...codes.keys()].map((source) => [
    source,
    named ? [named] : relatedFiles(source, importers, (file) => changed?.has(file) === true),
  ]),
);

for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
enterCopyOfCheckout();
// The test tools find the root from their own location, so load those of the copy.
const pool = (await import(pathToFileURL('tools/mutation/worker-pool.ts').href)) as typeof Pool;
const worker = pool.createWorkerPool((path) => codes.get(path.slice(path.lastIndexOf('/packages/') + 1)));
const coverage = new Coverage(worker, all);
const deadlineMs = performance.now() + options.minutes * 60_000;
/** The names of the tests that have killed mutants, with the latest last. */
const killers: string[] = [];

/** An earlier kill counts only until the file of its test is edited. */
function savedVerdict({ id }: Mutant): Verdict {
  const { killedBy, tried = [], version } = { ...(load(`verdicts/${id}`) as Verdict & { version?: string }) };
  const isKilled = killedBy !== undefined && testFiles.includes(killedBy.file) && version === versionOf(killedBy.file);
  return isKilled ? { killedBy, tried } : { tried };
}

/** Continues the trial of a mutant with the tests of these files. Returns false if time is up. */
async function judge(mutant: Mutant, result: Result, files: readonly string[]): Promise<boolean> {
  let { killedBy, tried } = savedVerdict(mutant);
  if (killedBy === undefined) {
    const tests: Candidate[] = [];
    for (const file of files) {
      if (performance.now() > deadlineMs) return false;
      tests.push(...(await coverage.reaching(mutant, file)));
    }
    const untried = chooseTests(mutant.path, tests, options.budget, killers.slice(-10)).map((chosen) =>
      chosen.filter(({ key }) => !tried.includes(key)),
    );
    const verdict = await tryMutant(worker, all.indexOf(mutant), untried);
    [killedBy, tried] = [verdict.killedBy, [...tried, ...verdict.tried]];
    save(`verdicts/${mutant.id}`, { killedBy, tried, version: killedBy && versionOf(killedBy.file) });
    result.reaching += tests.length;
    result.tried += tests.filter(({ key }) => tried.includes(key)).length;
  }
  if (killedBy !== undefined) killers.push(killedBy.test);
  result.isKilled = killedBy !== undefined;
  return true;
}

async function runRounds(): Promise<number> {
  for (const round of named ? [0] : [0, 1, 2]) {
    const alive = [...results].filter(([, { isKilled }]) => !isKilled);
    if (alive.length > 0) console.error(`Round ${round + 1}: ${alive.length} mutants.`);
    for (const [index, [mutant, result]] of alive.entries()) {
      const files = roundsOf.get(mutant.path)![round]!.filter((file) => testFiles.includes(file));
      if (await judge(mutant, result, files)) continue;
      // Only the first round leaves mutants about which nothing is known.
      if (round === 0) for (const [untried] of alive.slice(index)) results.delete(untried);
      console.log(formatReport(results, paths));
      console.log(`Time is up with ${alive.length - index} mutants left in round ${round + 1}. Run again to continue.`);
      return 1;
    }
  }
  console.log(formatReport(results, paths));
  return 0;
}

const exitCode = await runRounds();
// Vitest takes each killed process for a failure, and sets the exit code. The test processes end
// when their sockets close.
process.stdout.write('', () => process.exit(exitCode));
