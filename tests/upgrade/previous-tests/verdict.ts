/** Compares the results of the previous release's samples with the intended breaks. */
import type { IntendedBreak } from './intended-breaks.ts';

/** The result of a test, or an error of a suite or a file. */
export interface Outcome {
  readonly file: string;
  /** As in `file > suite > test`. */
  readonly test: string;
  readonly state: 'passed' | 'failed' | 'skipped' | 'pending';
  readonly failures: readonly string[];
}

interface TestError {
  readonly message: string;
  readonly actual?: unknown;
  readonly expected?: unknown;
}

/**
 * Returns the text of each failure. One test compiles all samples and expects an empty list of
 * problems. Each item of such a list is a failure, so that an intended one hides no other.
 */
export function failuresOf(errors: readonly TestError[]): string[] {
  return errors.flatMap(({ message, actual, expected }) => {
    if (typeof actual !== 'string') return message;
    const items = /^(?:Array )?\[\]$/.test(String(expected)) ? actual.split(/^ {2}(?=")/m).slice(1) : [];
    return items.length > 0 ? items.map((item) => item.replace(/,\n\]?$/, '')) : `${message}\n${actual}`;
  });
}

/**
 * Returns a line for each failure that is not intended, and for each break that does not fail.
 *
 * @param files - All files that a run without filters would have.
 */
export function findProblems(
  outcomes: readonly Outcome[],
  breaks: readonly IntendedBreak[],
  files: readonly string[],
): string[] {
  if (outcomes.every(({ state }) => state === 'skipped')) return ['No test ran. Check the filters.'];

  const failures = outcomes.flatMap(({ test, failures: texts }) => texts.map((text) => ({ test, text })));
  const explains = ({ test, error }: IntendedBreak, failure: (typeof failures)[number]): boolean =>
    test === failure.test && failure.text.includes(error);
  const wasLeftOut = ({ test }: IntendedBreak): boolean => {
    const file = test.split(' > ')[0]!;
    const isFilteredOut = files.includes(file) && !outcomes.some((one) => one.file === file);
    return isFilteredOut || outcomes.some((one) => one.test === test && one.state === 'skipped');
  };
  return [
    ...failures
      .filter((failure) => !breaks.some((one) => explains(one, failure)))
      .map(({ test, text }) => `Fails, and is not listed: ${test} | ${text.split('\n')[0]}`),
    ...outcomes.filter(({ state }) => state === 'pending').map(({ test }) => `Did not finish: ${test}`),
    ...breaks
      .filter((one) => one.mayPass !== true && !wasLeftOut(one) && !failures.some((failure) => explains(one, failure)))
      .map(({ test, error }) => `Is listed, and does not fail: ${test} | ${error}`),
  ];
}
