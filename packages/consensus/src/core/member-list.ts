import { SERVER_ID_MAX, type ServerId } from './server-id.ts';
import type { Zxid } from './zxid.ts';

/** A server that belongs to the cluster. A member that is in no voter set is an observer. */
export interface Member {
  readonly id: ServerId;
  /** Where peers connect to this member. Opaque to consensus. */
  readonly address: string;
  /** False for a member that must never be promoted to a voter. Opaque to consensus. */
  readonly wantsVote: boolean;
  /**
   * Identifies the data directory that holds this id, in 16 hex digits. Opaque to consensus, and
   * absent until it has been recorded.
   */
  readonly incarnation?: string | undefined;
}

/**
 * The cluster's members, as stored in a members block. A list takes effect as soon as it is
 * appended to a log.
 */
export interface MemberList {
  /** One voter set or, during joint consensus, the old set followed by the new set. */
  readonly voters: readonly (readonly ServerId[])[];
  /** The voters of all sets and the observers, ordered by id. */
  readonly members: readonly Member[];
  /**
   * The voters of the old set that leave the cluster when joint consensus ends, instead of becoming
   * observers. Empty in a list with one voter set.
   */
  readonly removed: readonly ServerId[];
  /** The highest id that any member has ever had, so that an id is never assigned twice. */
  readonly highestId: ServerId;
}

/** A member list and the zxid of its block. */
export interface LoggedMemberList {
  readonly zxid: Zxid;
  readonly list: MemberList;
}

/** The maximum number of members, including observers. Every member connects to all others. */
export const MEMBERS_MAX = 31;

/** Returns why `list` is malformed, or undefined if it is well-formed. */
export function memberListFault({ voters, members, removed, highestId }: MemberList): string | undefined {
  const ids = members.map(({ id }) => id);
  if (ids.length > MEMBERS_MAX) return `a cluster has at most ${MEMBERS_MAX} members`;
  if (![...ids, highestId].every(isServerId)) return `a server id is not in 1 .. ${SERVER_ID_MAX}`;
  if (ids.some((id, index) => index > 0 && id <= ids[index - 1]!)) return 'member ids must be unique and in order';
  if (ids.some((id) => id > highestId)) return 'a member id is greater than the highest id';
  if (members.some(({ incarnation }) => incarnation !== undefined && !/^[0-9a-f]{16}$/.test(incarnation)))
    return 'an incarnation must have 16 hex digits';
  if (voters.length < 1 || voters.length > 2) return 'there must be one or two voter sets';
  for (const set of voters) {
    if (set.length === 0) return 'a cluster must have at least one voter';
    if (new Set(set).size !== set.length) return 'voter ids must be unique';
    if (!set.every((id) => ids.includes(id))) return 'a voter is not a member';
  }
  const isOutgoing = (id: ServerId): boolean => voters[0]!.includes(id) && !voters.at(-1)!.includes(id);
  return removed.every(isOutgoing) ? undefined : 'a removed member must be in the old voter set only';
}

/** Returns the list that ends the joint consensus of `joint`. */
export function finalListOf(joint: MemberList): MemberList {
  return {
    voters: joint.voters.slice(-1),
    members: joint.members.filter(({ id }) => !joint.removed.includes(id)),
    removed: [],
    highestId: joint.highestId,
  };
}

function isServerId(id: number): boolean {
  return Number.isInteger(id) && id >= 1 && id <= SERVER_ID_MAX;
}
