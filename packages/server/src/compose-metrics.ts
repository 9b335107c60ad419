import type { NodeStatus } from '@zkl/consensus';
import type { Replica } from './compose-replica.js';
import type { Coordination } from './coordination/coordination.js';
import type { ServerOptions } from './options/resolve-options.js';
import type { Admission } from './coordination/request/admission.js';
import type { ServerDependencies } from './server-dependencies.js';
import type { ServerEvents } from './server-events.js';
import type { ServerStatus } from './api/services/cluster-service.js';
import { isTroubled } from './replica/digests/digest-checker.js';
import { VERSION } from './base/version.js';
import { roomOf } from './metrics/disk-metrics.js';
import type { Measures } from './metrics/measures.js';
import { ServerMetrics, type MetricsSource } from './metrics/metrics.js';

interface MeasuredParts {
  readonly replica: Replica;
  readonly admission: Admission;
  readonly status: () => ServerStatus;
  readonly events: ServerEvents;
  readonly coordination: Coordination;
  readonly dependencies: ServerDependencies;
}

/** Connects the metrics with the parts of a server. */
export function composeMetrics(options: ServerOptions, measures: Measures, parts: MeasuredParts): ServerMetrics {
  const { node, state, backups } = parts.replica;
  const source: MetricsSource = {
    serverId: options.serverId,
    clusterId: options.clusterId,
    version: VERSION,
    requestsInFlight: () => parts.admission.requests,
    requestBytesInFlight: () => parts.admission.bytes,
    connections: parts.events.connections,
    reloads: parts.events.reloads,
    tls: parts.events.tls,
    backupSentAtMs: () => backups.sentAtMs,
    auth: parts.events.accessControl(),
    coordination: () => parts.coordination.counts,
    membersCounting: () => membersCounting(node.status),
    level: () => state.rules.level,
    disk: () => roomOf(options.dataFolder),
    status: () => {
      const status = parts.status();
      const stateDiverged = isTroubled({ verdict: status.stateVerdict });
      return { ...status, writesRefused: status.writesRefused !== undefined, stateDiverged };
    },
  };
  return new ServerMetrics(source, measures, parts.dependencies.telemetry?.meter);
}

function membersCounting({ role, serving, peers }: NodeStatus): number {
  return role === 'leading' && serving ? 1 + peers.filter(({ counts }) => counts).length : 0;
}
