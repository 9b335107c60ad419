import type { Overview } from '@zkl/client-sdk/inspect';
import { count, epochClass, plural } from '../format.ts';
import { gridValues } from './chart-scale.ts';

const SECONDS = 60;

/** The writes of each second of the last minute, in the color of their epoch. */
export function WriteChart({ seconds }: Pick<Overview, 'seconds'>) {
  const peak = Math.max(0, ...seconds.map(({ writes }) => writes));
  const total = seconds.reduce((sum, { writes }) => sum + writes, 0);
  const grid = gridValues(peak);
  const label = `${plural(total, 'write')} in the last minute, at most ${count(peak)} per second`;
  return (
    <div class="chart" role="img" aria-label={label}>
      <div class="chart-values">
        {grid.map((value) => (
          <span key={value}>{count(value)}</span>
        ))}
      </div>
      <svg viewBox={`0 0 ${SECONDS} ${grid[0]}`} preserveAspectRatio="none">
        {grid.map((value) => (
          <line key={value} x1={0} x2={SECONDS} y1={value} y2={value} />
        ))}
        {seconds.map(({ secondsAgo, writes, epoch }) => (
          <rect
            class={epochClass(epoch)}
            x={SECONDS - secondsAgo + 0.14}
            width={0.72}
            y={grid[0]! - writes}
            height={writes}
          />
        ))}
      </svg>
      <div class="chart-times">
        <span>60 s ago</span>
        <span>40 s ago</span>
        <span>20 s ago</span>
        <span>now</span>
      </div>
    </div>
  );
}
