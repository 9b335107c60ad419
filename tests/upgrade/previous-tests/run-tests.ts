import { relative, resolve } from 'node:path';
import { parseCLI, startVitest, type TestModule } from 'vitest/node';
import { failuresOf, type Outcome } from './verdict.ts';

/**
 * Runs `vitest run` with these arguments in a checkout, and changes this process's directory,
 * arguments and environment to do so. It uses Vitest's API, because the JSON report omits unhandled
 * errors, and the exit code cannot tell them from intended failures.
 */
export async function runTests(directory: string, args: readonly string[]): Promise<Outcome[]> {
  // The checkout's vitest.config.ts reads all three.
  process.chdir(directory);
  process.argv.splice(2, Infinity, 'run', ...args);
  process.env['CI'] = 'true';

  const { filter, options } = parseCLI(['vitest', 'run', ...args]);
  const vitest = await startVitest('test', filter, options);
  await vitest.close();
  const outcomes = vitest.state.getTestModules().flatMap(outcomesOf);
  // A failed test leaves its promises pending, so their rejections are no further failure.
  const failedFiles = outcomes.filter(({ state }) => state === 'failed').map(({ file }) => resolve(file));
  const errors = vitest.state.getUnhandledErrors() as {
    readonly message: string;
    readonly VITEST_TEST_PATH?: string;
  }[];
  const failures = failuresOf(errors.filter(({ VITEST_TEST_PATH: path = '' }) => !failedFiles.includes(path)));
  if (failures.length > 0) outcomes.push({ file: '', test: 'unhandled errors', state: 'failed', failures });
  return outcomes;
}

function outcomesOf(module: TestModule): Outcome[] {
  const file = relative(process.cwd(), module.moduleId);
  const broken = [module, ...module.children.allSuites()].filter((suite) => suite.errors().length > 0);
  return [
    ...broken.map((suite): Outcome => {
      const test = suite.type === 'suite' ? `${file} > ${suite.fullName}` : file;
      return { file, test, state: 'failed', failures: failuresOf(suite.errors()) };
    }),
    ...[...module.children.allTests()].map((test): Outcome => {
      const { state, errors = [] } = test.result();
      return { file, test: `${file} > ${test.fullName}`, state, failures: failuresOf(errors) };
    }),
  ];
}
