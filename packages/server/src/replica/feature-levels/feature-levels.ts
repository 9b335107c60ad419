import type { LogStore, ServerId } from '@zkl/consensus';
import { isStoreFailure } from '@zkl/log-store/internal';
import type { ClusterRules } from '@zkl/state-machine';
import {
  encodeCommand,
  KIND_MASK,
  KIND_SET_LIMITS,
  LEVEL_OF_CHECKPOINTS,
  LEVEL_PLANS,
  LEVEL_RELEASES,
  tagOf,
  type ClusterLimits,
  type LevelPlan,
} from '@zkl/wire';
import { ServerError } from '../../base/errors/server-error.ts';
import { VERSION } from '../../base/version.ts';
import { levelInUuid } from '../generate-ids.ts';
import type { FeatureLevelsDependencies, PeerLevelInfo } from './level-dependencies.ts';
import { nextStep, type LevelStep, type MemberLevel } from './plan-next-step.ts';

/** How often the leader checks whether it can raise the feature level. */
const CHECK_EVERY_MS = 250;
/** The data directory format at feature level 0. Each higher level adds one. */
const FIRST_FORMAT = 1;

/**
 * Makes rolling upgrades safe. A new release must not write commands that an older member cannot
 * apply, so new commands belong to a feature level, which the cluster enables only when all members
 * support it. First each member prepares its data directory, after which older releases refuse to
 * open it. Then the leader commits the new level. See docs/internals/protocol.md.
 */
export class FeatureLevels {
  readonly #dependencies: FeatureLevelsDependencies;
  readonly #peerInfos = new Map<ServerId, PeerLevelInfo>();
  #timer: NodeJS.Timeout | undefined;
  /** The highest feature level that all members support, and since when that has been known. */
  #supported = { level: 0, sinceMs: 0 };
  #leading = false;
  #isOpen = false;
  #isBusy = false;
  /** The `setLimits` writes that this server has proposed, and that have no outcome yet. */
  #pendingLimits = 0;
  #preparing: Promise<void> | undefined;
  #rules: ClusterRules | undefined;

  constructor(dependencies: FeatureLevelsDependencies) {
    this.#dependencies = dependencies;
  }

  /** The highest feature level that the data directory is prepared for. */
  get prepared(): number {
    const { store, state } = this.#dependencies;
    return Math.max((store.format ?? FIRST_FORMAT) - FIRST_FORMAT, state.rules.level);
  }

  /** The feature level to reach. */
  get goal(): number {
    return this.#dependencies.levelMax;
  }

  /** Levels up to this one skip the rollback window. */
  get #bootstrapLevel(): number {
    const { historyId } = this.#dependencies.state.rules;
    return (historyId && levelInUuid(historyId)) ?? 0;
  }

  get #preparedByAny(): number {
    return Math.max(...this.allMembers.map(({ prepared }) => prepared));
  }

  /** The next feature level, if there is one. */
  get #target(): number | undefined {
    const { level, plan } = this.#dependencies.state.rules;
    if (this.#preparedByAny > level) return this.#preparedByAny;
    const supported = this.#supported.level;
    // A new cluster's first step does not wait for the rollback window of a later release.
    const free = Math.min(this.#bootstrapLevel, supported);
    if (plan !== 'now' && level === 0 && free > 0) return free;
    return supported > level ? supported : undefined;
  }

  /** The feature levels of the peers, in ascending order of id. */
  get members(): readonly MemberLevel[] {
    const { membership, isConnected } = this.#dependencies;
    return membership.peers.map((id) => {
      const known = this.#peerInfos.get(id);
      return {
        id,
        connected: isConnected(id),
        release: known?.release ?? '',
        levelMax: known?.levelMax ?? 0,
        prepared: known?.levelPrepared ?? 0,
      };
    });
  }

  /** The feature levels of all members, this server included, in ascending order of id. */
  get allMembers(): readonly MemberLevel[] {
    const { membership, levelMax } = this.#dependencies;
    const own = { id: membership.selfId, release: VERSION, connected: true, levelMax, prepared: this.prepared };
    const all = [own, ...this.members];
    return all.sort((a, b) => a.id - b.id);
  }

  /**
   * The time until the feature level is raised automatically. Undefined if this server is not the
   * leader, or if no raise is scheduled.
   */
  get risesInMs(): number | undefined {
    const { plan, historyId } = this.#dependencies.state.rules;
    const target = this.#leading && plan !== 'hold' && historyId !== undefined ? this.#target : undefined;
    if (target === undefined || this.#supported.level < target) return undefined;
    return plan === 'now' ? 0 : this.#leftMs(target);
  }

  /**
   * Whether the cluster stays below a level until an operator acts or a rollback window ends. False
   * while the leader cannot tell: a member is missing, or the cluster's origin is not known yet.
   */
  staysBelow(level: number): boolean {
    const members = this.allMembers;
    if (members.some(({ connected }) => !connected) || this.#preparedByAny >= level) return false;
    if (this.#dependencies.state.rules.plan === 'hold' || members.some(({ levelMax }) => levelMax < level)) return true;
    return (this.risesInMs ?? 0) > 0;
  }

  /**
   * Loads the limits and the upgrade plan from the directory's metadata, because snapshots at
   * feature level 0 do not contain them. Call it before the state is read.
   */
  recall(): void {
    const { store, state } = this.#dependencies;
    const { notes } = store;
    const limits = limitsOf(notes?.get('limits'));
    const plan = LEVEL_PLANS.find((one) => one === notes?.get('plan'));
    state.recall({ ...(limits && { limits }), ...(plan && { plan }) });
    this.#isOpen = true;
  }

  beforeRestore(): void {
    this.recall();
  }

  afterRestore(): void {
    this.checkRoom();
  }

  /**
   * Starts raising the feature level. Called once this server leads and has applied all earlier
   * commits.
   */
  begin(): void {
    this.#leading = true;
    this.#isBusy = false;
    this.#timer ??= setInterval(() => this.#check(), CHECK_EVERY_MS);
    this.#check();
  }

  /** Stops raising the feature level. Called when this server is no longer the leader. */
  end(): void {
    this.#leading = false;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /**
   * Called in each peer handshake. Returns false if the two data directories are prepared for
   * different feature levels: the connection is then refused until the one behind has prepared too.
   * This keeps commands of a new level out of any directory that an older release could open.
   */
  onPeerInfo(from: ServerId, theirs: PeerLevelInfo, isEmpty: boolean): boolean {
    this.#peerInfos.set(from, theirs);
    this.#noteKnown();
    // A server that is still recovering its log does not know its prepared level, and accepts no
    // peer connections yet.
    if (!this.#isOpen || !theirs.logRecovered) return true;
    const { prepared } = this;
    if (theirs.levelPrepared > prepared) void this.#prepare(theirs.levelPrepared, isEmpty ? theirs.limits : undefined);
    return theirs.levelPrepared === prepared;
  }

  /**
   * Finds a peer whose options do not allow values of this size, and returns the largest size that
   * they allow.
   */
  withoutRoom(valueBytes: number): { readonly id: ServerId; readonly possible: number } | undefined {
    for (const [id, { valueBytesPossible: possible }] of this.#peerInfos)
      if (possible < valueBytes && this.#dependencies.membership.peers.includes(id)) return { id, possible };
    return undefined;
  }

  /**
   * Stores the upgrade plan of a peer that is about to send a snapshot, because a snapshot at
   * feature level 0 does not contain it.
   */
  async beforeSnapshot({ levelPlan: plan }: Pick<PeerLevelInfo, 'levelPlan'>): Promise<void> {
    const { state, store } = this.#dependencies;
    if (state.rules.level === 0 && plan !== state.rules.plan) await keep(store, { plan });
  }

  /**
   * Handles the leader's request to prepare for a level. If that is already done, confirms again,
   * since the leader may have missed it.
   */
  onAsked(from: ServerId, level: number): void {
    if (level <= this.prepared) this.#dependencies.sendPrepared(from, this.prepared);
    else void this.#prepare(level);
  }

  onPreparedElsewhere(by: ServerId, level: number): void {
    const known = this.#peerInfos.get(by);
    if (known !== undefined) this.#peerInfos.set(by, { ...known, levelPrepared: level });
    this.#check();
  }

  /**
   * Checks that this server's options allow the cluster's largest value. The cluster's limit can be
   * raised while a server is down, and that server would then reject writes that the others accept.
   * Call it after a snapshot is restored, and whenever the limits change.
   *
   * @throws ServerError, which stops the server, if its options are too low.
   */
  checkRoom(): void {
    const { state, options, limitsToRaise } = this.#dependencies;
    const { level, limits } = state.rules;
    const missing = level > 0 ? limitsToRaise(limits.valueBytesMax) : undefined;
    if (missing === undefined) return;
    throw new ServerError(
      'CONFIGURATION',
      `the cluster accepts values of up to ${limits.valueBytesMax} bytes, which this server cannot handle with limits.valueBytesMax = ${options.valueBytesMax}: start it with ${missing}`,
    );
  }

  /**
   * Reacts to a changed feature level, plan or limit after each applied block. Throws like
   * `checkRoom`.
   */
  onApplied(): void {
    const { state, store, logger } = this.#dependencies;
    const { rules } = state;
    const before = this.#rules;
    if (rules === before) return;
    this.#rules = rules;
    if (rules.level > 0 && rules.limits !== before?.limits) {
      this.checkRoom();
      this.#warnOfOptions(rules.limits);
    }
    // A snapshot at feature level 0 does not contain the upgrade plan, so store it in the metadata.
    if (rules.level === 0 && rules.plan !== (before?.plan ?? 'wait')) void keep(store, { plan: rules.plan });
    if (before !== undefined && rules.level > before.level) {
      this.#supported.sinceMs = performance.now();
      const { level } = rules;
      logger.info({ event: 'level_raised', clusterLevel: level }, `the cluster is at feature level ${level}`);
    }
  }

  /**
   * Delays a raise until this proposal has its outcome, if it sets limits. `raiseLevel` carries the
   * applied limits, so it would undo a change that precedes it in the log.
   */
  whilePending<Outcome>(operation: Uint8Array, done: (outcome: Outcome) => void): (outcome: Outcome) => void {
    if ((tagOf(operation) & KIND_MASK) !== KIND_SET_LIMITS) return done;
    this.#pendingLimits += 1;
    return (outcome) => {
      this.#pendingLimits -= 1;
      done(outcome);
    };
  }

  #warnOfOptions(inForce: ClusterLimits): void {
    const { options, logger } = this.#dependencies;
    for (const name of ['valueBytesMax', 'sessionsMax'] as const) {
      if (options[name] === inForce[name]) continue;
      logger.warn(
        { event: 'option_superseded', option: `limits.${name}` },
        `the option limits.${name} is ${options[name]}, but the cluster's stored limit of ${inForce[name]} applies: change the limits of a running cluster with "zkl limits"`,
      );
    }
  }

  #check(): void {
    const { state, levelMax } = this.#dependencies;
    this.#noteKnown();
    const { plan, historyId } = state.rules;
    const target = this.#leading && !this.#isBusy ? this.#target : undefined;
    if (target === undefined || target > levelMax) return;
    const hasUuid = historyId !== undefined;
    const own = { levelMax, prepared: this.prepared };
    const step = nextStep({ target, plan, own, others: this.members, hasUuid, leftMs: this.#leftMs(target) });
    this.#take(step, target);
  }

  #take(step: LevelStep, target: number): void {
    const { sendPrepare } = this.#dependencies;
    switch (step.kind) {
      case 'none':
        return;
      case 'begin':
        return this.#begin(target);
      case 'prepare':
        for (const id of step.members) sendPrepare(id, target);
        return;
      case 'prepareSelf':
        void this.#prepare(target);
        return;
      case 'raise':
        // At level 5, admitting a late initial member would log a member list.
        return target >= LEVEL_OF_CHECKPOINTS && this.#dependencies.hasRecovering() ? undefined : this.#raise(target);
    }
  }

  /**
   * Asks the members to prepare their data directories for the next feature level, which rules out
   * a rollback. A read barrier comes first, so that an earlier `zkl level --hold` is applied and
   * respected.
   */
  #begin(target: number): void {
    const { readBarrier, state, membership, sendPrepare } = this.#dependencies;
    this.#isBusy = true;
    readBarrier((refusal) => {
      this.#isBusy = false;
      if (refusal !== undefined || !this.#leading || state.rules.plan === 'hold') return;
      for (const id of membership.peers) sendPrepare(id, target);
      if (membership.peers.length === 0) void this.#prepare(target);
    });
  }

  #raise(level: number): void {
    const { propose, state } = this.#dependencies;
    const { rules, firstLimits } = state;
    const { historyId: id, parentId: parent, level: before } = rules;
    if (id === undefined || this.#pendingLimits > 0) return;
    this.#isBusy = true;
    const limits = before === 0 ? firstLimits : rules.limits;
    propose(encodeCommand({ kind: 'raiseLevel', level, limits, history: { id, parent } }), () => {
      this.#isBusy = false;
    });
  }

  /**
   * Prepares the data directory for a level, and then confirms that to the peers. If it fails, for
   * example on a full disk, the leader asks again.
   */
  #prepare(level: number, limits?: ClusterLimits): Promise<void> {
    if (level <= this.prepared || level > this.#dependencies.levelMax) return Promise.resolve();
    this.#preparing ??= this.#write(level, limits)
      .catch((error: unknown) => {
        // Peers refuse an unprepared server, so no later write would report the failed disk.
        if (isStoreFailure(error)) return this.#dependencies.onFatal(error);
        const message =
          'could not prepare the data directory for the next feature level; will retry. The cluster stays at its level until then: free some space if the disk is full';
        this.#dependencies.logger.warn({ event: 'level_not_prepared', clusterLevel: level, error }, message);
      })
      .finally(() => {
        this.#preparing = undefined;
      });
    return this.#preparing;
  }

  async #write(level: number, limits: ClusterLimits | undefined): Promise<void> {
    const { store, state, membership, sendPrepared, logger } = this.#dependencies;
    if (limits !== undefined) state.recall({ limits });
    const { valueBytesMax, sessionsMax } = state.firstLimits;
    if (state.rules.level === 0) await keep(store, { limits: `${valueBytesMax} ${sessionsMax}` });
    await store.raiseFormat?.(level + FIRST_FORMAT);
    const release = LEVEL_RELEASES[level];
    logger.info(
      { event: 'level_prepared', clusterLevel: level },
      `the data directory is prepared for feature level ${level}: releases before ${release} can no longer open it`,
    );
    for (const id of membership.peers) sendPrepared(id, level);
    this.#check();
  }

  #noteKnown(): void {
    const level = Math.min(...this.allMembers.map(({ levelMax }) => levelMax));
    if (level !== this.#supported.level) this.#supported = { level, sinceMs: performance.now() };
  }

  #leftMs(target: number): number {
    if (target <= this.#bootstrapLevel) return 0;
    return Math.max(0, this.#supported.sinceMs + this.#dependencies.delayMs - performance.now());
  }
}

async function keep(
  store: Pick<LogStore, 'note'>,
  notes: { readonly plan?: LevelPlan; readonly limits?: string },
): Promise<void> {
  await store.note?.(notes);
}

/**
 * Parses the metadata entry `limits`: the limits under which the log was written at feature level
 * 0.
 */
export function limitsOf(note: string | undefined): ClusterLimits | undefined {
  const [valueBytesMax = 0, sessionsMax = 0] = (note ?? '').split(' ').map(Number);
  return valueBytesMax > 0 && sessionsMax > 0 ? { valueBytesMax, sessionsMax } : undefined;
}
