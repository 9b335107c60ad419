import { Counter, Gauge, type Registry } from '@prometheus-io/client';
import type { OwnerUsage } from '../coordination/inspect/owner-usage.ts';

/** Clients choose their addresses, so the number of labels must not depend on them. */
const OWNERS_MAX = 10;

const FIGURES = [
  ['connections', 'connections', 'Open connections'],
  ['sessions', 'sessions', 'Sessions opened since the start, and still open,'],
  ['watches', 'watches', 'Watches and lock waiters'],
  ['memoryBytes', 'memory_bytes', 'Estimated memory of the streams, watches and buffers'],
  ['requests', 'requests_total', 'Completed requests'],
  ['failures', 'failures_total', 'Requests with any error'],
  ['refusals', 'refusals_total', 'Refusals by a shared limit'],
] as const;

/** Registers the metrics of the owners that `usage` returns first. */
export function addClientMetrics(registry: Registry, usage: () => readonly OwnerUsage[]): void {
  // The metrics of one scrape are collected together, and must show the same owners.
  let busiest: readonly OwnerUsage[] | undefined;
  for (const [field, name, what] of FIGURES) {
    const collect = (): void => {
      if (busiest === undefined) queueMicrotask(() => (busiest = undefined));
      busiest ??= usage().slice(0, OWNERS_MAX);
      metric.reset();
      for (const one of busiest) metric.inc({ owner: one.caller || one.address || '(embedded)' }, one[field]);
    };
    const help = `${what} of this server's ${OWNERS_MAX} busiest owners: callers, or addresses for \`anyone\`.`;
    const settings = { name: `zkl_owner_${name}`, help, labelNames: ['owner'], registers: [registry], collect };
    const metric: Counter<string> | Gauge<string> = name.endsWith('_total')
      ? new Counter(settings)
      : new Gauge(settings);
  }
}
