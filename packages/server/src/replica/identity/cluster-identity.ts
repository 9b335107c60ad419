import { hasForgotten, maxZxid, ZXID_ZERO, type NodeStatus, type RecoveredLog, type ServerId } from '@zkl/consensus';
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
import { checkMembers, hasData, hasLogged, isFresh, nameInLog, nameInSnapshot } from './recovered-log.js';
import { BootstrapGuard } from './bootstrap-guard.js';
import { hexOf, newDataIncarnation, randomId } from './ids.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import { LogThrottle } from './log-throttle.js';
import { findMismatch, nameOf, type Mismatch, type ServerInfo } from './find-mismatch.js';
import type { ClusterIdentityOptions } from './identity-options.js';

const HISTORY_BYTES = 16;
/** Between two looks at whether others still have other limits, or still count on this server. */
const ASK_AGAIN_MS = 1_000;

/**
 * Which history this server's data are of, and whether another server's are of the same one. The id
 * is in the log, ahead of all writes, and beside the log, since logs are purged; docs/internals tells
 * the rules.
 */
export class ClusterIdentity implements HandshakeHooks {
  readonly #options: ClusterIdentityOptions;
  readonly #mismatches: MismatchTracker;
  readonly #bootstrap: BootstrapGuard;
  readonly #conflict: MemberListConflict;
  #conflictReason: string | undefined;
  #conflictTimer: NodeJS.Timeout | undefined;
  /** What each member said last, of those that were found to belong here. */
  readonly #met = new Map<ServerId, HandshakeInfo>();
  /** The latest life of each one's folder: what is remembered is about that. */
  readonly #peerIncarnations = new Map<ServerId, string>();
  #found: RecoveredLog | undefined;
  #end: ServerError | undefined;
  #history: string | undefined;
  #parent: string | undefined;
  #dataIncarnation = '';
  #isJudgeDue = false;
  /** What the start waits for, and what was told of it last. */
  #waitsFor: string | undefined;
  readonly #told = new LogThrottle();

  constructor(options: ClusterIdentityOptions) {
    this.#options = options;
    const { serverId: id, initialClusterState } = options.options;
    this.#mismatches = new MismatchTracker(id, () => performance.now(), options.delays);
    const [isForced, isExisting] = [initialClusterState === 'always', initialClusterState === 'existing'];
    const own = { id, membership: options.membership, logStore: options.logStore };
    this.#bootstrap = new BootstrapGuard({ ...own, isForced, isExisting, onRestored: options.onRestored });
    const { state } = options;
    const isUsed = (): boolean => state.znodeCount > 1 || state.sessionCount > 0;
    this.#conflict = new MemberListConflict({ ...own, isUsed, nowMs: () => performance.now(), delays: options.delays });
  }

  /** The id, once it is committed and on this disk; in hex. */
  get history(): string | undefined {
    return this.#history;
  }

  /** What a leader with an empty log proposes ahead of all writes. */
  firstWrite(): Uint8Array | undefined {
    if (!this.#options.assignsUuid()) return undefined;
    return encodeCommand({ kind: 'nameHistory', id: randomId(HISTORY_BYTES) });
  }

  /** The log is read: finds out who this server is, and what the others know of it. See `NodeOptions.beforeVoting`. */
  async beforeVoting(found: RecoveredLog): Promise<string | undefined> {
    const { logStore, membership } = this.#options;
    const holdsData = hasData(found);
    if (holdsData) await this.#recall(found);
    else this.#bootstrap.recall();
    const dataIncarnation = logStore.notes?.get('life') ?? '';
    this.#dataIncarnation =
      dataIncarnation === '' || found.damage !== undefined || isFresh(found) ? newDataIncarnation() : dataIncarnation;
    this.#found = found;
    this.#conflict.recall(!holdsData);
    this.#checkConflict();
    const forgotten = membership.members.size > 1 ? await this.#askOthers(found, dataIncarnation) : undefined;
    // What was noted about a folder without data is about another past.
    const past = holdsData ? this.#bootstrap.forget() : { history: undefined, parent: undefined, candidate: undefined };
    if (forgotten !== undefined) await logStore.noteDamage?.(forgotten);
    if (forgotten !== undefined) this.#dataIncarnation = newDataIncarnation();
    await logStore.note?.({ ...past, members: membership.ids.join(','), life: this.#dataIncarnation });
    return forgotten;
  }

  /** To be called when blocks were applied: the id is kept before anybody is told of it. */
  onApplied(): void {
    // Not earlier: the snapshot would have to be sent again if this parted the link that it came
    // by.
    if (this.#isJudgeDue) this.#judgeAgain();
    if (this.#history !== undefined) return;
    const { historyId, parentId } = this.#options.state.rules;
    if (historyId === undefined) return;
    this.#take(hexOf(historyId), parentId === undefined ? undefined : hexOf(parentId));
  }

  /** Writes down what may become the id, as proof that this folder belongs. False when it has another one. */
  async keepCandidate(id: Uint8Array): Promise<boolean> {
    const candidate = hexOf(id);
    if (this.#history !== undefined) return this.#history === candidate;
    await this.#options.logStore.note?.({ candidate });
    return true;
  }

  /** Another member has that on its disk. */
  onCandidateKept(by: ServerId, id: Uint8Array): void {
    const theirs = this.#met.get(by);
    if (theirs !== undefined) this.#met.set(by, { ...theirs, candidate: hexOf(id) });
  }

  /** The id that another member knows, while this server knows none. */
  get knownElsewhere(): string | undefined {
    return [...this.#met.values()].find(({ history }) => history !== undefined)?.history;
  }

  /** A snapshot comes from a server that says this of itself: it does not tell its history below level 1. */
  async beforeSnapshot(theirs: HandshakeInfo | undefined): Promise<void> {
    if (theirs?.history === undefined || this.#history !== undefined) return;
    await this.#options.logStore.note?.({ history: theirs.history, parent: theirs.parent, candidate: undefined });
    this.#history = theirs.history;
    this.#parent = theirs.parent;
    this.#tellState();
    this.#isJudgeDue = true;
  }

  /** Why this server has not served yet, as far as it knows. */
  get obstacle(): string | undefined {
    return (
      this.#conflictReason ??
      this.#waitsFor ??
      (this.#isBlank ? this.#bootstrap.reason : undefined) ??
      this.#withoutVotes
    );
  }

  get #withoutVotes(): string | undefined {
    if (this.status !== undefined && this.status.role !== 'looking') return undefined;
    const { serverId } = this.#options.options;
    const all = new Map(this.#met).set(serverId, this.localInfo(serverId, false));
    return describeEmptyDirectories([...all].map(([id, told]) => ({ ...told, id })));
  }

  localInfo(to: ServerId, asks: boolean): HandshakeInfo {
    const { options, membership, state, logStore, remembered } = this.#options;
    const { status } = this;
    const { rules } = state;
    const found = this.#found;
    const known = remembered(to);
    const dataIncarnation = this.#peerIncarnations.get(to);
    const own = membership.members.get(options.serverId);
    return {
      release: VERSION,
      level: rules.level,
      levelMax: this.#options.levelMax,
      levelPrepared: Math.max(rules.level, (logStore.format ?? 1) - 1),
      levelPlan: rules.plan,
      valueBytesPossible: valueBytesPossible(options.limits),
      members: membership.ids,
      address: own === undefined ? '' : formatAddress(own),
      asks,
      logRecovered: found !== undefined,
      serving: status?.serving === true && this.#conflictReason === undefined,
      empty: !hasLogged(status, found),
      currentEpoch: Math.max(found?.hardState.currentEpoch ?? 0, status?.epoch ?? 0),
      committed: maxZxid(status?.applied ?? ZXID_ZERO, found?.committedZxid ?? ZXID_ZERO),
      history: this.#history,
      parent: this.#parent,
      candidate: this.#candidate,
      epochs: logStore.epochMarks ?? [],
      dataIncarnation: this.#dataIncarnation,
      remembered: known === undefined || dataIncarnation === undefined ? undefined : { ...known, dataIncarnation },
      limits: state.firstLimits,
    };
  }

  onPeerInfo(from: ServerId, theirs: HandshakeInfo, isFound: boolean): PeerError | undefined {
    const refusal = this.#compare({ ...theirs, id: from }, isFound);
    if (isFound && theirs.logRecovered) this.#meet(from, theirs, refusal === undefined);
    if (!isFound && refusal?.code === 'MEMBERS_DIFFER') this.#onOtherMemberList({ ...theirs, id: from });
    if (!this.#isBlank) return refusal;
    if (isFound && this.#bootstrap.onFound({ ...theirs, id: from }, refusal === undefined)) this.#partFromBlank();
    return refusal ?? this.#bootstrap.refuse(theirs);
  }

  #onOtherMemberList(theirs: ServerInfo): void {
    if (this.#isBlank || this.#found === undefined) return;
    const isOver = this.#conflict.onDialled(theirs);
    this.#checkConflict();
    if (!isOver || this.#conflictReason === undefined || this.#end !== undefined) return;
    this.#end = new ServerError('CONFIGURATION', this.#conflictReason);
    this.#options.onFatal(this.#end);
  }

  #checkConflict(): void {
    const { reason, isOpen } = this.#conflict;
    clearTimeout(this.#conflictTimer);
    if (isOpen && this.#end === undefined) {
      this.#conflictTimer = setTimeout(() => this.#checkConflict(), ASK_AGAIN_MS).unref();
    }
    if (reason === this.#conflictReason) return;
    this.#conflictReason = reason;
    const { logger } = this.#options;
    if (reason !== undefined) logger.error({ event: 'claimed' }, reason);
    else
      logger.info({ event: 'claimed_no_more' }, 'no other cluster counts on this server any more: it serves clients');
    this.#options.onConflict(reason);
  }

  #meet(from: ServerId, theirs: HandshakeInfo, belongs: boolean): void {
    if (belongs) this.#met.set(from, theirs);
    else this.#met.delete(from);
    if (belongs && theirs.dataIncarnation > (this.#peerIncarnations.get(from) ?? '')) {
      if (this.#peerIncarnations.has(from)) this.#options.forget(from);
      this.#peerIncarnations.set(from, theirs.dataIncarnation);
    }
  }

  /** Neither data nor part in an epoch: a cluster that begins with this server begins without data. */
  get #isBlank(): boolean {
    const found = this.#found;
    return found !== undefined && !hasData(found) && !hasLogged(this.status, found) && !(this.status?.epoch ?? 0);
  }

  /** With those that have no data either a cluster would begin. */
  #partFromBlank(): void {
    this.#options.logger.error({ event: 'begins_nothing' }, this.#bootstrap.reason);
    for (const [id, theirs] of this.#met) {
      const why = this.#bootstrap.refuse(theirs);
      if (why !== undefined) this.#options.disconnect(id, why);
    }
  }

  get status(): NodeStatus | undefined {
    return this.#options.status();
  }

  /** Applied and not yet on this disk, or seen in the log and not known to be committed. */
  get #candidate(): string | undefined {
    const { historyId } = this.#options.state.rules;
    return historyId === undefined ? this.#options.logStore.notes?.get('candidate') : hexOf(historyId);
  }

  #compare(theirs: ServerInfo, isFound: boolean): PeerError | undefined {
    const difference = this.#differenceTo(theirs);
    if (difference === undefined) {
      if (isFound) this.#mismatches.clear(theirs.id);
      return undefined;
    }
    const { code, message } = difference;
    if (this.status?.serving === true) this.#mismatches.clear(theirs.id);
    else if (isFound && this.#mismatches.onDifference(difference, theirs, this.#isBlank)) this.#finish(difference);
    return new PeerError(code, message);
  }

  #differenceTo(theirs: ServerInfo): Mismatch | undefined {
    return findMismatch({ ...this.localInfo(theirs.id, false), id: this.#options.options.serverId }, theirs);
  }

  #finish({ message }: Mismatch): void {
    if (this.#end !== undefined) return;
    this.#end = new ServerError('CONFIGURATION', `${message}. The others serve, so this server ends`);
    if (this.status !== undefined) this.#options.onFatal(this.#end);
  }

  /** What this server knew of itself when it ran last. */
  async #recall(found: RecoveredLog): Promise<void> {
    const { logStore, membership } = this.#options;
    const { notes } = logStore;
    checkMembers(notes?.get('members'), membership.ids);
    this.#history = notes?.get('history');
    this.#parent = notes?.get('parent');
    if (this.#history === undefined) {
      const named = nameInSnapshot(this.#options.state) ?? (await nameInLog(logStore, found));
      if (named?.isCommitted === true) {
        ({ id: this.#history, parent: this.#parent } = named);
        await logStore.note?.({ history: named.id, parent: named.parent });
      } else if (named !== undefined) await logStore.note?.({ candidate: named.id });
    }
    this.#tellState();
  }

  /** What the others remember of this server. */
  async #askOthers(found: RecoveredLog, dataIncarnation: string): Promise<string | undefined> {
    const { options, queryPeers } = this.#options;
    let hasWaited = false;
    for (;;) {
      const answers = await queryPeers(options.timing.electionTimeoutMs);
      if (this.#end !== undefined) throw this.#end;
      if (this.#hasOtherLimits(answers)) {
        await new Promise((resolve) => setTimeout(resolve, ASK_AGAIN_MS));
      } else if (!hasData(found) && (await this.#waitForData(answers, hasWaited))) {
        hasWaited = [...answers.values()].every(({ logRecovered }) => logRecovered);
      } else {
        this.#waitsFor = undefined;
        return this.#findForgotten(found, dataIncarnation, answers);
      }
    }
  }

  /**
   * Lets a server without data wait for one that has some and does not serve yet: 1. there are two
   * new disks, and a server with a long log; 2. the two see no data anywhere, and begin a history
   * beside the one that is there. Resolves with whether the others are to be asked again.
   */
  async #waitForData(answers: ReadonlyMap<ServerId, HandshakeInfo>, hasWaited: boolean): Promise<boolean> {
    const { logger, options } = this.#options;
    const reading = [...answers].filter(([, { logRecovered }]) => !logRecovered).map(([id]) => id);
    const isDataIdle = [...answers.values()].some(({ empty, serving }) => !empty && !serving);
    if (reading.length === 0 && (hasWaited || !isDataIdle)) return false;
    if (reading.length > 0) {
      const words = `server ${reading.join(', ')} still reads its data: this one has none, and waits for that`;
      this.#waitsFor = words;
      if (this.#told.isDue(words)) logger.info({ event: 'waits_for_data', peers: reading }, words);
    }
    // Who has just read its data asks the others, too, before it can be seen in an election.
    await new Promise((resolve) => setTimeout(resolve, 2 * options.timing.electionTimeoutMs));
    return true;
  }

  /**
   * Whether a server that serves has other limits. This one must not begin to serve then: servers of
   * release 0.1, which compare none, would let it in. It ends once it was told so for long enough.
   */
  #hasOtherLimits(answers: ReadonlyMap<ServerId, HandshakeInfo>): boolean {
    return [...answers].some(([id, theirs]) => {
      if (!theirs.serving || !theirs.members.includes(this.#options.options.serverId)) return false;
      const difference = this.#differenceTo({ ...theirs, id });
      if (difference?.code !== 'LIMITS_DIFFER') return false;
      this.#waitsFor = difference.message;
      if (this.#told.isDue(difference.message)) {
        this.#options.logger.error({ event: 'limits_differ', peer: id }, difference.message);
      }
      return true;
    });
  }

  /**
   * What is remembered of an earlier life is over. One that is remembered of a later life than the
   * folder has is about a folder that this one took the place of: a copy from before a disk was
   * replaced, or from before there were lives.
   */
  #findForgotten(
    found: RecoveredLog,
    dataIncarnation: string,
    answers: ReadonlyMap<ServerId, HandshakeInfo>,
  ): string | undefined {
    const { acceptedEpoch } = found.hardState;
    if (found.damage !== undefined || isFresh(found)) return undefined;
    for (const [id, theirs] of answers) {
      const { remembered } = theirs;
      if (remembered === undefined || remembered.dataIncarnation < dataIncarnation) continue;
      // What it remembers is about a server of another past.
      if (this.#differenceTo({ ...theirs, id }) !== undefined) continue;
      if (!hasForgotten({ acceptedEpoch, lastZxid: found.lastZxid }, remembered)) continue;
      const { logger, options } = this.#options;
      const words = `server ${id} remembers more of this server than its data folder does: ${options.dataFolder} is an older copy`;
      logger.error({ event: 'older_copy', peer: id }, `${words}. It does not vote until a leader has repaired it`);
      return words;
    }
    return undefined;
  }

  /** The id is on this disk before it is told. */
  #take(history: string, parent: string | undefined): void {
    const { logStore, logger } = this.#options;
    // All members had written it down before it was proposed.
    const isKeptByAll = logStore.notes?.get('candidate') === history;
    void (logStore.note?.({ history, parent, candidate: undefined }) ?? Promise.resolve()).then(
      () => {
        if (this.#history !== undefined) return;
        this.#history = history;
        this.#parent = parent;
        this.#tellState();
        logger.info({ event: 'history', history }, `the data are of ${nameOf(history)}`);
        if (!isKeptByAll) this.#judgeAgain();
      },
      // The store ends the run itself when its disk fails.
      () => undefined,
    );
  }

  /** Links that stood before this server knew its history may lead into another one. */
  #judgeAgain(): void {
    this.#isJudgeDue = false;
    for (const [id, theirs] of this.#met) {
      const why = this.#compare({ ...theirs, id }, true);
      if (why !== undefined) this.#options.disconnect(id, why);
    }
  }

  #tellState(): void {
    if (this.#history === undefined) return;
    const id = Buffer.from(this.#history, 'hex');
    const parent = this.#parent === undefined ? undefined : Buffer.from(this.#parent, 'hex');
    this.#options.state.recall({ historyId: id, parentId: parent });
  }
}
