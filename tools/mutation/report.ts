/** Prints the results of a run. */
import type { Mutant } from './mutants.js';
import { isWithin } from './scope.js';
import type { Candidate, Verdict } from './trial.js';

const STATUSES = ['killed', 'SURVIVED', 'OVER BUDGET', 'NOT REACHED', 'not tried'] as const;
export type Status = (typeof STATUSES)[number];

/** Prints one line with tabs between its fields, and returns the status in it. */
export function printResult(mutant: Mutant, { killedBy, tried }: Verdict, tests: readonly Candidate[]): Status {
  const print = (status: Status, detail = ''): Status => {
    console.log([status, mutant.id, `${mutant.path}:${mutant.line}`, mutant.change, detail].join('\t'));
    return status;
  };
  if (killedBy) return print('killed', `${killedBy.file} > ${killedBy.test}${killedBy.isTimeout ? '\thangs' : ''}`);
  if (tests.length === 0) return print('NOT REACHED');
  const ran = tests.filter(({ key }) => tried.includes(key)).length;
  if (ran === tests.length) return print('SURVIVED', `${ran} tests`);
  return print(ran === 0 ? 'not tried' : 'OVER BUDGET', `${ran} of ${tests.length} tests`);
}

export function printSummary(paths: readonly string[], results: ReadonlyMap<Mutant, Status>): void {
  const row = (path: string): Record<string, number> => {
    const own = [...results].filter(([mutant]) => isWithin(mutant, path));
    const counts = STATUSES.map(
      (name) => [name.toLowerCase(), own.filter(([, status]) => status === name).length] as const,
    );
    return { mutants: own.length, ...Object.fromEntries(counts) };
  };
  console.table({ ...Object.fromEntries(paths.map((path) => [path, row(path)])), all: row('packages') });
}
