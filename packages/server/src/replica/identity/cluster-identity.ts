import { compareZxid, maxZxid, ZXID_ZERO, type NodeStatus, type RecoveredLog, type ServerId } from '@zkl/consensus';
import { encodeCommand } from '@zkl/wire';
import { ServerError } from '../../base/server-error.js';
import { formatAddress } from '../../options/members.js';
import type { HandshakeHooks } from '../../peer/handshake.js';
import { PeerError } from '../../peer/peer-error.js';
import { valueBytesPossible } from '../../options/message-sizes.js';
import { VERSION } from '../../base/version.js';
import { MemberListConflict } from './member-list-conflict.js';
import { MismatchTracker } from './mismatch-tracker.js';
import { describeEmptyDirectories } from './empty-directories.js';
import { checkMembers, hasData, hasLogged, isFresh, uuidInLog, uuidInSnapshot } from './recovered-log.js';
import { BootstrapGuard } from './bootstrap-guard.js';
import { hexOf, newClusterUuid, newDataIncarnation } from './ids.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import { StartupCheck } from './startup-check.js';
import { findMismatch, describeUuid, sharesState, type Mismatch, type ServerInfo } from './find-mismatch.js';
import type { ClusterIdentityOptions } from './identity-options.js';

/** How often to check whether another cluster still lists this server as a member. */
const CHECK_AGAIN_MS = 1_000;

/**
 * Keeps servers with unrelated data from forming one cluster. Consensus assumes that all logs share
 * one origin, but an operator can start a server with another cluster's data directory, an outdated
 * copy, or a wrong member list. Each cluster's data therefore has a random UUID, which peers
 * compare in the handshake along with their member lists and epochs.
 *
 * The UUID is the first write in the log. It is also stored in the directory's metadata (under the
 * key `history`), because the log is eventually purged. See docs/internals/protocol.md.
 */
export class ClusterIdentity implements HandshakeHooks {
  readonly #options: ClusterIdentityOptions;
  readonly #mismatches: MismatchTracker;
  readonly #bootstrap: BootstrapGuard;
  readonly #startup: StartupCheck;
  readonly #conflict: MemberListConflict;
  #conflictReason: string | undefined;
  #conflictTimer: NodeJS.Timeout | undefined;
  /** The latest handshake info of each peer that was found to belong to this cluster. */
  readonly #peerInfos = new Map<ServerId, HandshakeInfo>();
  /**
   * The newest data incarnation of each peer. This server's record of a peer's acks applies only to
   * that incarnation of the peer's data directory.
   */
  readonly #peerIncarnations = new Map<ServerId, string>();
  /** Every cluster starts with this digest, so it does not show that two servers share data. */
  readonly #emptyDigest: string;
  #recovered: RecoveredLog | undefined;
  #fatalError: ServerError | undefined;
  #uuid: string | undefined;
  #parentUuid: string | undefined;
  #dataIncarnation = '';
  #isRecheckDue = false;

  constructor(options: ClusterIdentityOptions) {
    this.#options = options;
    const { serverId: id, initialClusterState } = options.options;
    this.#mismatches = new MismatchTracker(id, () => performance.now(), options.delays);
    const [isForced, isExisting] = [initialClusterState === 'always', initialClusterState === 'existing'];
    const own = { id, membership: options.membership, logStore: options.logStore };
    this.#bootstrap = new BootstrapGuard({ ...own, isForced, isExisting, onRestored: options.onRestored });
    this.#startup = new StartupCheck(options, {
      mismatchWith: (theirs) => this.mismatchWith(theirs),
      fatalError: () => this.#fatalError,
    });
    const { state } = options;
    this.#emptyDigest = state.digest;
    const isUsed = (): boolean => state.znodeCount > 1 || state.sessionCount > 0;
    this.#conflict = new MemberListConflict({ ...own, isUsed, nowMs: () => performance.now(), delays: options.delays });
  }

  /** The cluster UUID in hex, once it is committed and stored on this server's disk. */
  get history(): string | undefined {
    return this.#uuid;
  }

  /** Whether this server or one of its peers has a member list in its log. */
  get hasSeenList(): boolean {
    return this.#options.membership.zxid !== undefined || this.isListBehind;
  }

  /** Whether a peer has reported a later member list than this server has. */
  get isListBehind(): boolean {
    const own = this.#options.membership.zxid ?? ZXID_ZERO;
    return [...this.#peerInfos.values()].some(({ membersZxid = ZXID_ZERO }) => compareZxid(membersZxid, own) > 0);
  }

  /** Whether another cluster lists this server as a member. */
  get hasConflict(): boolean {
    return this.#conflictReason !== undefined;
  }

  /** The write that a leader with an empty log proposes first. It assigns the cluster UUID. */
  firstWrite(): Uint8Array | undefined {
    if (!this.#options.assignsUuid()) return undefined;
    const levelsMax = [this.#options, ...this.#peerInfos.values()].map(({ levelMax }) => levelMax);
    return encodeCommand({ kind: 'nameHistory', id: newClusterUuid(Math.min(...levelsMax)) });
  }

  /**
   * Runs between log recovery and the first election: loads the cluster UUID, and asks the peers
   * whether this directory is an outdated copy. Resolves with the reason if it is, in which case
   * the server must not vote until it is repaired.
   */
  async beforeVoting(found: RecoveredLog): Promise<string | undefined> {
    const { logStore, membership } = this.#options;
    const holdsData = hasData(found);
    if (holdsData) await this.#loadUuid(found);
    else this.#bootstrap.recall();
    const dataIncarnation = logStore.notes?.get('life') ?? '';
    this.#dataIncarnation =
      dataIncarnation === '' || found.damage !== undefined || isFresh(found) ? newDataIncarnation() : dataIncarnation;
    this.#recovered = found;
    this.#conflict.recall(!holdsData);
    this.#checkConflict();
    const forgotten = membership.members.size > 1 ? await this.#startup.run(found, dataIncarnation) : undefined;
    // If the directory has no data, a cluster UUID in its metadata belongs to data that are gone:
    // clear it.
    const past = holdsData ? this.#bootstrap.forget() : { history: undefined, parent: undefined, candidate: undefined };
    if (forgotten !== undefined) await logStore.noteDamage?.(forgotten);
    if (forgotten !== undefined) this.#dataIncarnation = newDataIncarnation();
    await logStore.note?.({ ...past, members: membership.initialIds.join(','), life: this.#dataIncarnation });
    return forgotten;
  }

  /** Called after each applied block. Stores a newly applied UUID before any peer learns of it. */
  onApplied(): void {
    // The peers are checked again only now, after the snapshot is installed, because closing the
    // connection that carries the snapshot would force a second transfer.
    if (this.#isRecheckDue) this.#recheckPeers();
    if (this.#uuid !== undefined) return;
    const { historyId, parentId } = this.#options.state.rules;
    if (historyId === undefined) return;
    this.#storeUuid(hexOf(historyId), parentId === undefined ? undefined : hexOf(parentId));
  }

  /**
   * Stores a UUID that the leader is about to propose, as proof that this directory belongs to the
   * cluster. Resolves with false if the directory already has a different UUID.
   */
  async keepCandidate(id: Uint8Array): Promise<boolean> {
    const candidate = hexOf(id);
    if (this.#uuid !== undefined) return this.#uuid === candidate;
    await this.#options.logStore.note?.({ candidate });
    return true;
  }

  /** Records that a peer has stored this candidate UUID on its disk. */
  onCandidateKept(by: ServerId, id: Uint8Array): void {
    const theirs = this.#peerInfos.get(by);
    if (theirs !== undefined) this.#peerInfos.set(by, { ...theirs, candidate: hexOf(id) });
  }

  /** A cluster UUID that a peer has reported, for use while this server has none. */
  get knownElsewhere(): string | undefined {
    return [...this.#peerInfos.values()].find(({ history }) => history !== undefined)?.history;
  }

  /**
   * Adopts the cluster UUID of a peer that is about to send a snapshot, because snapshots below
   * feature level 1 do not contain the UUID.
   */
  async beforeSnapshot(theirs: HandshakeInfo | undefined): Promise<void> {
    if (theirs?.history === undefined || this.#uuid !== undefined) return;
    await this.#options.logStore.note?.({ history: theirs.history, parent: theirs.parent, candidate: undefined });
    this.#uuid = theirs.history;
    this.#parentUuid = theirs.parent;
    this.#passUuidToState();
    this.#isRecheckDue = true;
  }

  /** Why this server has not served clients yet, if the reason is known. */
  get obstacle(): string | undefined {
    return (
      this.#conflictReason ??
      this.#startup.waitsFor ??
      (this.#isEmpty ? this.#bootstrap.reason : undefined) ??
      this.#emptyDirectoriesReason
    );
  }

  get #emptyDirectoriesReason(): string | undefined {
    if (this.status !== undefined && this.status.role !== 'looking') return undefined;
    const { serverId } = this.#options.options;
    const all = new Map(this.#peerInfos).set(serverId, this.localInfo(serverId, false));
    return describeEmptyDirectories([...all].map(([id, told]) => ({ ...told, id })));
  }

  localInfo(to: ServerId, isQuery: boolean): HandshakeInfo {
    const { options, membership, state, logStore, remembered } = this.#options;
    const { status } = this;
    const { rules } = state;
    const found = this.#recovered;
    const known = remembered(to);
    const dataIncarnation = this.#peerIncarnations.get(to);
    const levelPrepared = Math.max(rules.level, (logStore.format ?? 1) - 1);
    return {
      release: VERSION,
      level: rules.level,
      levelMax: this.#options.levelMax,
      levelPrepared,
      levelPlan: rules.plan,
      valueBytesPossible: valueBytesPossible(options.limits),
      members: membership.ids,
      membersZxid: membership.zxid,
      isRestoring: membership.isRestoring,
      mayBootstrap: options.initialClusterState !== 'existing',
      address: formatAddress(options.ownAddress),
      isQuery,
      logRecovered: found !== undefined,
      serving: status?.serving === true && this.#conflictReason === undefined,
      empty: !hasLogged(status, found),
      currentEpoch: Math.max(found?.hardState.currentEpoch ?? 0, status?.epoch ?? 0),
      committed: maxZxid(status?.applied ?? ZXID_ZERO, found?.committedZxid ?? ZXID_ZERO),
      history: this.#uuid,
      parent: this.#parentUuid,
      candidate: this.#candidate,
      epochs: logStore.epochMarks ?? [],
      digests: levelPrepared > 0 ? [] : this.#options.digests().filter(({ digest }) => digest !== this.#emptyDigest),
      dataIncarnation: this.#dataIncarnation,
      remembered: known === undefined || dataIncarnation === undefined ? undefined : { ...known, dataIncarnation },
      limits: state.firstLimits,
    };
  }

  onPeerInfo(from: ServerId, theirs: HandshakeInfo, isOutgoing: boolean): PeerError | undefined {
    const refusal = this.#compare({ ...theirs, id: from }, isOutgoing);
    if (isOutgoing && theirs.logRecovered) this.#recordPeer(from, theirs, refusal === undefined);
    if (isOutgoing && refusal === undefined) this.#adoptUuid(from, theirs);
    if (!isOutgoing && refusal?.code === 'MEMBERS_DIFFER') this.#onOtherMemberList({ ...theirs, id: from });
    if (!this.#isEmpty) return refusal;
    if (isOutgoing && this.#bootstrap.onFound({ ...theirs, id: from }, refusal === undefined))
      this.#disconnectEmptyPeers();
    return refusal ?? this.#bootstrap.refuse(theirs);
  }

  /**
   * Takes the UUID of a peer that has the same data. A server that release 0.1 filled from a
   * snapshot has no other way to learn it, because that snapshot does not contain it.
   */
  #adoptUuid(from: ServerId, theirs: HandshakeInfo): void {
    if (this.#uuid !== undefined || theirs.history === undefined) return;
    if (sharesState(this.localInfo(from, false), theirs)) this.#storeUuid(theirs.history, theirs.parent);
  }

  #onOtherMemberList(theirs: ServerInfo): void {
    if (this.#isEmpty || this.#recovered === undefined) return;
    const isOver = this.#conflict.onDialled(theirs);
    this.#checkConflict();
    if (!isOver || this.#conflictReason === undefined || this.#fatalError !== undefined) return;
    this.#fatalError = new ServerError('CONFIGURATION', this.#conflictReason);
    this.#options.onFatal(this.#fatalError);
  }

  #checkConflict(): void {
    const { reason, isOpen } = this.#conflict;
    clearTimeout(this.#conflictTimer);
    if (isOpen && this.#fatalError === undefined) {
      this.#conflictTimer = setTimeout(() => this.#checkConflict(), CHECK_AGAIN_MS).unref();
    }
    if (reason === this.#conflictReason) return;
    this.#conflictReason = reason;
    const { logger } = this.#options;
    if (reason !== undefined) logger.error({ event: 'claimed' }, reason);
    else logger.info({ event: 'claimed_no_more' }, 'no other cluster lists this server; serving clients again');
    this.#options.onConflict(reason);
  }

  #recordPeer(from: ServerId, theirs: HandshakeInfo, belongs: boolean): void {
    if (belongs) this.#peerInfos.set(from, theirs);
    else this.#peerInfos.delete(from);
    if (belongs && theirs.dataIncarnation > (this.#peerIncarnations.get(from) ?? '')) {
      if (this.#peerIncarnations.has(from)) this.#options.forget(from);
      this.#peerIncarnations.set(from, theirs.dataIncarnation);
    }
  }

  /**
   * Whether this server has no data and has joined no epoch, so that a cluster formed with it could
   * start empty.
   */
  get #isEmpty(): boolean {
    const found = this.#recovered;
    return found !== undefined && !hasData(found) && !hasLogged(this.status, found) && !(this.status?.epoch ?? 0);
  }

  /**
   * Disconnects from peers that have no data either, with which this server could otherwise
   * bootstrap an empty cluster.
   */
  #disconnectEmptyPeers(): void {
    this.#options.logger.error({ event: 'begins_nothing' }, this.#bootstrap.reason);
    for (const [id, theirs] of this.#peerInfos) {
      const why = this.#bootstrap.refuse(theirs);
      if (why !== undefined) this.#options.disconnect(id, why);
    }
  }

  get status(): NodeStatus | undefined {
    return this.#options.status();
  }

  /**
   * A UUID that is not final here: applied but not stored yet, or logged but not known to be
   * committed.
   */
  get #candidate(): string | undefined {
    const { historyId } = this.#options.state.rules;
    return historyId === undefined ? this.#options.logStore.notes?.get('candidate') : hexOf(historyId);
  }

  #compare(theirs: ServerInfo, isOutgoing: boolean): PeerError | undefined {
    const difference = this.mismatchWith(theirs);
    if (difference === undefined) {
      if (isOutgoing) this.#mismatches.clear(theirs.id);
      return undefined;
    }
    const { code, message } = difference;
    // If one server has no UUID, digests decide, and they are missing until the log is replayed.
    const needsDigests = code === 'OTHER_HISTORY' && (this.#uuid === undefined || theirs.history === undefined);
    const isTooEarly = needsDigests && this.#isReplaying;
    if (this.status?.serving === true || isTooEarly) this.#mismatches.clear(theirs.id);
    else if (isOutgoing && this.#mismatches.onDifference(difference, theirs, this.#isEmpty)) this.#exit(difference);
    return new PeerError(code, message);
  }

  get #isReplaying(): boolean {
    return compareZxid(this.status?.applied ?? ZXID_ZERO, this.#recovered?.committedZxid ?? ZXID_ZERO) < 0;
  }

  /** Why a server cannot be in one cluster with this one, if there is a reason. */
  mismatchWith(theirs: ServerInfo): Mismatch | undefined {
    return findMismatch({ ...this.localInfo(theirs.id, false), id: this.#options.options.serverId }, theirs);
  }

  #exit({ message }: Mismatch): void {
    if (this.#fatalError !== undefined) return;
    this.#fatalError = new ServerError('CONFIGURATION', `${message}. The others are serving, so this server exits`);
    if (this.status !== undefined) this.#options.onFatal(this.#fatalError);
  }

  /**
   * Checks the stored member list, and loads the cluster UUID from the metadata, the snapshot or
   * the log.
   */
  async #loadUuid(found: RecoveredLog): Promise<void> {
    const { logStore, membership } = this.#options;
    const { notes } = logStore;
    if (membership.zxid === undefined) checkMembers(notes?.get('members'), membership.initialIds);
    this.#uuid = notes?.get('history');
    this.#parentUuid = notes?.get('parent');
    if (this.#uuid === undefined) {
      const named = uuidInSnapshot(this.#options.state) ?? (await uuidInLog(logStore, found));
      if (named?.isCommitted === true) {
        ({ id: this.#uuid, parent: this.#parentUuid } = named);
        await logStore.note?.({ history: named.id, parent: named.parent });
      } else if (named !== undefined) await logStore.note?.({ candidate: named.id });
    }
    this.#passUuidToState();
  }

  /** Stores the committed cluster UUID, and only then starts reporting it to peers. */
  #storeUuid(history: string, parent: string | undefined): void {
    const { logStore, logger } = this.#options;
    // If the UUID was a candidate here, every member stored it before it was proposed, and the
    // peers need no second check.
    const isKeptByAll = logStore.notes?.get('candidate') === history;
    void (logStore.note?.({ history, parent, candidate: undefined }) ?? Promise.resolve()).then(
      () => {
        if (this.#uuid !== undefined) return;
        this.#uuid = history;
        this.#parentUuid = parent;
        this.#passUuidToState();
        logger.info({ event: 'history', history }, `this server's data belongs to ${describeUuid(history)}`);
        if (!isKeptByAll) this.#recheckPeers();
      },
      // The log store reports its own disk failures, which stop the server.
      () => undefined,
    );
  }

  /**
   * Checks the peers again, since those that connected before the UUID was known here may belong to
   * another cluster.
   */
  #recheckPeers(): void {
    this.#isRecheckDue = false;
    for (const [id, theirs] of this.#peerInfos) {
      const why = this.#compare({ ...theirs, id }, true);
      if (why !== undefined) this.#options.disconnect(id, why);
    }
  }

  #passUuidToState(): void {
    if (this.#uuid === undefined) return;
    const id = Buffer.from(this.#uuid, 'hex');
    const parent = this.#parentUuid === undefined ? undefined : Buffer.from(this.#parentUuid, 'hex');
    this.#options.state.recall({ historyId: id, parentId: parent });
  }
}
