import {
  isHigherBetter,
  ratioToEarlier,
  ratioToPeers,
  spreadOfMetric,
  verdictOf,
  type Results,
  type Spread,
} from '../results.ts';
import { PRODUCTS, PRODUCT_TITLES } from '../systems/system.ts';
import { pageLines, type PageLine } from './page-lines.ts';

const HEADER = ['measurement', ...PRODUCTS.map((system) => PRODUCT_TITLES[system]), 'zkl ÷ better peer', 'rounds'];

/** At most three significant digits, because runs differ by more than the fourth. */
export function formatNumber(value: number): string {
  if (value === 0) return '0';
  return value.toLocaleString('en', { minimumSignificantDigits: 2, maximumSignificantDigits: 3 });
}

/** The Markdown table of the page: medians, and the ratio with its range. */
export function pageTable(results: Results): string {
  const section = (title: string, isHigher: boolean): string[][] => {
    const lines = pageLines(results).filter(({ metric }) => isHigherBetter(metric) === isHigher);
    const heading = [`**${title}**`, '', '', '', '', ''];
    return lines.length === 0 ? [] : [heading, ...lines.map((line) => pageCells(results, line))];
  };
  return [
    HEADER,
    ['---', '---:', '---:', '---:', '---', '---:'],
    ...section('Higher is better', true),
    ...section('Lower is better', false),
  ]
    .map((cells) => `| ${cells.join(' | ')} |`)
    .join('\n');
}

function pageCells(results: Results, { row, metric, label, unit }: PageLine): string[] {
  const spreads = PRODUCTS.map((system) => spreadOfMetric(results, row, system, metric));
  return [
    `${label} (${unit})`,
    ...spreads.map((spread) => (spread ? formatNumber(spread.median) : '')),
    ...ratioCells(ratioToPeers(results, row, metric), metric),
  ];
}

/** Every metric of every row, with its range, in aligned columns. */
export function terminalTable(results: Results): string {
  const metricsByRow = new Map<string, Set<string>>();
  for (const [row, systems] of results.rounds.flatMap((round) => Object.entries(round))) {
    const names = Object.values(systems).flatMap((metrics) => Object.keys(metrics));
    metricsByRow.set(row, new Set([...(metricsByRow.get(row) ?? []), ...names]));
  }
  const lines = [...metricsByRow].flatMap(([row, metrics]) =>
    [...metrics].map((metric) => [
      `${row} ${metric}`,
      ...PRODUCTS.map((system) => spreadText(spreadOfMetric(results, row, system, metric), formatNumber)),
      ...ratioCells(ratioToPeers(results, row, metric), metric),
      ...earlierCells(results, row, metric),
    ]),
  );
  return [
    '\nMedian (min to max) of the rounds. Rates are per second, CPU times (Us) are per call, and',
    'durations without a unit in their name are in ms.\n',
    ...alignedLines(results, lines),
  ].join('\n');
}

/** The lines of the page with the earlier commit beside them, and the failures. */
export function summaryTable(results: Results): string {
  const lines = pageLines(results).map((line) => [
    ...pageCells(results, line),
    ...earlierCells(results, line.row, line.metric),
  ]);
  return ['', ...alignedLines(results, lines), ...results.failures.map((failure) => `failed: ${failure}`)].join('\n');
}

function alignedLines({ versions: { earlier } }: Results, lines: readonly string[][]): string[] {
  const header = earlier === undefined ? HEADER : [...HEADER, earlier, `zkl ÷ ${earlier}`, 'rounds'];
  const table = [header, ...lines];
  const widths = header.map((_, column) => Math.max(...table.map((cells) => cells[column]?.length ?? 0)));
  return table.map((cells) =>
    cells
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}

function earlierCells(results: Results, row: string, metric: string): string[] {
  const spread = spreadOfMetric(results, row, 'earlier', metric);
  return spread ? [formatNumber(spread.median), ...ratioCells(ratioToEarlier(results, row, metric), metric)] : [];
}

/** The ratio with its range and verdict, and its number of rounds. */
function ratioCells(ratio: Spread | undefined, metric: string): string[] {
  if (ratio === undefined) return ['', ''];
  const text = spreadText(ratio, (value) => value.toFixed(2));
  const verdict = verdictOf(ratio, metric);
  return [verdict === undefined ? text : `${text}, ${verdict}`, String(ratio.count)];
}

function spreadText(spread: Spread | undefined, format: (value: number) => string): string {
  if (spread === undefined) return '';
  return `${format(spread.median)}${spread.count > 1 ? ` (${format(spread.min)} to ${format(spread.max)})` : ''}`;
}
