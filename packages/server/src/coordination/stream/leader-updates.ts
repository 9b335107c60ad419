import type { SessionStreamDependencies } from './stream-dependencies.ts';
import type { StreamOutput } from './stream-output.ts';

type View = SessionStreamDependencies['view'];

/** Notifies a stream's client of changes of the leader, the members and the cluster UUID. */
export class LeaderUpdates {
  readonly #view: View;
  readonly #output: StreamOutput;
  /** What was last sent to the client, or is queued for the next message. */
  #sentLeaderId: number;
  #sentEpoch: number;
  #sentMembersZxid: bigint;
  #sentClusterUuid: boolean;

  /** Create it when the welcome is sent, which has the current values. */
  constructor(view: View, output: StreamOutput) {
    this.#view = view;
    this.#output = output;
    this.#sentLeaderId = view.leaderId;
    this.#sentEpoch = view.epoch;
    this.#sentMembersZxid = view.membersZxid;
    this.#sentClusterUuid = view.history().id !== undefined;
  }

  /** A new cluster gets its UUID before its first client write, so the reply must carry it. */
  beforeReplies(): void {
    if (!this.#sentClusterUuid) this.send();
  }

  /** Queues an update for the client if the leader, the members or the cluster UUID changed. */
  send(): void {
    const view = this.#view;
    const { leaderId, epoch, membersZxid } = view;
    const history = this.#sentClusterUuid ? undefined : view.history().id;
    const isSameLeader = leaderId === this.#sentLeaderId && epoch === this.#sentEpoch;
    // The client may not have fetched the list that the welcome named, and cannot once this stops.
    const hasNewMembers = membersZxid !== (view.stopping ? 0n : this.#sentMembersZxid);
    if (isSameLeader && !hasNewMembers && history === undefined) return;
    this.#sentMembersZxid = membersZxid;
    this.#sentLeaderId = leaderId;
    this.#sentEpoch = epoch;
    this.#sentClusterUuid ||= history !== undefined;
    const members = [...view.members];
    this.#output.leader({ leaderId, epoch, membersZxid, members, ...(history && { history }) }, hasNewMembers);
  }
}
