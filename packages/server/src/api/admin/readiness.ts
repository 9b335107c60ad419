import type { NodeStatus } from '@zkl/consensus';
import type { ClusterView } from '../../replica/cluster-view.ts';
import type { Replica } from '../../replica/replica.ts';

export const STOPPING = 'This server is stopping.';

/**
 * Returns why the server is not ready, or undefined if it is, for `/readyz` and `status().ready`. A
 * rolling restart stops the next server as soon as this one is ready, so serving clients is not
 * enough: this server must also count towards a quorum, or be able to take over a vote.
 */
export function whyNotReady(replica: Replica): string | undefined {
  return whyNotStarted(replica) ?? replica.members.vote.whyNotReady();
}

/**
 * The part that `server.ready` waits for, which is all of it for a voter. A new member also needs
 * the other voters to be up, but programs await its `ready` before they remove a lost one.
 */
export function whyNotStarted({ view, node, awaitsFirstLevel }: Replica): string | undefined {
  return whyNotCounting(view, node.status.standing) ?? awaitsFirstLevel();
}

/** The part of the definition that does not depend on the other members. */
export function whyNotCounting(view: ClusterView, standing: NodeStatus['standing']): string | undefined {
  if (view.ending) return STOPPING;
  if (view.empty !== undefined) return view.empty.message ?? 'This server is starting.';
  if (view.stopping) return 'The data on this server differs from that of the majority of the cluster.';
  if (!view.serving) return view.obstacle ?? 'This server is not part of a quorum.';
  if (!view.ready) return 'This server is catching up with the leader.';
  return standing === 'voter' ? undefined : 'This server serves clients, but does not count towards a quorum yet.';
}
