/**
 * The files in this directory wire a server together, and hold no rules of their own. Each layer is
 * built from the layers before it: `composeServer` lists them from the bottom up.
 */
import { serverSpans } from '../api/tracing/server-spans.ts';
import { backupPages } from '../backup/backup-pages.ts';
import { BackupSender } from '../backup/backup-sender.ts';
import { createAssert } from '../base/assert.ts';
import { composeApi, type Api } from './compose-api.ts';
import { composeMetrics } from './compose-metrics.ts';
import { composeReplica } from './compose-replica.ts';
import { Coordination } from '../coordination/coordination.ts';
import { LoopStalls } from '../metrics/loop-stalls.ts';
import { EventMetrics } from '../metrics/counters-and-histograms.ts';
import { logSlowWrites } from '../metrics/log-slow-writes.ts';
import { WatchLag } from '../metrics/watch-lag.ts';
import { directoryFaultOf } from '../replica/missing-data-files.ts';
import type { RunContext, ServerContext } from './server-context.ts';
import { clockOf, openStoreOf } from './server-dependencies.ts';
import type { DataLayers } from './server-layers.ts';
import { statusReader } from './server-status.ts';

/** All layers of a server, connected but not started. */
export interface ServerParts extends DataLayers, Pick<RunContext, 'logStore' | 'measures'> {
  readonly api: Api;
  /** Stops the timers of all layers, and closes the data directory if the node has not done so. */
  readonly close: () => Promise<void>;
}

/** Opens the data directory and builds the layers. Rejects if the directory cannot be opened. */
export async function composeServer(server: ServerContext): Promise<ServerParts> {
  const { options, logger, dependencies, owners } = server;
  const spans = dependencies.telemetry && (await serverSpans(options, dependencies.telemetry));
  const measures = options.metrics || dependencies.telemetry?.meter !== undefined ? new EventMetrics() : undefined;
  const zookeeper = options.zookeeper.enabled
    ? (dependencies.zookeeper ?? (await import('@zkl/zookeeper')))
    : undefined;
  const logStore = await openStoreOf(dependencies, options, logger, (ms) => measures?.syncs.observe(ms));
  try {
    const context: RunContext = { ...server, logStore, measures, loopStalls: new LoopStalls(clockOf(dependencies)) };
    const replica = composeReplica(context);
    replica.node.onStatus(({ caughtUp }) => void (caughtUp && context.loopStalls.onServing()));
    const isDirectoryLost = async (): Promise<boolean> => Boolean(await directoryFaultOf(logStore));
    const backups = new BackupSender(
      (isFresh) => backupPages({ ...replica, options, isDirectoryLost }, isFresh),
      logger,
    );
    const [assert, { bounds }] = [createAssert(server.onFatal), dependencies];
    const coordination = new Coordination(replica, { options, logger, assert, owners, measures, bounds });
    coordination.inspection.activity.awakeMs = () => context.loopStalls.awakeMs;
    const { delivery, hub } = coordination.streams;
    const zookeeperAgeMs = (): number => api.zookeeper.oldestEventAgeMs;
    const watchLag = new WatchLag({ delivery, hub, history: replica.history, owners, zookeeperAgeMs });
    replica.digested.observe(watchLag);
    delivery.onTurn = () => watchLag.onApplied();
    const status = statusReader(context, replica, coordination);
    const layers: DataLayers = { replica, backups, coordination, watchLag, status };
    const metrics = composeMetrics(context, layers, zookeeper && (() => api.zookeeper.stats));
    const api: Api = composeApi(context, layers, { metrics, spans, zookeeper });
    dependencies.onAdmin?.(api.admin);
    dependencies.onDeadlines?.((session) => coordination.expiresInMs(session));
    const hasRealDisk = dependencies.openStore === undefined;
    const stopLogging = hasRealDisk ? logSlowWrites(logStore, logger, options.dataFolder) : undefined;
    const close = async (): Promise<void> => {
      coordination.stop();
      backups.giveUp('the server is stopping');
      metrics?.stop();
      await logStore.close().finally(stopLogging);
    };
    return { ...layers, api, logStore, measures, close };
  } catch (error) {
    await logStore.close();
    throw error;
  }
}
