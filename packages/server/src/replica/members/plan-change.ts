import {
  MEMBERS_MAX,
  nextVoters,
  SERVER_ID_MAX,
  type Member,
  type MemberChange,
  type MemberList,
  type ServerId,
} from '@zkl/consensus';
import type { ErrorCode } from '@zkl/wire';
import { isWildcard } from '../../options/member-options.ts';
import { isLoopback, parseAddress } from '../../options/parse-member-addresses.ts';
import { describeFormerOwner } from '../../peer/reassigned-id.ts';
import type { LeaderReply } from '../../peer/messages/member-request.ts';

/** What a leader does with a request: it replies at once, or replies `id` after a change. */
export type Plan = LeaderReply | ({ readonly kind: 'change'; readonly id: ServerId } & Omit<MemberChange, 'basedOn'>);

/** A server that asks to be a member. */
export interface Applicant {
  /** 0 if the server has no id yet. */
  readonly id: ServerId;
  readonly address: string;
  readonly wantsVote: boolean;
  /** The absent observers that are removed if it joins as a new member. */
  readonly superseded: readonly ServerId[];
  /** Whether its data directory has data of this cluster. */
  readonly hasData: boolean;
  /** Whether its id went to the address `listed` without its knowledge. */
  readonly isFormerOwner: (listed: string) => boolean;
  /** Which process is connected to the leader as server `id`: the applicant, or another one. */
  readonly connectedAs: (id: ServerId) => 'applicant' | 'other' | 'none';
}

export const retry = (message: string): LeaderReply => ({ kind: 'retry', message });

export function refused(message: string, code: ErrorCode = 'BAD_ARGUMENTS'): LeaderReply {
  return { kind: 'refused', code, message };
}

/**
 * Decides which id an applicant has, and how the member list changes for it. Two processes must
 * never share an id, because each could give its vote to a different leader.
 *
 * @param isLogged - Whether `list` is in the log. A server that joins has no configured list, so it
 *   needs a logged one even if that changes nothing.
 */
export function planAnnouncement(list: MemberList, isLogged: boolean, applicant: Applicant): Plan {
  const { address, wantsVote } = applicant;
  const owners = list.members.filter((member) => member.address.toLowerCase() === address.toLowerCase());
  if (applicant.id === 0 && owners.length > 1)
    return retry(
      `Servers ${owners.map(({ id }) => id).join(' and ')} are both listed at ${address}. Start or remove the one that has left it.`,
    );
  const owner = owners.find((member) => member.id === applicant.id) ?? owners[0];
  const id = applicant.id || (owner?.id ?? list.highestId + 1);
  const listed = list.members.find((member) => member.id === id);
  const isUnchanged = isLogged && listed !== undefined && listed === owner && listed.wantsVote === wantsVote;
  const connected = applicant.connectedAs(id);
  if (connected === 'other' && !(isUnchanged && applicant.id !== 0))
    return retry(`Another process is connected as server ${id}. Stop it, or start this server without an id.`);
  if (isUnchanged) return { kind: 'done', id };
  // Members can swap addresses, so one may take the address of another that is not connected. That
  // one keeps its entry until it announces itself: with any other, it would be a former owner.
  const mayTakeOver =
    listed !== undefined && applicant.hasData && owners.every((one) => applicant.connectedAs(one.id) === 'none');
  if (owner !== undefined && owner.id !== id && !mayTakeOver)
    return refused(`Server ${owner.id} has the address ${address}. Remove that member, or use another address.`);
  if (listed !== undefined && owner === undefined && connected === 'none' && !applicant.hasData)
    return refused(
      `Server ${id} has the address ${listed.address}, and a server without its data cannot move it. Start this server without an id: it then joins as a new member. Or remove member ${id} first.`,
    );
  if (listed !== undefined && applicant.hasData && applicant.isFormerOwner(listed.address))
    return refused(`The id is in use: ${describeFormerOwner(id, listed.address, address)}.`);
  const members = [...list.members.filter((member) => member !== listed), { id, address, wantsVote }];
  const removed = listed === undefined ? applicant.superseded : [];
  const staying = members.filter((member) => !removed.includes(member.id));
  const problem = listed === undefined ? problemOfJoin(staying, id) : problemOfMove(list, listed, address);
  return problem === undefined ? { kind: 'change', id, voters: list.voters[0]!, members, removed } : refused(problem);
}

function problemOfJoin(members: readonly Member[], newId: ServerId): string | undefined {
  if (members.length > MEMBERS_MAX) return `A cluster has at most ${MEMBERS_MAX} members. Remove one first.`;
  if (newId > SERVER_ID_MAX) return 'All server ids have been assigned. Set serverId to the id of a removed server.';
  const where = (is: (host: string) => boolean): Member | undefined =>
    members.find(({ address }) => is(parseAddress(address).host));
  const unreachable = where(isWildcard) ?? (where((host) => !isLoopback(host)) && where(isLoopback));
  if (unreachable === undefined) return undefined;
  const server = unreachable.id === newId ? 'the new server' : `server ${unreachable.id}`;
  return `Other machines cannot connect to ${unreachable.address}. Set advertise on ${server}, and restart it.`;
}

/** Members can leave loopback one at a time, but none may move there away from the others. */
function problemOfMove({ members }: MemberList, moving: Member, to: string): string | undefined {
  const isLocal = (address: string): boolean => isLoopback(parseAddress(address).host);
  if (!isLocal(to) || isLocal(moving.address)) return undefined;
  if (members.every((member) => member === moving || isLocal(member.address))) return undefined;
  return `Other machines cannot connect to ${to}. Set advertise on server ${moving.id}, and restart it.`;
}

/**
 * Plans the removal of `ids`. Ready observers take over the votes in the same change, so all voters
 * can be removed at once.
 */
export function planRemoval(list: MemberList, ids: readonly ServerId[], ready: readonly ServerId[]): Plan {
  const stays = (id: ServerId): boolean => !ids.includes(id);
  const removed = list.members.map(({ id }) => id).filter((id) => !stays(id));
  if (removed.length === 0) return { kind: 'done', id: 0 };
  const voters = nextVoters({ voters: list.voters[0]!.filter(stays), silent: [], ready: ready.filter(stays) });
  if (voters.length > 0) return { kind: 'change', id: 0, voters, members: list.members, removed };
  return list.members.some(({ id, wantsVote }) => stays(id) && wantsVote)
    ? retry('No voter would be left, because no remaining observer has caught up yet. Nothing was removed.')
    : refused('No voter would be left, so nothing was removed. Let another server join first.');
}
