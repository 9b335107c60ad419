import { median } from '../latencies.ts';
import { LOCK_LOADS, type LockFigures, type LockLoad } from './lock-load.ts';

/** The figures of one load in each round, by the contestant's name. */
export type Column = ReadonlyMap<string, readonly LockFigures[]>;

const whole = (value: number): string => Math.round(value).toLocaleString('en');
const line = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;

/**
 * The lines of the Markdown table in docs/benchmarks.md: the medians of the rounds, and a row of
 * paired ratios for each of `pairs` whose contestants were both measured.
 */
export function lockTable(
  columns: ReadonlyMap<LockLoad, Column>,
  pairs: readonly (readonly [string, string])[],
): string[] {
  const measured = [...columns.values()];
  const names = new Set(measured.flatMap((column) => [...column.keys()]));
  const titles = [...[...columns.keys()].map(({ title }) => title), 'longest wait for the one lock, ms'];
  const lines = [line(['system', ...titles]), line(['---', ...titles.map(() => '---:')])];
  for (const name of names) {
    const rates = measured.map((column) => medianCell(column.get(name), 'perSecond'));
    lines.push(line([name, ...rates, medianCell(columns.get(LOCK_LOADS.contended)?.get(name), 'longestWaitMs')]));
  }
  for (const [name, reference] of pairs) {
    if (!names.has(name) || !names.has(reference)) continue;
    const ratios = measured.map((column) => ratioCell(column.get(name)!, column.get(reference)!));
    lines.push(line([`${name} ÷ ${reference}`, ...ratios, '']));
  }
  return lines;
}

function medianCell(rounds: readonly LockFigures[] | undefined, figure: keyof LockFigures): string {
  return rounds === undefined ? '' : whole(median(rounds.map((round) => round[figure])));
}

function ratioCell(rounds: readonly LockFigures[], reference: readonly LockFigures[]): string {
  const ratios = rounds.map(({ perSecond }, round) => perSecond / reference[round]!.perSecond);
  return `${median(ratios).toFixed(2)} (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`;
}
