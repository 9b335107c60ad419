import { create } from '@bufbuild/protobuf';
import type { Member, NodeStatus, ServerId, Status } from '@zkl/consensus';
import { MemberEndpointSchema, type MemberEndpoint } from '@zkl/protocol';
import { rejected, type Failure } from '../base/errors/request-failure.ts';
import { uuidMismatchFailure, NO_CLUSTER_UUID, type ClusterUuids } from './cluster-uuid.ts';
import { diskFailureOf, type DiskStatus } from './disk-failure.ts';

/** The part of the consensus node's status that the view keeps. */
type ViewStatus = Status & DiskStatus & Partial<Pick<NodeStatus, 'caughtUp'>>;

/** Facts that the view reads on demand. */
export interface ClusterViewSources {
  /** The cluster UUID in the applied state. Default: none is known. */
  readonly clusterUuids?: () => ClusterUuids;
  /** Why this server has not served yet, if the reason is known. */
  readonly obstacle?: () => string | undefined;
  /** How long the server may be without a leader before it is `stale`. Default: for ever. */
  readonly leaderGraceMs?: number;
}

/**
 * Why a running server rejects all clients. With `foreign` and `unprotected` it also hides its
 * cluster UUID and its members: see `ClusterView.barred`.
 */
type WithholdCause = 'conflict' | 'disk' | 'membership' | 'mismatch' | 'foreign' | 'unprotected';

const STARTING = 'This server is starting and still loading its data. Retry in a moment, or try another server.';
const STOPPING = rejected('SHUTTING_DOWN');

/**
 * This server's current role and leader, and whether it may serve clients. Every request reads
 * these, so they are cached here instead of being computed by the consensus node. Requests that
 * find no leader wait here for the next change.
 */
export class ClusterView {
  #status: ViewStatus = { role: 'looking', serving: false, caughtUp: false, epoch: 0, leader: undefined };
  #recovering = true;
  #stopping = false;
  #divergedIn: number | undefined;
  readonly #withheldFor = new Map<WithholdCause, string>();
  #withheld: Failure | undefined;
  #membersZxid = 0n;
  #members: readonly MemberEndpoint[] = [];
  /** When this server lost its quorum. Undefined while it has one. */
  #noQuorumSinceMs: number | undefined = performance.now();
  readonly #waiters = new Set<() => void>();
  readonly #sources: ClusterViewSources;
  #hasServed = false;
  #hasReplayed = false;
  #isStale = false;
  #staleTimer: NodeJS.Timeout | undefined;

  constructor(sources: ClusterViewSources = {}) {
    this.#sources = sources;
  }

  get role(): Status['role'] {
    return this.#status.role;
  }

  get serving(): boolean {
    return this.#status.serving && !this.stopping;
  }

  /**
   * Whether requests can be answered now: this server is in a quorum, and has applied everything
   * that was committed when it joined.
   */
  get ready(): boolean {
    return this.serving && this.#status.caughtUp === true;
  }

  /** The error for reads while this server has no usable data, or undefined if it has. */
  get empty(): Failure | undefined {
    if (!this.#recovering) return this.#stopping ? this.barred : this.#withheld;
    return this.#stopping ? STOPPING : rejected('NOT_SYNCED', { message: this.obstacle ?? STARTING });
  }

  /**
   * The error for calls that need no data, such as those about the members. A client must not learn
   * its cluster UUID from another cluster's data, nor manage the cluster past its access control.
   */
  get barred(): Failure | undefined {
    const reason = this.#withheldFor.get('foreign') ?? this.#withheldFor.get('unprotected');
    return reason === undefined ? undefined : rejected('NOT_SYNCED', { message: `${reason}.` });
  }

  /** Whether this server has caught up with a leader at any time in this run. */
  get hasServed(): boolean {
    return this.#hasServed;
  }

  /**
   * Whether this server may serve local reads. Until it has replayed its own data or caught up with
   * a leader, its tree is empty or partial, and it would report existing znodes as missing.
   */
  get hasData(): boolean {
    return this.#hasServed || this.#hasReplayed;
  }

  /**
   * Whether this server has lost its leader, and has not caught up with one for `leaderGraceMs`.
   * The others may be committing writes, so its open watches would be wrong without any sign.
   */
  get stale(): boolean {
    return this.#isStale;
  }

  /** Whether a watch on this server receives every committed change, at worst after an election. */
  get isCurrent(): boolean {
    return this.#hasServed && !this.#isStale && !this.stopping;
  }

  /**
   * A sentence on why this server is not serving. Undefined if it is serving, if the reason is
   * unknown, or if it has served before and is only in an ordinary election.
   */
  get obstacle(): string | undefined {
    if (this.ready) return undefined;
    // The source relies on the peers' handshakes, which are outdated once the cluster has served.
    const atStart = this.#hasServed ? undefined : this.#sources.obstacle?.();
    const known = diskFailureOf(this.#status) ?? atStart;
    const reason = known === undefined ? this.#withheld?.message : `${known}.`;
    return reason && `${reason.charAt(0).toUpperCase()}${reason.slice(1)}`;
  }

  /** The error that new clients get, if they are rejected. */
  get closed(): Failure | undefined {
    return this.#stopping || this.#isDiverged ? STOPPING : this.empty;
  }

  get epoch(): number {
    return this.#status.epoch;
  }

  /** The zxid of the committed member list, or 0 if the members have never changed. */
  get membersZxid(): bigint {
    return this.#membersZxid;
  }

  /** The members of that list. Empty if the members have never changed. */
  get members(): readonly MemberEndpoint[] {
    return this.#members;
  }

  setMembers(zxid: bigint, members: readonly Member[]): void {
    if (zxid === this.#membersZxid) return;
    this.#members = members.map(({ id, address }) => create(MemberEndpointSchema, { serverId: id, address }));
    this.#membersZxid = zxid;
    this.#wake();
  }

  /** The leader's server id, or 0 if no leader is known. */
  get leaderId(): ServerId {
    return this.#status.leader ?? 0;
  }

  /**
   * Whether clients must move to another server, because this one is stopping, has diverged, is
   * misconfigured, is not a member or cannot write its log.
   */
  get stopping(): boolean {
    return this.#stopping || this.#isDiverged || this.#withheld !== undefined;
  }

  /** Whether the server itself is shutting down. */
  get ending(): boolean {
    return this.#stopping;
  }

  /** The committed cluster UUID of this server's data. */
  history(): ClusterUuids {
    return this.#sources.clusterUuids?.() ?? NO_CLUSTER_UUID;
  }

  /**
   * The error for a client that expects another cluster UUID. Undefined if `named` matches or is
   * empty.
   */
  otherThan(named: Uint8Array | undefined): Failure | undefined {
    return uuidMismatchFailure(named, this.history(), this.#withoutQuorum);
  }

  /** A server learns the UUID from a leader, so a missing quorum is the cause to report. */
  readonly #withoutQuorum = (): Failure | undefined => {
    if (this.#status.serving) return undefined;
    const why = this.obstacle ?? 'Try another server, and check that a majority of the servers is running.';
    const message = `This server is not part of a quorum, and does not know the cluster UUID that the client expects. ${why}`;
    return rejected('NOT_SYNCED', { message });
  };

  /**
   * How much of `graceMs` a request may still wait for a leader. The time counts from when the
   * quorum was lost, so during a long outage requests fail at once.
   */
  graceLeftMs(graceMs: number): number {
    const noQuorumSinceMs = this.#noQuorumSinceMs;
    return noQuorumSinceMs === undefined ? graceMs : Math.max(0, noQuorumSinceMs + graceMs - performance.now());
  }

  /**
   * Stores the node's new status, and wakes waiting requests if the role, leader, epoch or
   * readiness changed.
   */
  update(status: ViewStatus): void {
    const before = this.#status;
    this.#status = status;
    this.#hasServed ||= status.caughtUp === true;
    if (status.serving) this.#noQuorumSinceMs = undefined;
    else this.#noQuorumSinceMs ??= performance.now();
    this.#updateStaleTimer(status.serving && status.caughtUp === true);
    this.withhold('disk', status.withdrawn && diskFailureOf(status));
    const same =
      before.role === status.role &&
      before.serving === status.serving &&
      before.caughtUp === status.caughtUp &&
      before.leader === status.leader &&
      before.epoch === status.epoch;
    if (!same) this.#wake();
  }

  #updateStaleTimer(isCaughtUp: boolean): void {
    const { leaderGraceMs } = this.#sources;
    if (isCaughtUp) {
      clearTimeout(this.#staleTimer);
      this.#staleTimer = undefined;
      this.#isStale = false;
    } else if (this.#hasServed && !this.#stopping && leaderGraceMs !== undefined) {
      this.#staleTimer ??= setTimeout(() => {
        this.#isStale = true;
        this.#wake();
      }, leaderGraceMs);
    }
  }

  /** Marks log recovery as finished, so that requests may be served from the state. */
  open(): void {
    this.#recovering = false;
    // The election starts only now, so start the grace period for waiting requests again.
    if (this.#noQuorumSinceMs !== undefined) this.#noQuorumSinceMs = performance.now();
    this.#wake();
  }

  /** Records that the data which this server had before its start have been applied again. */
  onReplayed(): void {
    this.#hasReplayed = true;
    this.#wake();
  }

  /**
   * Records that the leader of `epoch` found this server's state to differ from the majority's, or
   * clears that with undefined. The finding lapses with the epoch, since the next leader compares
   * the states again.
   */
  diverge(epoch: number | undefined): void {
    const before = this.#isDiverged;
    this.#divergedIn = epoch;
    if (this.#isDiverged !== before) this.#wake();
  }

  /** Rejects all clients with `reason`, or drops the reason of that `cause` if it is undefined. */
  withhold(cause: WithholdCause, reason: string | undefined): void {
    if (reason === this.#withheldFor.get(cause)) return;
    if (reason === undefined) this.#withheldFor.delete(cause);
    else this.#withheldFor.set(cause, reason);
    const [first] = this.#withheldFor.values();
    this.#withheld = first === undefined ? undefined : rejected('NOT_SYNCED', { message: `${first}.` });
    this.#wake();
  }

  get #isDiverged(): boolean {
    const { role, epoch } = this.#status;
    return this.#divergedIn !== undefined && this.#divergedIn === epoch && role === 'following';
  }

  /**
   * Marks the server as shutting down, and wakes the requests that wait for a leader so that they
   * fail.
   */
  stop(): void {
    this.#stopping = true;
    clearTimeout(this.#staleTimer);
    this.#wake();
  }

  /**
   * Calls back once, at the next change of the view. The returned function cancels the callback.
   */
  onChange(callback: () => void): () => void {
    this.#waiters.add(callback);
    return () => this.#waiters.delete(callback);
  }

  #wake(): void {
    const woken = [...this.#waiters];
    this.#waiters.clear();
    for (const callback of woken) callback();
  }
}
