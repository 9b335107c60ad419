import type { FrontEndStats } from '@zkl/zookeeper';
import type { Registry } from '@prometheus-io/client';
import { addLabelledMetric, addMetric } from './add-metric.ts';

const FIGURES = [
  ['connections', 'connections', 'Open connections of ZooKeeper clients.'],
  ['watches', 'watches', 'Watches of ZooKeeper clients on this server.'],
  ['refusedConnects', 'connects_refused_total', 'Connect requests of ZooKeeper clients that got no session.'],
  ['oversizedResponses', 'oversized_responses_total', "Responses above 1 MiB, which ZooKeeper's Java client rejects."],
] as const;

/** Registers the metrics of a server with `zookeeper.enabled`. */
export function addZooKeeperMetrics(registry: Registry, stats: () => FrontEndStats | undefined): void {
  addLabelledMetric(
    registry,
    'zkl_zookeeper_requests_total',
    'Requests of ZooKeeper clients, by operation. All `zkl_zookeeper_` metrics need `zookeeper.enabled`.',
    ['operation'],
    () => [
      [{ operation: 'ping' }, 0],
      ...[...(stats()?.requests ?? [])].map(([operation, count]) => [{ operation }, count] as const),
    ],
  );
  for (const [field, name, help] of FIGURES)
    addMetric(registry, `zkl_zookeeper_${name}`, help, () => stats()?.[field] ?? 0);
}
