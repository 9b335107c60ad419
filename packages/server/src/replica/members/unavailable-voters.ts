/**
 * Refuses requests that depend on a lost voter. Retrying them would only use up the caller's
 * deadline, and an attempt that the deadline cuts off has an unknown outcome.
 */

import type { ServerId } from '@zkl/consensus';
import type { LeaderReply } from '../../peer/messages/member-request.ts';
import type { ReplicaCore } from '../replica-core.ts';
import { refused } from './plan-change.ts';

/** Refuses a leadership transfer to a server that is not a member, or is silent. */
export function refusalOfSuccessor(core: ReplicaCore, id: ServerId | undefined): LeaderReply | undefined {
  if (id === undefined) return undefined;
  if (!core.membership.members.has(id)) return refused(`Server ${id} is not a member, so nothing was changed.`);
  if (!isSilent(core, id)) return undefined;
  return refused(`Server ${id} does not respond to the leader, so nothing was changed. Choose another voter.`);
}

/** Refuses a removal that would leave `voters` without a majority that responds. */
export function refusalOfVoters(core: ReplicaCore, voters: readonly ServerId[]): LeaderReply | undefined {
  const silent = voters.filter((id) => isSilent(core, id));
  if (2 * silent.length < voters.length) return undefined;
  return refused(
    `Nothing was removed, because that needs a majority of the remaining voters. The leader has no response from server ${silent.join(', ')}: start or remove such servers first.`,
  );
}

/** A shorter silence is normal after an election or a reconnection, so the request is retried. */
function isSilent({ membership, node, options }: ReplicaCore, id: ServerId): boolean {
  return id !== membership.selfId && (node.silentMs(id) ?? 0) >= options.timing.electionTimeoutMs;
}
