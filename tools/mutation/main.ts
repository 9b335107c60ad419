/**
 * `npx nx mutate tools` makes small changes to the sources, and lists those that
 * `ALL_VARIANTS=1 npm test` does not notice. See docs/internals/testing.md.
 *
 * Stryker creates the mutants, but does not run the tests: it draws no sample, measures coverage
 * again in each run, and its Vitest runner loads the server anew for each mutant.
 */
import { readFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { Command, InvalidArgumentError } from 'commander';
import { findTestFiles, tierOf } from '../testing/tiers.js';
import { enterCopyOfCheckout } from './checkout-copy.js';
import { Coverage } from './coverage.js';
import { mutate, sample, type Mutant } from './mutants.js';
import { printResult, printSummary, type Status } from './report.js';
import { DEFAULT_PATHS, findSources, isBelow, isWithin } from './scope.js';
import { load, save } from './store.js';
import { chooseTests, tryMutant, type Candidate, type Verdict, type Worker } from './trial.js';
import type * as Pool from './worker-pool.js';

function wholeNumber(text: string): number {
  if (!/^(?:\d+|Infinity)$/.test(text))
    throw new InvalidArgumentError('It must be a non-negative integer or Infinity.');
  return Number(text);
}

const command = new Command('npx nx mutate tools --')
  .argument('[paths...]', 'directories, files or lines (file.ts:10-20), from the root', DEFAULT_PATHS)
  .option('--count <number>', 'try a sample of this size, instead of all mutants', wholeNumber)
  .option('--seed <number>', 'decides the sample', wholeNumber, 1)
  .option('--only <ids>', 'try only these mutants, separated by commas', (text) => text.split(','))
  .option('--survivors', 'try only the mutants that earlier runs did not kill')
  .option('--budget <ms>', 'test time for each mutant, or Infinity; 0 only measures coverage', wholeNumber, 2_000)
  .option('--tests <paths...>', 'run only these files of any tier, or directories, even if tried before')
  .option('--name <pattern>', 'with --tests, run only the tests whose names match')
  .option('--list', 'print the saved results, and run no test')
  .parse();
const [paths] = command.processedArgs as [string[]];
const options = command.opts<{
  count?: number;
  seed: number;
  only?: string[];
  survivors?: true;
  budget: number;
  tests?: string[];
  name?: string;
  list?: true;
}>();
if (parseInt(process.versions.node, 10) < 22) command.error('Stryker needs Node.js 22 or later.');
const unknown = paths.find((path) => findSources([path]).length === 0);
if (unknown !== undefined) command.error(`${unknown} has no source files. Give a path such as packages/wire/src.`);
if (options.name !== undefined && options.tests === undefined) command.error('--name needs --tests.');
const isNamed = (file: string): boolean => options.tests?.some((path) => isBelow(file, path)) === true;
const testFiles = findTestFiles().filter(
  (file) => options.tests?.includes(file) === true || (tierOf(file) === 'quick' && /^(?:packages|tests)\//.test(file)),
);
const filesToRun = new Set(options.tests ? testFiles.filter(isNamed) : testFiles);
if (filesToRun.size === 0) command.error('--tests names no test file. Give a path such as tests/sdk.');
const namePattern = new RegExp(options.name ?? '');

// The default paths always have their switches, so that one measurement serves any part of them.
const all: Mutant[] = [];
const codes = new Map<string, string>();
for (const path of findSources([...DEFAULT_PATHS, ...paths])) {
  const { code, mutants } = await mutate(path, readFileSync(path, 'utf8'), all.length);
  codes.set(path, code);
  all.push(...mutants);
}

const savedVerdict = ({ id }: Mutant) => load(`verdicts/${id}`) as Verdict | undefined;
const isSurvivor = (verdict?: Verdict): boolean =>
  verdict !== undefined && !testFiles.includes(verdict.killedBy?.file ?? '');
const within = all.filter((mutant) => paths.some((path) => isWithin(mutant, path)));
const selected = sample(within, options.seed, options.count ?? Infinity)
  .filter(({ id }) => options.only?.includes(id) ?? true)
  .filter((mutant) => !options.survivors || isSurvivor(savedVerdict(mutant)));
if (selected.length === 0) command.error('No mutant matches these paths and options.');
console.error(`Selected ${selected.length} of ${within.length} mutants.`);

const coverage = new Coverage(all, selected);
let worker: Worker | undefined;
if (!options.list) {
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));
  enterCopyOfCheckout();
  // The test tools find the root from their own location, so load those of the copy.
  const pool = (await import(pathToFileURL('tools/mutation/worker-pool.ts').href)) as typeof Pool;
  worker = pool.createWorkerPool((path) => codes.get(path.slice(path.lastIndexOf('/packages/') + 1)));
  for (const file of filesToRun) {
    if (options.name !== undefined || coverage.isStale(file)) await coverage.measure(worker, file, options.name);
  }
}

/** The names of the tests that have killed mutants in this run, with the latest last. */
const killers: string[] = [];

/** Continues the trial of a mutant. A kill counts only while its test still reaches the mutant. */
async function judge(mutant: Mutant, tests: readonly Candidate[]): Promise<Verdict> {
  const { killedBy, tried = [] } = savedVerdict(mutant) ?? {};
  if (killedBy && tests.some(({ file, name }) => file === killedBy.file && name === killedBy.test))
    return { killedBy, tried };
  if (worker === undefined || options.budget === 0) return { tried };
  const allowed = tests.filter(({ file, name }) => filesToRun.has(file) && namePattern.test(name));
  const files = chooseTests(mutant.path, allowed, options.budget, killers.slice(-10)).map((chosen) =>
    chosen.filter(({ file, key }) => isNamed(file) || !tried.includes(key)),
  );
  const next = await tryMutant(worker, all.indexOf(mutant), files);
  return save(`verdicts/${mutant.id}`, { ...next, tried: [...new Set([...tried, ...next.tried])] });
}

const reaching = coverage.reaching(testFiles);
const results = new Map<Mutant, Status>();
for (const mutant of selected) {
  const tests = reaching.get(mutant.id)!;
  const verdict = await judge(mutant, tests);
  if (verdict.killedBy) killers.push(verdict.killedBy.test);
  results.set(mutant, printResult(mutant, verdict, tests));
}
printSummary(paths, results);
// Vitest takes each killed process for a failure, and sets the exit code. The test processes end
// when their sockets close.
process.stdout.write('', () => process.exit(0));
