import { relative } from 'node:path';
import type { RunnerTask } from 'vitest';
import { DefaultReporter, type Reporter, type TestCase, type TestModule } from 'vitest/node';
import { PLATFORM_TAGS, SLOW_TAG } from './tiers.ts';

const SLOWEST_FILES = 10;
const PROGRESS_EVERY_MS = 15_000;

/**
 * Vitest's default reporter without its lines for the files that pass. It prints a file's error
 * messages at once, because a run that is cancelled never reaches the report at its end.
 */
export class QuietReporter extends DefaultReporter {
  protected override printTestModule(module: TestModule): void {
    if (module.state() !== 'failed') return;
    super.printTestModule(module);
    const errors = [
      ...[module, ...module.children.allSuites()].flatMap((suite) => suite.errors()),
      ...[...module.children.allTests('failed')].flatMap((test) => test.result().errors ?? []),
    ];
    for (const { message } of errors) this.log(message.replace(/^/gm, '       '));
  }
}

const isSlow = ({ tags = [] }: { readonly tags?: readonly string[] }): boolean => tags.includes(SLOW_TAG);

function withoutSlowTests(tasks: readonly RunnerTask[]): RunnerTask[] {
  for (const task of tasks) if (task.type === 'suite') task.tasks = withoutSlowTests(task.tasks);
  return tasks.filter((task) => !isSlow(task));
}

/**
 * Vitest can leave out a single test only by skipping it. This removes the slow tests from the
 * results, also for the reporters after it, so that "skipped" always means that the machine lacks
 * something.
 */
export class WithoutSlowTestsReporter extends QuietReporter {
  override onTestModuleCollected(module: TestModule): void {
    for (const file of this.ctx.state.getFiles([module.moduleId])) file.tasks = withoutSlowTests(file.tasks);
    super.onTestModuleCollected(module);
  }

  override onTestCaseReady(test: TestCase): void {
    if (!isSlow(test)) super.onTestCaseReady(test);
  }

  override onTestCaseResult(test: TestCase): void {
    if (!isSlow(test)) super.onTestCaseResult(test);
  }
}

/** Prints a line at regular intervals, so that a run does not seem to hang in a pipe or a log. */
export class ProgressReporter implements Reporter {
  #timer: NodeJS.Timeout | undefined;
  #files = { done: 0, failed: 0 };

  onTestRunStart(specifications: readonly unknown[]): void {
    this.#files = { done: 0, failed: 0 };
    const startedMs = performance.now();
    this.#timer = setInterval(() => {
      const seconds = Math.round((performance.now() - startedMs) / 1_000);
      const { done, failed } = this.#files;
      const failures = failed > 0 ? `, ${failed} failed` : '';
      console.log(`${seconds} s: ${done} of ${specifications.length} test files done${failures}`);
    }, PROGRESS_EVERY_MS).unref();
  }

  onTestModuleEnd(module: Pick<TestModule, 'state'>): void {
    this.#files.done++;
    if (module.state() === 'failed') this.#files.failed++;
  }

  onTestRunEnd(): void {
    clearInterval(this.#timer);
  }
}

/**
 * Ends a test run with its slowest files. With `FAIL_ON_SKIP=1` it also fails the run if any test
 * was skipped: CI installs all that the tests need, so a skip there means lost coverage. Only
 * tests with the tag `optional` need a program that CI does not install.
 */
export class SummaryReporter implements Reporter {
  readonly #testMsMax: number;

  /** @param testMsMax - Longer tests are only listed: a busy machine must not fail a run. */
  constructor(testMsMax: number = Infinity) {
    this.#testMsMax = testMsMax;
  }

  onTestRunEnd(modules: readonly TestModule[]): void {
    if (modules.length > SLOWEST_FILES) printSlowest(modules);
    printLongTests(modules, this.#testMsMax);
    countPlatformSkips(modules);
    if (process.env['FAIL_ON_SKIP'] === '1') failOnSkips(modules);
  }
}

const pathOf = ({ moduleId }: TestModule): string => relative(process.cwd(), moduleId);

function printSlowest(modules: readonly TestModule[]): void {
  const files = modules.map((module) => {
    const { collectDuration, duration } = module.diagnostic();
    return { path: pathOf(module), seconds: (collectDuration + duration) / 1_000 };
  });
  console.log(`The ${SLOWEST_FILES} slowest files, imports included:`);
  for (const { path, seconds } of files.sort((a, b) => b.seconds - a.seconds).slice(0, SLOWEST_FILES)) {
    console.log(`${seconds.toFixed(1).padStart(7)} s  ${path}`);
  }
}

function printLongTests(modules: readonly TestModule[], msMax: number): void {
  const long = modules
    .flatMap((module) => [...module.children.allTests()])
    .map((test) => ({ test, ms: test.diagnostic()?.duration ?? 0 }))
    .filter(({ ms }) => ms > msMax);
  if (long.length === 0) return;
  console.log(`${long.length} test(s) took over ${msMax} ms. If one is yours, shorten it or tag it '${SLOW_TAG}':`);
  for (const { test, ms } of long.sort((a, b) => b.ms - a.ms).slice(0, SLOWEST_FILES)) {
    console.log(`${(ms / 1_000).toFixed(1).padStart(7)} s  ${pathOf(test.module)} > ${test.name}`);
  }
}

function countPlatformSkips(modules: readonly TestModule[]): void {
  for (const { name, description, skip } of PLATFORM_TAGS) {
    const { length } = skippedIn(modules).filter(({ tags }) => tags.includes(name));
    if (skip && length > 0) console.log(`${length} test(s) were skipped, because ${description}.`);
  }
}

const skippedIn = (modules: readonly TestModule[]): TestCase[] =>
  modules.flatMap((module) => [...module.children.allTests('skipped')]);

function failOnSkips(modules: readonly TestModule[]): void {
  const skipped = skippedIn(modules).filter(({ tags }) => !tags.includes('optional'));
  if (skipped.length === 0) return;
  console.error(`\nFAIL: ${skipped.length} test(s) were skipped, and FAIL_ON_SKIP is set.`);
  console.error('All tests together need Linux, root, a full git clone and .ci/install-programs.');
  for (const test of skipped) {
    const result = test.result();
    const reason = result.state === 'skipped' && result.note !== undefined ? ` (${result.note})` : '';
    console.error(`  ${pathOf(test.module)} > ${test.fullName}${reason}`);
  }
  process.exitCode = 1;
}
