/**
 * `npx nx mutate tools` tries a seeded sample of small changes to the sources, and lists those that
 * no test notices. It is not part of `.ci/run`, because a run takes many minutes.
 *
 * If a survivor could lose data, give a lock two holders or grant access, add a short test for its
 * kind of mistake. Others may remain, such as those that change only speed, so survivors do not
 * fail the target. Take a rate only from mutants for which nobody has written tests (`--from`).
 * Mutants that change no behaviour count as missed.
 *
 * - The tests first run once, to find those in which each mutant changes something. A mutant
 *   without any is "not reached". The simulator and the other tiers take no part.
 * - If tests remain after `--budget`, the mutant is "over budget", and does not count as killed.
 * - While the mutated sources are unchanged, a run continues from `reports/mutation`, and tries
 *   only new or edited tests on the survivors. Delete that directory after you remove a test.
 */
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { findMutants, hashOf, instrument, shuffle } from './mutants.js';
import { printResult, printSummary, type Result } from './report.js';
import { DEFAULT_PATHS, findSources, findTests } from './scope.js';
import { TestWorker, type PassedTest } from './test-worker.js';
import { chooseTests, tryMutant, type Candidate, type Verdict } from './trial.js';

/** Samples among the first this many mutants of a seed share one measurement of coverage. */
const INSTRUMENTED_MIN = 500;
const COVERAGE_TIMEOUT_MS = 20_000;

function wholeNumber(text: string): number {
  if (!/^\d+$/.test(text)) throw new InvalidArgumentError('It must be a non-negative integer.');
  return Number(text);
}

const command = new Command('npx nx mutate tools --')
  .argument('[paths...]', 'source files or directories, from the root', DEFAULT_PATHS)
  .option('--seed <number>', 'decides the order of the mutants', wholeNumber, 1)
  .option('--count <number>', 'how many mutants to try', wholeNumber, 300)
  .option('--from <number>', 'the first mutant to try', wholeNumber, 0)
  .option('--budget <ms>', 'test time for each mutant', wholeNumber, 2_000)
  .option('--only <numbers>', 'of the sample, try only these, such as 3,17', (text) => text.split(',').map(wholeNumber))
  .option('--tests <paths...>', 'run these test files or directories, whatever their tier')
  .parse();
const [paths] = command.processedArgs as [string[]];
const options = command.opts<{
  seed: number;
  count: number;
  from: number;
  budget: number;
  only?: number[];
  tests?: string[];
}>();
const unknown = paths.find((path) => findSources([path]).length === 0);
if (unknown !== undefined) command.error(`${unknown} has no source files. Give a path such as packages/wire/src.`);
const testFiles = findTests(paths, options.tests);
if (testFiles.length === 0) command.error('--tests names no test file that can run in a shared process.');

const sources = new Map(findSources(paths).map((path) => [path, readFileSync(path, 'utf8')]));
const all = [...sources].flatMap(([path, source]) => findMutants(path, source));
const end = options.from + options.count;
const drawn = shuffle(all, options.seed).slice(0, Math.max(end, INSTRUMENTED_MIN));
const numbered = all.map((mutant) => [mutant, drawn.indexOf(mutant)] as const).filter(([, id]) => id >= 0);
const directory = `reports/mutation/${hashOf([[...sources], drawn]).slice(0, 12)}`;
console.log(`${sources.size} files have ${all.length} mutants. The results are kept in ${directory}.`);

function load(name: string): unknown {
  const path = `${directory}/${name}.json`;
  return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
}

function save(name: string, value: unknown): void {
  const path = `${directory}/${name}.json`;
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(`${path}.new`, JSON.stringify(value));
  renameSync(`${path}.new`, path);
}

const worker = await TestWorker.create((pathname) => {
  const own = numbered.filter(([{ path }]) => pathname.endsWith(`/${path}`));
  return own[0] && instrument(sources.get(own[0][0].path)!, own);
});

/** Runs a file without a mutant, to learn which mutants each of its tests reaches. */
async function measure(file: string): Promise<Candidate[]> {
  const version = hashOf([file, readFileSync(file, 'utf8')]).slice(0, 12);
  let tests = load(`coverage/${version}`) as PassedTest[] | undefined;
  if (tests === undefined) {
    const { passed, failure } = await worker.run({ file }, COVERAGE_TIMEOUT_MS);
    console.log(`${file}: ${passed.length} tests`);
    if (failure !== undefined) {
      console.log(`  Left out, because it fails without a mutant: ${failure.test ?? 'the file'}`);
      await worker.reset();
    }
    tests = passed;
    if (failure === undefined || tests.length > 0) save(`coverage/${version}`, tests);
  }
  return tests.map((test, index) => ({ ...test, file, key: `${version}:${index}` }));
}

/** Continues the trial of a mutant with the tests that no earlier run has tried. */
async function judge(id: number, tests: readonly Candidate[]): Promise<Result> {
  const mutant = drawn[id]!;
  const reaching = tests.filter(({ mutants }) => mutants.includes(id));
  let verdict = (load(`mutants/${id}`) ?? { tried: [] }) as Verdict;
  const isUntried = ({ key }: Candidate): boolean => !verdict.tried.includes(key);
  if (verdict.killedBy === undefined) {
    const files = chooseTests(mutant.path, reaching, options.budget).map((file) => file.filter(isUntried));
    const next = await tryMutant(worker, id, files);
    verdict = { ...next, tried: [...verdict.tried, ...next.tried] };
    save(`mutants/${id}`, verdict);
  }
  return { ...verdict, id, mutant, reaching: reaching.length, untried: reaching.filter(isUntried).length };
}

const tests: Candidate[] = [];
for (const file of testFiles) tests.push(...(await measure(file)));
const results: Result[] = [];
for (let id = options.from; id < Math.min(end, drawn.length); id++) {
  if (options.only?.includes(id) === false) continue;
  const result = await judge(id, tests);
  printResult(result);
  results.push(result);
}
printSummary(paths, results);
await worker.reset();
// Vitest takes each killed process for a failure, and sets the exit code.
process.exit(0);
