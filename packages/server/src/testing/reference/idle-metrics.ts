import { NO_JOBS } from '../../metrics/count-jobs.ts';
import type { MetricsSource } from '../../metrics/metrics.ts';

const zxid = { epoch: 1, counter: 7 };

/**
 * Fixed metric values of an idle leader with one follower, for rendering the metrics without a
 * running server.
 */
export const idleMetrics: MetricsSource = {
  serverId: 1,
  clusterId: 'zkl',
  version: '0',
  requestsInFlight: () => 0,
  requestBytesInFlight: () => 0,
  connections: () => 0,
  watchLagMs: () => 0,
  coordination: () => ({
    sessions: 0,
    attached: 0,
    streams: 0,
    watches: 0,
    watchesBehind: 0,
    historyChanges: 0,
    watchSnapshotBytes: 0,
    sessionsExpired: 0,
    dataBytes: 0,
    dataBytesMax: 0,
    streamOperations: 0,
    watchEvents: 0,
    watchResets: 0,
    watchesFellBehind: 0,
  }),
  owners: () => [
    {
      ...{ caller: 'app', address: '', connections: 0, sessions: 0, attachedSessions: 0, watches: 0, memoryBytes: 0 },
      ...{ requestsPerSecond: 0, failuresPerSecond: 0, requests: 0, failures: 0, refusals: 0 },
    },
  ],
  members: () => ({ voters: 2, votersCounting: 2, observers: 0, observersCounting: 0 }),
  level: () => 1,
  disk: async () => ({ freeBytes: 1, sizeBytes: 2, freeInodes: 1, inodes: 1 }),
  directoryFault: async () => '',
  tls: () => ({
    mode: 'required',
    expiresAtMs: 0,
    authorityExpiresAtMs: 0,
    clearText: { clients: 0, from: [], total: 0 },
  }),
  reloads: () => [{ what: 'policy', failed: false }],
  jobs: { leadingEpoch: () => 1, count: async () => NO_JOBS },
  auth: { status: { digest: '', enforced: false, openToEverybody: false }, refusals: { counts: [] } },
  zookeeper: () => undefined,
  status: () => ({
    role: 'leading',
    serving: true,
    epoch: 1,
    committed: zxid,
    applied: zxid,
    znodes: 1,
    logBytes: 0,
    writesRefused: false,
    stateDiverged: false,
    peers: [{ id: 2, connected: true, lagBytes: 0 }],
  }),
};
