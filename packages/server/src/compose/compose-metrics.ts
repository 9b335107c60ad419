import { VERSION } from '../base/version.ts';
import { countJobs } from '../metrics/count-jobs.ts';
import { diskSpaceOf } from '../metrics/disk-metrics.ts';
import { ServerMetrics, type MetricsSource } from '../metrics/metrics.ts';
import { mayHaveDiverged } from '../replica/digests/digest-checker.ts';
import { directoryFaultOf } from '../replica/missing-data-files.ts';
import type { Replica } from '../replica/replica.ts';
import type { RunContext } from './server-context.ts';
import type { DataLayers } from './server-layers.ts';

/** Connects the metrics to the layers that they report on. Undefined when metrics are off. */
export function composeMetrics(
  context: RunContext,
  layers: DataLayers,
  zookeeper: MetricsSource['zookeeper'],
): ServerMetrics | undefined {
  const { options, measures } = context;
  if (measures === undefined) return undefined;
  const { replica, backups, coordination } = layers;
  const source: MetricsSource = {
    serverId: options.serverId,
    clusterId: options.clusterId,
    version: VERSION,
    requestsInFlight: () => coordination.admission.requests,
    requestBytesInFlight: () => coordination.admission.bytes,
    connections: context.connections,
    reloads: context.reloads,
    tls: context.tls,
    backupSentAtMs: () => backups.sentAtMs,
    zookeeper,
    auth: context.accessControl,
    coordination: () => coordination.counts,
    watchLagMs: () => layers.watchLag.ageMs,
    owners: () => coordination.inspection.usage(),
    members: () => countMembers(replica),
    level: () => replica.state.rules.level,
    disk: () => diskSpaceOf(options.dataFolder),
    directoryFault: () => directoryFaultOf(context.logStore),
    jobs: {
      leadingEpoch: () => {
        const { role, serving, epoch } = layers.status();
        return role === 'leading' && serving ? epoch : undefined;
      },
      count: (isWanted) =>
        countJobs(replica.state, isWanted).catch((error: unknown) => {
          context.logger.error(
            { event: 'defect', error },
            'the scheduled jobs could not be counted; this is a bug in zkl',
          );
          return undefined;
        }),
    },
    status: () => {
      const status = layers.status();
      const stateDiverged = mayHaveDiverged({ verdict: status.stateVerdict });
      return { ...status, writesRefused: status.writesRefused !== undefined, stateDiverged };
    },
  };
  return new ServerMetrics(source, measures, context.dependencies.telemetry?.meter);
}

function countMembers({ membership: { ids, voters }, members }: Replica): ReturnType<MetricsSource['members']> {
  const counting = members.reports.healthyIds.filter((id) => ids.includes(id));
  const votersCounting = counting.filter((id) => voters.includes(id)).length;
  const observersCounting = counting.length - votersCounting;
  return { voters: voters.length, votersCounting, observers: ids.length - voters.length, observersCounting };
}
