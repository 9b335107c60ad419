/** Prints the results of a run. */
import type { Mutant } from './mutants.js';
import type { Verdict } from './trial.js';

export interface Result extends Verdict {
  readonly id: number;
  readonly mutant: Mutant;
  /** How many tests reach the mutant, and how many of those did not fit into the budget. */
  readonly reaching: number;
  readonly untried: number;
}

function statusOf({ killedBy, reaching, untried }: Result): string {
  if (killedBy !== undefined) return `${killedBy.isTimeout ? 'hangs' : 'fails'} ${killedBy.file}`;
  return reaching === 0 ? 'NOT REACHED' : `SURVIVED ${reaching - untried} of ${reaching} tests`;
}

export function printResult(result: Result): void {
  const { path, line, change } = result.mutant;
  console.log(`${result.id} ${path}:${line}  ${change}  (${statusOf(result)})`);
}

export function printSummary(paths: readonly string[], results: readonly Result[]): void {
  const row = (path: string): Record<string, number> => {
    const own = results.filter(({ mutant }) => mutant.path.startsWith(path));
    const left = own.filter(({ killedBy }) => killedBy === undefined);
    return {
      mutants: own.length,
      killed: own.length - left.length,
      'by timeout': own.filter(({ killedBy }) => killedBy?.isTimeout).length,
      survived: left.filter(({ reaching, untried }) => reaching > 0 && untried === 0).length,
      'over budget': left.filter(({ untried }) => untried > 0).length,
      'not reached': left.filter(({ reaching }) => reaching === 0).length,
    };
  };
  console.table({ ...Object.fromEntries(paths.map((path) => [path, row(path)])), all: row('') });
}
