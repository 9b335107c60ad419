/** Decides when an open stream should move to the leader. */

import type { Origin } from '../../shared/pipeline-operation.ts';
import type { StreamConnectionDependencies } from './pipeline-dependencies.ts';

/** Whether the client prefers the leader, and the leader is another server that it can use now. */
export function shouldMoveToLeader({ router, clusterUuids }: StreamConnectionDependencies, origin: Origin): boolean {
  const { leaderId, preference } = router;
  if (!preference.prefersLeader || leaderId === 0 || leaderId === origin.serverId) return false;
  const leader = router.byServerId(leaderId);
  // Stay until the leader's address is verified: a different cluster might respond there.
  return leader?.healthyAt(performance.now()) === true && clusterUuids.vouchesFor(leader);
}

/**
 * Makes the client use the leader from now on. If it has not so far, it may not have verified the
 * leader's address, and a stream that only watches gets no further reply to trigger its move.
 *
 * @param onVerified - Called when such a stream can move.
 */
export function preferLeaderForWatch(
  { router, clusterUuids }: StreamConnectionDependencies,
  onVerified: () => void,
): void {
  const leader = router.preference.prefersLeader ? undefined : router.byServerId(router.leaderId);
  router.preference.preferAlways();
  if (leader?.isProven === false) void clusterUuids.prove(leader).then(onVerified);
}
