/** Reads the JSON report of a Stryker run. */
import { existsSync, readFileSync } from 'node:fs';

/** Lines and columns count from 1. */
interface Position {
  readonly line: number;
  readonly column: number;
}

interface Mutant {
  readonly status: string;
  readonly replacement: string;
  readonly location: { readonly start: Position; readonly end: Position };
}

interface Report {
  readonly files: Readonly<Record<string, { readonly source: string; readonly mutants: readonly Mutant[] }>>;
}

const isSurvivor = ({ status }: Mutant): boolean => status === 'Survived' || status === 'NoCoverage';

export function readReport(path: string): Report {
  if (!existsSync(path)) throw new Error(`${path} does not exist: run the group without --survivors first.`);
  return JSON.parse(readFileSync(path, 'utf8')) as Report;
}

/** The survivors' positions for Stryker's `mutate` option. A changed file is mutated as a whole. */
export function survivorRanges(report: Report): string[] {
  const format = ({ line, column }: Position): string => `${line}:${column - 1}`;
  return Object.entries(report.files).flatMap(([path, { source, mutants }]) => {
    if (readFileSync(path, 'utf8') !== source) return [path];
    return mutants
      .filter(isSurvivor)
      .map(({ location }) => `${path}:${format(location.start)}-${format(location.end)}`);
  });
}

/** Prints the counts of each file, and one line for each survivor. */
export function printSummary(report: Report): void {
  for (const [path, { source, mutants }] of Object.entries(report.files)) {
    const count = mutants.filter(({ status }) => status !== 'Ignored').length;
    const timeouts = mutants.filter(({ status }) => status === 'Timeout').length;
    const survivors = mutants.filter(isSurvivor).sort((a, b) => a.location.start.line - b.location.start.line);
    console.log(`${path}: ${count} mutants, ${count - survivors.length} killed (${timeouts} by timeout)`);
    const lines = source.split('\n');
    for (const { location, replacement, status } of survivors) {
      const { start, end } = location;
      const original = lines[start.line - 1]!.slice(
        start.column - 1,
        end.line === start.line ? end.column - 1 : undefined,
      );
      const note = status === 'NoCoverage' ? ' (not reached)' : '';
      console.log(`  ${start.line}: ${original}  ->  ${replacement.replace(/\s+/g, ' ')}${note}`);
    }
  }
}
