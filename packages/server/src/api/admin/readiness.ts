import type { NodeStatus } from '@zkl/consensus';
import type { ClusterView } from '../../replica/cluster-view.js';

/**
 * Why a server is not ready; undefined when it is. A rolling restart takes the next server down
 * once this one is ready, so serving is not enough: it must count towards a quorum.
 */
export function whyNotReady(view: ClusterView, standing: NodeStatus['standing']): string | undefined {
  if (view.ending) return 'This server is stopping.';
  if (view.empty !== undefined) return view.empty.message ?? 'This server is starting.';
  if (view.stopping) return 'This server has other data than most servers.';
  if (!view.serving) return view.obstacle ?? 'This server is not part of a quorum.';
  if (!view.ready) return 'This server is catching up with the leader.';
  return standing === 'voter' ? undefined : 'This server serves, but does not count towards a quorum yet.';
}
