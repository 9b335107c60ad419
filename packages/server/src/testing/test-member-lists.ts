import type { MemberList, ServerId } from '@zkl/consensus';
import type { Membership } from '../replica/membership.ts';

/** A member list in which server N is at `localhost:700N`. `sets` are one or two voter sets. */
export function memberListOf(sets: ServerId[][], observers: ServerId[] = []): MemberList {
  const ids = [...new Set([...sets.flat(), ...observers])].sort((a, b) => a - b);
  const members = ids.map((id) => ({ id, address: `localhost:${7_000 + id}`, wantsVote: true }));
  return { voters: sets, members, removed: [], highestId: Math.max(...ids) };
}

/** Makes `list` the latest list of `membership`, one zxid after the previous one. */
export function logList(membership: Membership, list: MemberList, isCommitted = true): void {
  membership.update({ zxid: { epoch: 1, counter: (membership.zxid?.counter ?? 0) + 1 }, list, isCommitted });
}
