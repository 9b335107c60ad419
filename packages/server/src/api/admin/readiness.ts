import type { NodeStatus } from '@zkl/consensus';
import type { ClusterView } from '../../replica/cluster-view.js';
import type { Replica } from '../../replica/replica.js';

/**
 * Returns why the server is not ready, or undefined if it is. This is the one definition behind
 * `/readyz`, `status().ready` and `server.ready`. A rolling restart stops the next server as soon
 * as this one is ready, so serving clients is not enough: this server must also count towards a
 * quorum, or be able to take over a vote.
 */
export function whyNotReady({ view, node, awaitsFirstLevel, members }: Replica): string | undefined {
  return whyNotCounting(view, node.status.standing) ?? awaitsFirstLevel() ?? members.vote.whyNotReady();
}

/** The part of the definition that does not depend on the other members. */
export function whyNotCounting(view: ClusterView, standing: NodeStatus['standing']): string | undefined {
  if (view.ending) return 'This server is stopping.';
  if (view.empty !== undefined) return view.empty.message ?? 'This server is starting.';
  if (view.stopping) return 'The data on this server differs from that of the majority of the cluster.';
  if (!view.serving) return view.obstacle ?? 'This server is not part of a quorum.';
  if (!view.ready) return 'This server is catching up with the leader.';
  return standing === 'voter' ? undefined : 'This server serves clients, but does not count towards a quorum yet.';
}
