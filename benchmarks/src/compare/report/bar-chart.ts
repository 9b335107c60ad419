import { spreadOfMetric, type Results, type Spread } from '../results.ts';
import { PRODUCTS, PRODUCT_TITLES, type Product } from '../systems/system.ts';
import type { PageLine } from './page-lines.ts';
import { formatNumber } from './tables.ts';

const COLORS: Readonly<Record<Product, string>> = { zkl: '#2563eb', etcd: '#d97706', zookeeper: '#6b7280' };

/** In pixels. The margins beside the bars hold the system's name and the figure. */
const [WIDTH, LEFT, RIGHT, BAR] = [640, 96, 70, 17];

/**
 * An SVG of horizontal bars: the median, with a line from min to max. Lines with the same unit
 * share a scale. Each label is above its bars, where it has the full width.
 */
export function barChart(results: Results, title: string, lines: readonly PageLine[]): string {
  const barsOf = ({ row, metric }: PageLine): [Product, Spread][] =>
    PRODUCTS.flatMap((system) => {
      const spread = spreadOfMetric(results, row, system, metric);
      return spread === undefined ? [] : [[system, spread]];
    });
  const parts: string[] = [];
  let y = 30;
  for (const line of lines) {
    const sameUnit = lines.filter(({ unit }) => unit === line.unit).flatMap(barsOf);
    const scale = (WIDTH - LEFT - RIGHT) / (Math.max(0, ...sameUnit.map(([, { max }]) => max)) || 1);
    y += 28;
    parts.push(`<text x="12" y="${y - 7}" font-size="13">${escape(`${line.label} (${line.unit})`)}</text>`);
    for (const [system, spread] of barsOf(line)) {
      parts.push(...drawBar(system, spread, y, scale));
      y += BAR;
    }
  }
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${y + 12}" viewBox="0 0 ${WIDTH} ${y + 12}" font-family="sans-serif" font-size="12">`,
    `<rect width="100%" height="100%" fill="#ffffff"/>`,
    `<text x="12" y="24" font-size="15" font-weight="bold">${escape(title)}</text>`,
    ...parts,
    '</svg>\n',
  ].join('\n');
}

function drawBar(system: Product, { min, median, max }: Spread, y: number, scale: number): string[] {
  const x = (value: number): number => Math.round(LEFT + Math.max(0, value) * scale);
  return [
    `<text x="${LEFT - 8}" y="${y + 11}" text-anchor="end">${PRODUCT_TITLES[system]}</text>`,
    `<rect x="${LEFT}" y="${y}" width="${Math.max(1, x(median) - LEFT)}" height="14" fill="${COLORS[system]}"/>`,
    `<line x1="${x(min)}" x2="${x(max)}" y1="${y + 7}" y2="${y + 7}" stroke="#111827"/>`,
    `<text x="${x(max) + 6}" y="${y + 11}">${formatNumber(median)}</text>`,
  ];
}

function escape(text: string): string {
  return text.replaceAll('&', '&amp;').replaceAll('<', '&lt;').replaceAll('>', '&gt;');
}
