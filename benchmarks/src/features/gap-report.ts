import { PLAIN } from './call-features.ts';
import type { Feature } from './feature.ts';
import type { InterfaceName } from './interfaces.ts';
import type { Cost } from './measure.ts';

export const CLOCKS = ['time', 'cpu', 'servers'] as const;
export type Clock = (typeof CLOCKS)[number];

/** The figures of one feature through one interface. */
export interface Cell {
  readonly feature: Feature;
  readonly via: InterfaceName;
  /** At the usual size. */
  readonly roundTrips: number;
  readonly usual: Cost;
  readonly large: Cost;
}

const LISTED_MAX = 15;
/** Below this, a higher cost for each unit can be noise. */
const GROWTH_MIN = 1.5;

const figure = (value: number): string => value.toFixed(value < 9.95 ? 1 : 0);

/**
 * The cost of the large input, divided by that of the plain calls that its work needs. One call
 * with many items needs one plain call, and for each item what the stream needs. So does a command.
 */
function gapOf({ feature: { shape, work }, via, large }: Cell, cells: readonly Cell[], clock: Clock): number {
  const plainCost = (through: InterfaceName, plain: readonly Feature[], counts: readonly number[]): number =>
    plain.reduce((sum, feature, at) => {
      const cost = cells.find((cell) => cell.feature === feature && cell.via === through)?.large;
      return sum + (counts[at]! * (cost?.[clock] ?? Number.NaN)) / (cost?.size ?? 1);
    }, 0);
  if (shape !== 'bulk' && via !== 'zkl') return large[clock] / (large.size * plainCost(via, PLAIN[shape], work));
  const callCost = Math.max(1, large.commands) * plainCost(via, PLAIN.serial, work[0] > 0 ? [1, 0] : [0, 1]);
  const itemsCost = shape === 'bulk' ? large.size * plainCost('stream', PLAIN.concurrent, work) : 0;
  return large[clock] / (callCost + itemsCost);
}

/** The Markdown table, the worst gaps, and what grows faster than its work. */
export function reportOf(cells: readonly Cell[], features: readonly Feature[], clock: Clock): string[] {
  const rated = cells.map((cell) => {
    const { feature, via, usual, large } = cell;
    const growth = large[clock] / large.size / (usual[clock] / usual.size);
    const kbPerUnit = (1_000 * (large.peakRssMb - usual.peakRssMb)) / (large.size - usual.size);
    const gap = gapOf(cell, cells, clock);
    const memory = kbPerUnit > 0 ? `, peak RSS ${figure(large.peakRssMb)} MB, ${figure(kbPerUnit)} kB a unit` : '';
    const figures = `gap ${figure(gap)}, ${figure(large[clock])} ms for ${large.size}, growth ${figure(growth)}`;
    const line = `- ${feature.name}, ${via}: ${figures}, ${cell.roundTrips} round trips for ${usual.size}${memory}`;
    return { ...cell, gap, growth, kbPerUnit, line };
  });
  const columns = [...new Set(cells.map(({ via }) => via))];
  const rows = features.map((feature) => [
    feature.name,
    ...columns.map((via) => {
      const cell = rated.find((each) => each.feature === feature && each.via === via);
      return cell ? `${figure(cell.gap)}/${cell.roundTrips}` : '';
    }),
  ]);
  const worst = (title: string, by: 'gap' | 'growth' | 'kbPerUnit', above: number): string[] => {
    const listed = rated.filter((cell) => cell[by] > above).sort((a, b) => b[by] - a[by]);
    return ['', title, ...listed.slice(0, LISTED_MAX).map(({ line }) => line)];
  };
  const table = [['feature', ...columns], ['---', ...columns.map(() => '---:')], ...rows];
  return [
    ...table.map((row) => `| ${row.join(' | ')} |`),
    ...worst('The worst gaps:', 'gap', 1),
    ...worst('The cost of a unit grows with the input:', 'growth', GROWTH_MIN),
    ...worst('The memory of a command grows by more than 1 kB a unit:', 'kbPerUnit', 1),
  ];
}
