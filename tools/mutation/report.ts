/** Prints the results of a run. */
import type { Mutant } from './mutants.ts';
import { isBelow } from './select-lines.ts';

export interface Result {
  isKilled: boolean;
  /** The number of tests that reach the mutant. */
  reaching: number;
  /** How many of those ran with it. The others did not fit the budget. */
  tried: number;
}

/** Lists the survivors by file, and then counts the mutants of each path. */
export function formatReport(results: ReadonlyMap<Mutant, Result>, paths: readonly string[]): string {
  const survivors = [...results].filter(([, { isKilled }]) => !isKilled).sort(([a], [b]) => a.line - b.line);
  const lines = [...new Set(survivors.map(([{ path }]) => path))].sort().flatMap((file) => [
    file,
    ...survivors
      .filter(([{ path }]) => path === file)
      .map(([{ line, change }, { reaching, tried }]) => {
        const tests = reaching === 0 ? 'not reached' : `passes ${tried} of ${reaching} tests`;
        return `${String(line).padStart(6)}  ${change}  (${tests})`;
      }),
    '',
  ]);
  for (const path of paths) {
    const count = (entries: Iterable<[Mutant, Result]>): number =>
      [...entries].filter(([mutant]) => isBelow(mutant.path, path)).length;
    lines.push(`${path}: ${count(survivors)} of ${count(results)} mutants survived.`);
  }
  return lines.join('\n');
}
