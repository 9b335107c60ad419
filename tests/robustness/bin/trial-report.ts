import type { HistoryReport } from '@zkl/simulator/history';
import type { InjectedFault, Tally } from './tally.ts';
import { distributionOf } from './statistics.ts';

const ms = (value: number): string => `${value.toFixed(0)} ms`;

/** Formats the injected faults by kind and name, for the report. */
export function describeFaults(injectedFaults: readonly InjectedFault[]): string[] {
  const lines = [`faults injected      ${injectedFaults.length}`];
  const names = [...new Set(injectedFaults.map(({ kind, name }) => `${kind} ${name}`))].sort();
  for (const name of names) {
    const own = injectedFaults.filter((fault) => `${fault.kind} ${fault.name}` === name);
    const times = own.flatMap(({ nextMs }) => nextMs ?? []);
    const next =
      times.length === 0
        ? ''
        : `, next acknowledged write: median ${ms(distributionOf(times).median)}, max ${ms(distributionOf(times).max)}`;
    lines.push(`  ${name.padEnd(28)} ${String(own.length).padStart(4)}${next}`);
  }
  return lines;
}

/** Formats the clients' calls by kind and outcome, for the report. */
export function describeCalls(tally: Tally): string[] {
  const lines = [
    `operations           ${tally.operations}`,
    `  ${''.padEnd(28)} ${['ok', 'refused', 'failed', 'unknown'].map((name) => name.padStart(9)).join('')}`,
  ];
  for (const [kind, { ok, refused, failed, unknown }] of [...tally.calls].sort(([a], [b]) => (a < b ? -1 : 1))) {
    lines.push(
      `  ${kind.padEnd(28)} ${[ok, refused, failed, unknown].map((count) => String(count).padStart(9)).join('')}`,
    );
  }
  for (const [kind, count] of tally.records)
    lines.push(`  records of kind ${kind.padEnd(12)} ${String(count).padStart(9)}`);
  lines.push(`longest write gap    ${ms(tally.longestGapMs())}`);
  return lines;
}

/** Formats the counters of a checked history as one line. */
export function describeReport(report: HistoryReport): string {
  return Object.entries(report)
    .filter(([, value]) => typeof value === 'number')
    .map(([name, value]) => `${name} ${String(value)}`)
    .join(', ');
}
