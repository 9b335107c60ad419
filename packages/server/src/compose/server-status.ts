import { whyNotReady } from '../api/admin/readiness.ts';
import type { ServerStatus } from '../api/services/cluster-service.ts';
import { VERSION } from '../base/version.ts';
import type { Coordination } from '../coordination/coordination.ts';
import type { Replica } from '../replica/replica.ts';
import { AclExposure } from '../security/auth/acl-exposure.ts';
import type { ServerContext } from './server-context.ts';

/** Returns a function that collects the server's current status from all layers. */
export function statusReader(context: ServerContext, replica: Replica, coordination: Coordination): () => ServerStatus {
  const { membership, node, view, transport, state, digested } = replica;
  const startedMs = performance.now();
  const acls = new AclExposure(context, state);
  return () => {
    const { status } = node;
    const { sessions, attached, watches } = coordination.counts;
    const notReady = whyNotReady(replica);
    return {
      ...status,
      serving: view.ready,
      ready: notReady === undefined,
      notReady: notReady ?? '',
      // Only a leader knows its peers' replication progress.
      peers: membership.peers.map((id) => ({
        id,
        connected: transport.isConnected(id),
        ...(status.peers.find((peer) => peer.id === id) ?? { synced: false, durable: undefined, lagBytes: 0 }),
      })),
      serverId: context.options.serverId,
      clusterId: context.options.clusterId,
      version: VERSION,
      uptimeMs: performance.now() - startedMs,
      writeTimeMinMs: state.writeTimeMinMs,
      znodes: state.znodeCount,
      sessions,
      sessionsAttached: attached,
      watches,
      digest: state.digest,
      digests: digested.ring.points,
      stateVerdict: context.stateMemory.verdict,
      policy: context.accessControl.status,
      aclsUnprotected: view.ready && acls.check(),
      tls: context.tls(),
      reloadsFailed: context.reloads().flatMap(({ what, failed }) => (failed ? [what] : [])),
      history: view.history(),
      notServing: view.obstacle ?? '',
    };
  };
}
