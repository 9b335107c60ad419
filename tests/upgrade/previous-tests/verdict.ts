/** Compares the results of the previous release's tests with the list of intended changes. */

/** A test of the previous release that fails on purpose. */
export interface IntendedChange {
  readonly file: string;
  /** Its full name, as in `suite > test`. Empty for an error of the file itself. */
  readonly test: string;
  readonly reason: string;
}

/** The result of a test, or an error of a suite or a file. */
export interface Outcome extends Omit<IntendedChange, 'reason'> {
  readonly state: 'passed' | 'failed' | 'skipped' | 'pending';
}

/**
 * Returns a line for each failure that is not listed, and for each entry that does not fail.
 *
 * @param files - All files that a run without filters would have.
 */
export function findProblems(
  outcomes: readonly Outcome[],
  changes: readonly IntendedChange[],
  files: readonly string[],
): string[] {
  const namesIn = (state: Outcome['state']): string[] => outcomes.filter((one) => one.state === state).map(nameOf);
  const [failed, skipped] = [namesIn('failed'), namesIn('skipped')];
  if (skipped.length === outcomes.length) return ['No test ran. Check the filters and the tiers.'];

  const listed = changes.map(nameOf);
  const isFilteredOut = (file: string): boolean => files.includes(file) && !outcomes.some((one) => one.file === file);
  const obsolete = changes
    .filter(({ file }) => !isFilteredOut(file))
    .map(nameOf)
    .filter((name) => !failed.includes(name) && !skipped.includes(name));
  return [
    ...failed.filter((name) => !listed.includes(name)).map((name) => `Fails, and is not listed: ${name}`),
    ...namesIn('pending').map((name) => `Did not finish: ${name}`),
    ...obsolete.map((name) => `Is listed, and does not fail: ${name}`),
  ];
}

function nameOf({ file, test }: Outcome | IntendedChange): string {
  return test === '' ? file : `${file} > ${test}`;
}
