import {
  compareZxid,
  Quorums,
  type LoggedMemberList,
  type Member,
  type MemberList,
  type ServerId,
  type Zxid,
} from '@zkl/consensus';
import { formatAddress, idsOf, parseAddress, type Members } from '../options/parse-member-addresses.ts';

/** The latest member list in a log, which is in effect even before it is committed. */
type LatestList = LoggedMemberList & { readonly isCommitted: boolean };

/**
 * The servers of the cluster: those of the latest member list in the log or, until the log has one,
 * the configured ones. A running server reads its members and tests for a quorum here, at each use,
 * and keeps no copy without `onChange`.
 */
export class Membership {
  readonly selfId: ServerId;
  /** The option `members`. */
  readonly configured: Members;
  /** The members before the first logged list. A server that joins has none. */
  readonly #initial: Members;
  #latest: LatestList | undefined;
  #committed: LoggedMemberList | undefined;
  #members: Members;
  #quorums: Quorums;
  readonly #listeners: (() => void)[] = [];

  constructor(selfId: ServerId, configured: Members) {
    this.selfId = selfId;
    this.configured = configured;
    this.#members = this.#initial = configured.has(selfId) ? configured : new Map();
    this.#quorums = Quorums.ofVoters(this.initialIds);
  }

  /** The configured ids in ascending order, or none if this server is not among them. */
  get initialIds(): readonly ServerId[] {
    return idsOf(this.#initial);
  }

  /** The zxid of the latest logged list, committed or not. */
  get zxid(): Zxid | undefined {
    return this.#latest?.zxid;
  }

  /** The latest logged list, committed or not. Without one, the initial members as a list. */
  get currentList(): MemberList {
    return this.#latest?.list ?? initialListOf(this.#initial);
  }

  /** The latest list that is known to be committed. */
  get committed(): LoggedMemberList | undefined {
    return this.#committed;
  }

  /** The address of each member, observers included. This server may be missing. */
  get members(): Members {
    return this.#members;
  }

  get committedList(): MemberList {
    return this.#committed?.list ?? initialListOf(this.#initial);
  }

  /** The ids of all members, in ascending order. */
  get ids(): readonly ServerId[] {
    return this.#quorums.ids;
  }

  /** The ids of all members but this server, in ascending order. */
  get peers(): readonly ServerId[] {
    return this.ids.filter((id) => id !== this.selfId);
  }

  /** The ids of the voters, in ascending order. During a change, those of both sets. */
  get voters(): readonly ServerId[] {
    return this.ids.filter((id) => this.#quorums.isVoter(id));
  }

  /** Whether no membership change is in progress. */
  get isSettled(): boolean {
    return this.#latest === undefined || (this.#latest.isCommitted && !this.#quorums.isJoint);
  }

  /** Whether the latest list is that of a restore, in which only the restored server votes. */
  get isRestoring(): boolean {
    return this.#latest?.zxid.counter === 0;
  }

  /** A server's entry in the latest list. */
  entryOf(id: ServerId): Member | undefined {
    return this.currentList.members.find((member) => member.id === id);
  }

  /** Whether the voters for which `has` is true form a quorum. Never true without a member list. */
  isQuorum(has: (id: ServerId) => boolean): boolean {
    return this.#quorums.isQuorum(has);
  }

  /** How many of the voters for which `has` is true can fail before the rest are no quorum. */
  failuresTolerated(has: (id: ServerId) => boolean): number {
    return this.#quorums.failuresTolerated(has);
  }

  /** Adopts the latest and the applied list of the log, and notifies the listeners of a change. */
  update(latest: LatestList | undefined, applied?: LoggedMemberList): void {
    const known = latest?.isCommitted === true ? latest : applied;
    const isNewer = known !== undefined && (!this.#committed || compareZxid(known.zxid, this.#committed.zxid) > 0);
    if (!isNewer && latest?.list === this.#latest?.list && latest?.isCommitted === this.#latest?.isCommitted) return;
    if (isNewer) this.#committed = known;
    this.#latest = latest;
    this.#members =
      latest === undefined
        ? this.#initial
        : new Map(latest.list.members.map(({ id, address }) => [id, parseAddress(address)]));
    this.#quorums = latest === undefined ? Quorums.ofVoters(this.initialIds) : Quorums.of(latest.list);
    for (const listener of this.#listeners) listener();
  }

  /** Calls `listener` whenever a list is appended, truncated or committed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }
}

/** The member list in which all of the configured servers are voters. */
export function initialListOf(configured: Members): MemberList {
  const ids = idsOf(configured);
  const members = ids.map((id) => ({ id, address: formatAddress(configured.get(id)!), wantsVote: true }));
  return { voters: [ids], members, removed: [], highestId: Math.max(0, ...ids) };
}

/** Whether `has` is true for more than half of `ids`. */
export function hasMajority(ids: readonly ServerId[], has: (id: ServerId) => boolean): boolean {
  return 2 * ids.filter((id) => has(id)).length > ids.length;
}
