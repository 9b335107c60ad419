import type { PeerProgress } from '../core/learner-progress.ts';
import type { Role, Withdrawal } from '../core/core-io.ts';
import type { LoggedMemberList } from '../core/member-list.ts';
import type { Standing } from '../core/messages.ts';
import type { ServerId } from '../core/server-id.ts';
import { compareZxid, sameZxid, type Zxid } from '../core/zxid.ts';

/** The member list in effect on a server, which is the latest one in its log. */
export interface MembersStatus extends LoggedMemberList {
  /**
   * False while the list may still be truncated. After a restart, a committed list may be reported
   * as uncommitted until the server has found a leader.
   */
  readonly isCommitted: boolean;
}

/** The status of a consensus node at one moment. */
export interface NodeStatus {
  readonly role: Role;
  /**
   * True for a leader with a synchronized quorum, and for a follower that is up to date with such a
   * leader.
   */
  readonly serving: boolean;
  /**
   * True once the node is serving and has applied everything that was committed when it started
   * serving, so that requests do not wait for a replay of the log.
   */
  readonly caughtUp: boolean;
  readonly epoch: number;
  readonly leader: ServerId | undefined;
  /**
   * The last zxid in the log. The next three fields are the last zxid that is on disk, that is
   * known to be committed, and that the state machine has applied.
   */
  readonly lastLogged: Zxid;
  readonly durable: Zxid;
  readonly committed: Zxid;
  readonly applied: Zxid;
  readonly standing: Standing;
  /** Why part of the log is unreadable. Set until a leader has repaired it. */
  readonly damage: string | undefined;
  /** Undefined until the log has a member list. The configured voters apply until then. */
  readonly members?: MembersStatus | undefined;
  /** The member list at the last applied zxid. It is committed, so it is never reverted. */
  readonly appliedMembers?: LoggedMemberList | undefined;
  /**
   * The progress of each server that follows this one, whether or not it is a member. Empty unless
   * this node is the leader.
   */
  readonly peers: readonly PeerProgress[];
  readonly snapshotZxid: Zxid | undefined;
  /** The total size of the log and the snapshots on disk, in bytes. */
  readonly logBytes: number;
  /** Set while writes are rejected because the disk is full. */
  readonly writesRefused: string | undefined;
  /**
   * Set while the disk has no space for a snapshot. The log cannot be purged then, and keeps
   * growing.
   */
  readonly snapshotsRefused: string | undefined;
  /** Set while this server must not keep clients, even if it is `serving` as a follower. */
  readonly withdrawn?: Withdrawal | undefined;
  /** True while this server cannot join a quorum before an overdue disk write has finished. */
  readonly waitsForDisk?: boolean | undefined;
  /** Whether this leader stays despite its failed disk, because an election would take too long. */
  readonly leadsWithoutDisk?: boolean | undefined;
  /** Why this server last gave up its role or started an election again. */
  readonly lookingBecause: string;
}

/** The status fields whose changes are reported to `onStatus` listeners. */
export type Announcement = Pick<
  NodeStatus,
  | 'role'
  | 'serving'
  | 'caughtUp'
  | 'epoch'
  | 'leader'
  | 'standing'
  | 'writesRefused'
  | 'snapshotsRefused'
  | 'withdrawn'
  | 'waitsForDisk'
  | 'leadsWithoutDisk'
  | 'members'
  | 'appliedMembers'
>;

/**
 * Whether the fields reported to status listeners are unchanged. Called after each batch of inputs.
 */
export function isSameAnnouncement(one: Announcement, other: Announcement): boolean {
  return (
    one.role === other.role &&
    one.serving === other.serving &&
    one.caughtUp === other.caughtUp &&
    one.epoch === other.epoch &&
    one.leader === other.leader &&
    one.standing === other.standing &&
    one.writesRefused === other.writesRefused &&
    one.snapshotsRefused === other.snapshotsRefused &&
    one.withdrawn === other.withdrawn &&
    one.waitsForDisk === other.waitsForDisk &&
    one.leadsWithoutDisk === other.leadsWithoutDisk &&
    isSameList(one.members, other.members) &&
    one.members?.isCommitted === other.members?.isCommitted &&
    isSameList(one.appliedMembers, other.appliedMembers)
  );
}

export function membersStatusOf(latest: LoggedMemberList | undefined, committed: Zxid): MembersStatus | undefined {
  return latest && { zxid: latest.zxid, list: latest.list, isCommitted: compareZxid(latest.zxid, committed) <= 0 };
}

/** Compares member lists by zxid, because a zxid identifies a block and so the list in it. */
export function isSameList(one: LoggedMemberList | undefined, other: LoggedMemberList | undefined): boolean {
  return one === undefined || other === undefined ? one === other : sameZxid(one.zxid, other.zxid);
}
