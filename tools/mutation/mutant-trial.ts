/** Decides whether the tests notice one mutant. */
import { posix } from 'node:path';
import type { PassedTest, TestWorker } from './test-worker.ts';

export interface Candidate extends Omit<PassedTest, 'mutants'> {
  readonly file: string;
  /** A short form of the file and the name. */
  readonly key: string;
}

export interface Verdict {
  readonly killedBy?: { readonly file: string; readonly test: string; readonly isTimeout: boolean };
  /** The keys of the tests that ran and did not notice the mutant. */
  readonly tried: readonly string[];
}

export type Worker = Pick<TestWorker, 'run' | 'reset'>;

/** An estimate for evaluating a test file and running its hooks. */
const FILE_COST_MS = 50;

const timeoutFor = (tests: readonly Candidate[]): number =>
  1_000 + 3 * Math.max(...tests.map(({ durationMs }) => durationMs));

/**
 * Groups by file the tests that fit the budget: the cheapest first, and nearby ones preferred. Any
 * budget allows one test.
 *
 * @param killers - The names of tests that killed neighbouring mutants, which are also preferred.
 */
export function chooseTests(
  path: string,
  candidates: readonly Candidate[],
  budgetMs: number,
  killers: readonly string[] = [],
): Candidate[][] {
  const rank = ({ file, name, durationMs }: Candidate): number => {
    if (file === path.replace(/\.ts$/, '.test.ts')) return durationMs / 100;
    if (killers.includes(name)) return durationMs / 100;
    return durationMs / (path.startsWith(posix.dirname(file)) ? 10 : 1);
  };
  const files = new Map<string, Candidate[]>();
  let spentMs = 0;
  for (const test of candidates.toSorted((a, b) => rank(a) - rank(b))) {
    const costMs = test.durationMs + (files.has(test.file) ? 0 : FILE_COST_MS);
    if (spentMs > 0 && spentMs + costMs > budgetMs) continue;
    spentMs += costMs;
    files.set(test.file, [...(files.get(test.file) ?? []), test]);
  }
  return [...files.values()];
}

/**
 * A test kills a mutant only if it fails with it, then passes without it, and then fails with it
 * again. One failure could come from a busy machine, or from what an earlier mutant left behind.
 */
export async function tryMutant(worker: Worker, mutant: number, files: readonly Candidate[][]): Promise<Verdict> {
  const tried: string[] = [];
  for (let tests of files) {
    while (tests.length > 0) {
      const { file } = tests[0]!;
      const names = tests.map(({ name }) => name);
      const { passed, failure } = await worker.run({ file, tests: names, mutant }, timeoutFor(tests));
      const suspect = failure && (tests.find(({ name }) => name === failure.test) ?? tests[0]);
      const killedBy = suspect && (await confirm(worker, mutant, suspect));
      if (killedBy !== undefined) return { killedBy, tried };
      const isTried = (test: Candidate): boolean =>
        suspect === undefined || test === suspect || passed.some(({ name }) => name === test.name);
      tried.push(...tests.filter(isTried).map(({ key }) => key));
      tests = tests.filter((test) => !isTried(test));
    }
  }
  return { tried };
}

async function confirm(worker: Worker, mutant: number, test: Candidate): Promise<Verdict['killedBy']> {
  const job = { file: test.file, tests: [test.name], mutant };
  const timeoutMs = timeoutFor([test]);
  const passes = async (): Promise<boolean> =>
    (await worker.run({ ...job, isControl: true }, timeoutMs)).failure === undefined;
  if (!(await passes())) {
    await worker.reset();
    if (!(await passes())) return undefined;
  }
  // A test that only just met its timeout without the mutant must not pass for one that hangs.
  const { failure } = await worker.run(job, 2 * timeoutMs);
  return failure && { file: test.file, test: test.name, isTimeout: failure.isTimeout };
}
