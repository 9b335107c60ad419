import type { LogStore, ServerId } from '@zkl/consensus';
import type { ClusterRules, RecalledRules } from '@zkl/state-machine';
import { encodeCommand, LEVEL_PLANS, LEVEL_RELEASES, type ClusterLimits, type LevelPlan } from '@zkl/wire';
import { ServerError } from '../../base/server-error.js';
import type { Logger } from '../../base/logger.js';
import { VERSION } from '../../base/version.js';
import type { Membership } from '../membership.js';
import { nextStep, type LevelStep, type MemberLevel } from './next-step.js';

/** How often it is looked whether the cluster can go on. */
const LOOK_EVERY_MS = 250;
/** The format of a data folder that is prepared for no level. */
const FIRST_FORMAT = 1;

/** What a server says of itself when there is a new link. */
export interface PeerLevelInfo {
  /** False while it opens its log. */
  readonly logRecovered: boolean;
  readonly release: string;
  readonly levelMax: number;
  readonly levelPrepared: number;
  readonly levelPlan: LevelPlan;
  readonly valueBytesPossible: number;
  /** What its log of level 0 is read with. */
  readonly limits: ClusterLimits;
}

/** What the keeper needs of the rest of the server. */
export interface FeatureLevelsDependencies {
  readonly membership: Pick<Membership, 'selfId' | 'peers'>;
  readonly levelMax: number;
  /** The highest level that this server has a use for now. */
  readonly levelWanted: () => number;
  /** How long all servers must have known the next level before the cluster rises by itself. */
  readonly delayMs: number;
  /** What the options say; from level 1 on they are for new clusters alone. */
  readonly options: ClusterLimits;
  /**
   * The options that must be higher for this server to have room for values of this size; undefined
   * when it has.
   */
  readonly missingRoom: (valueBytes: number) => string | undefined;
  readonly state: {
    readonly rules: ClusterRules;
    readonly firstLimits: ClusterLimits;
    recall(known: RecalledRules): void;
  };
  readonly store: Pick<LogStore, 'format' | 'raiseFormat' | 'notes' | 'note'>;
  /** Whether messages go both ways, in a version of the peer protocol that tells levels. */
  readonly isConnected: (server: ServerId) => boolean;
  /** Whether it is connected, and speaks an earlier version: it is of release 0.1. */
  readonly isOld: (server: ServerId) => boolean;
  readonly askToPrepare: (server: ServerId, level: number) => void;
  readonly tellPrepared: (server: ServerId, level: number) => void;
  /** From now on only releases that know this level are talked to. */
  readonly onPrepared: (level: number) => void;
  /** Calls back when all that was committed before is applied here, or with why that cannot be said. */
  readonly readBarrier: (done: (refusal: unknown) => void) => void;
  readonly propose: (operation: Uint8Array, done: () => void) => void;
  /** Whether no release before 0.2 has written into this log. */
  readonly isNew: () => Promise<boolean>;
  readonly logger: Logger;
}

/**
 * Brings the cluster to the next level, once all of its servers know it: each prepares its data folder, so
 * that no earlier release opens it any more, and then the leader raises the level. docs/internals tells
 * why that holds.
 */
export class FeatureLevels {
  readonly #dependencies: FeatureLevelsDependencies;
  readonly #introduced = new Map<ServerId, PeerLevelInfo>();
  #timer: NodeJS.Timeout | undefined;
  /** Since when all other members are known to know the next level. */
  #knownSinceMs: number | undefined;
  #leading = false;
  /** Undefined until the history has an id. */
  #isNew: boolean | undefined;
  #isOpen = false;
  #isBusy = false;
  #preparing: Promise<void> | undefined;
  #rules: ClusterRules | undefined;

  constructor(dependencies: FeatureLevelsDependencies) {
    this.#dependencies = dependencies;
  }

  /** The highest level that the data folder is prepared for. */
  get prepared(): number {
    const { store, state } = this.#dependencies;
    return Math.max((store.format ?? FIRST_FORMAT) - FIRST_FORMAT, state.rules.level);
  }

  /** Where the cluster stops rising. A level that any server is prepared for is finished. */
  get goal(): number {
    const { levelMax, levelWanted } = this.#dependencies;
    return Math.min(levelMax, Math.max(levelWanted(), this.prepared, ...this.members.map(({ prepared }) => prepared)));
  }

  /** In the order of their ids, without this server. */
  get members(): readonly MemberLevel[] {
    const { membership, isConnected, isOld } = this.#dependencies;
    return membership.peers.map((id) => {
      const known = isOld(id) ? undefined : this.#introduced.get(id);
      return {
        id,
        connected: isConnected(id) || isOld(id),
        release: known?.release ?? '',
        levelMax: known?.levelMax ?? 0,
        prepared: known?.levelPrepared ?? 0,
      };
    });
  }

  /** All members, in the order of their ids: those, and this server. */
  get allMembers(): readonly MemberLevel[] {
    const { membership, levelMax } = this.#dependencies;
    const own = { id: membership.selfId, release: VERSION, connected: true, levelMax, prepared: this.prepared };
    const all = [own, ...this.members];
    return all.sort((a, b) => a.id - b.id);
  }

  /** In how many milliseconds the cluster rises by itself; undefined when this server does not lead, or something is missing. */
  get risesInMs(): number | undefined {
    const { state } = this.#dependencies;
    const isOnItsWay = this.#leading && state.rules.plan !== 'hold' && state.rules.level < this.goal;
    if (!isOnItsWay || this.#knownSinceMs === undefined || state.rules.historyId === undefined) return undefined;
    return state.rules.plan === 'now' ? 0 : this.#leftMs();
  }

  /** The store is open: what it notes about the time before level 1 counts for all that is read now. */
  recall(): void {
    const { store, state } = this.#dependencies;
    const { notes } = store;
    const limits = limitsOf(notes?.get('limits'));
    const plan = LEVEL_PLANS.find((one) => one === notes?.get('plan'));
    state.recall({ ...(limits && { limits }), ...(plan && { plan }) });
    this.#isOpen = true;
    if (this.prepared > 0) this.#dependencies.onPrepared(this.prepared);
  }

  beforeRestore(): void {
    this.recall();
  }

  afterRestore(): void {
    this.checkRoom();
  }

  /** This server leads, and has applied all that its epoch began with. */
  begin(): void {
    this.#leading = true;
    this.#isBusy = false;
    this.#timer ??= setInterval(() => this.#look(), LOOK_EVERY_MS);
    this.#look();
  }

  /** It leads no more. */
  end(): void {
    this.#leading = false;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /**
   * There is to be a link with a server that says this of itself. False when one of the two is prepared
   * for a level and the other is not: then there is none, until that one has prepared itself too. So no
   * block of a level ever comes into a folder that an earlier release would open.
   */
  onPeerInfo(from: ServerId, theirs: PeerLevelInfo, isEmpty: boolean): boolean {
    this.#introduced.set(from, theirs);
    this.#noteKnown();
    // A server that still opens its log does not know what it is prepared for, and has no links.
    if (!this.#isOpen || !theirs.logRecovered) return true;
    const { prepared } = this;
    if (theirs.levelPrepared > prepared) void this.#prepare(theirs.levelPrepared, isEmpty ? theirs.limits : undefined);
    return theirs.levelPrepared === prepared;
  }

  /** Which of the others has no room for values of this size, and for which. */
  withoutRoom(valueBytes: number): { readonly id: ServerId; readonly possible: number } | undefined {
    for (const [id, { valueBytesPossible: possible }] of this.#introduced)
      if (possible < valueBytes) return { id, possible };
    return undefined;
  }

  /** A snapshot comes from a server that says this of itself: at level 0 it does not hold the plan. */
  async beforeSnapshot({ levelPlan: plan }: Pick<PeerLevelInfo, 'levelPlan'>): Promise<void> {
    const { state, store } = this.#dependencies;
    if (state.rules.level === 0 && plan !== state.rules.plan) await keep(store, { plan });
  }

  /** The leader asks this server to prepare its folder. It may have missed that this was done. */
  onAsked(from: ServerId, level: number): void {
    if (level <= this.prepared) this.#dependencies.tellPrepared(from, this.prepared);
    else void this.#prepare(level);
  }

  onPreparedElsewhere(by: ServerId, level: number): void {
    const known = this.#introduced.get(by);
    if (known !== undefined) this.#introduced.set(by, { ...known, levelPrepared: level });
    this.#look();
  }

  /**
   * To be called when the state was made from a snapshot, and whenever the limits have changed.
   * They can rise above what a server has room for that is away meanwhile: it would refuse what the
   * others take.
   *
   * @throws ServerError, which ends the run, when this server has no room for the values of the
   * cluster.
   */
  checkRoom(): void {
    const { state, options, missingRoom } = this.#dependencies;
    const { level, limits } = state.rules;
    const missing = level > 0 ? missingRoom(limits.valueBytesMax) : undefined;
    if (missing === undefined) return;
    throw new ServerError(
      'CONFIGURATION',
      `the cluster takes values of ${limits.valueBytesMax} bytes, and this server has no room for them with limits.valueBytesMax = ${options.valueBytesMax}: start it with ${missing}`,
    );
  }

  /** To be called when blocks were applied. Throws as `checkRoom` does. */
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
    // A snapshot of level 0 does not hold the plan.
    if (rules.level === 0 && rules.plan !== (before?.plan ?? 'wait')) void keep(store, { plan: rules.plan });
    if (before !== undefined && rules.level > before.level) {
      this.#knownSinceMs = undefined;
      this.#noteKnown();
      const { level } = rules;
      logger.info({ event: 'level_raised', clusterLevel: level }, `the cluster is at level ${level}`);
    }
  }

  #warnOfOptions(inForce: ClusterLimits): void {
    const { options, logger } = this.#dependencies;
    for (const name of ['valueBytesMax', 'sessionsMax'] as const) {
      if (options[name] === inForce[name]) continue;
      logger.warn(
        { event: 'option_superseded', option: `limits.${name}` },
        `the option limits.${name} is ${options[name]}, and ${inForce[name]} counts: the limits of a running cluster are changed with "zkl limits"`,
      );
    }
  }

  #look(): void {
    const { membership, isOld, state, levelMax } = this.#dependencies;
    if (membership.peers.some((id) => isOld(id))) this.#knownSinceMs = undefined;
    else this.#noteKnown();
    const { level, plan, historyId } = state.rules;
    if (!this.#leading || this.#isBusy || level >= this.goal) return;
    const isNamed = historyId !== undefined;
    if (isNamed && this.#isNew === undefined) return this.#findAge();
    const own = { levelMax, prepared: this.prepared };
    const step = nextStep({ target: level + 1, plan, own, others: this.members, isNamed, leftMs: this.#leftMs() });
    this.#take(step, level + 1);
  }

  #findAge(): void {
    this.#isBusy = true;
    void this.#dependencies
      .isNew()
      .catch(() => false)
      .then((isNew) => {
        this.#isNew = isNew;
        this.#isBusy = false;
        this.#look();
      });
  }

  #take(step: LevelStep, target: number): void {
    const { askToPrepare } = this.#dependencies;
    switch (step.kind) {
      case 'none':
        return;
      case 'begin':
        return this.#begin(target);
      case 'prepare':
        for (const id of step.members) askToPrepare(id, target);
        return;
      case 'prepareSelf':
        void this.#prepare(target);
        return;
      case 'raise':
        return this.#raise(target);
    }
  }

  /** The last moment at which the plan counts: what was planned before is applied first. */
  #begin(target: number): void {
    const { readBarrier, state, membership, askToPrepare } = this.#dependencies;
    this.#isBusy = true;
    readBarrier((refusal) => {
      this.#isBusy = false;
      if (refusal !== undefined || !this.#leading || state.rules.plan === 'hold') return;
      for (const id of membership.peers) askToPrepare(id, target);
      if (membership.peers.length === 0) void this.#prepare(target);
    });
  }

  #raise(level: number): void {
    const { propose, state } = this.#dependencies;
    const { rules, firstLimits } = state;
    const { historyId: id, parentId: parent, level: before } = rules;
    if (id === undefined) return;
    this.#isBusy = true;
    const limits = before === 0 ? firstLimits : rules.limits;
    propose(encodeCommand({ kind: 'raiseLevel', level, limits, history: { id, parent } }), () => {
      this.#isBusy = false;
    });
  }

  /** Durable before it is told. What fails for want of room is asked for again. */
  #prepare(level: number, limits?: ClusterLimits): Promise<void> {
    if (level <= this.prepared || level > this.#dependencies.levelMax) return Promise.resolve();
    this.#preparing ??= this.#write(level, limits)
      .catch((error: unknown) => {
        const words = 'the data folder could not be prepared for the next level: it is tried again';
        this.#dependencies.logger.warn({ event: 'level_not_prepared', clusterLevel: level, error }, words);
      })
      .finally(() => {
        this.#preparing = undefined;
      });
    return this.#preparing;
  }

  async #write(level: number, limits: ClusterLimits | undefined): Promise<void> {
    const { store, state, membership, tellPrepared, onPrepared, logger } = this.#dependencies;
    if (limits !== undefined) state.recall({ limits });
    const { valueBytesMax, sessionsMax } = state.firstLimits;
    if (state.rules.level === 0) await keep(store, { limits: `${valueBytesMax} ${sessionsMax}` });
    await store.raiseFormat?.(level + FIRST_FORMAT);
    onPrepared(level);
    const release = LEVEL_RELEASES[level];
    logger.info(
      { event: 'level_prepared', clusterLevel: level },
      `servers that do not know level ${level} of release ${release} cannot open the data folder any more`,
    );
    for (const id of membership.peers) tellPrepared(id, level);
    this.#look();
  }

  #noteKnown(): void {
    const { membership, state } = this.#dependencies;
    const target = state.rules.level + 1;
    const isKnown = membership.peers.every((id) => (this.#introduced.get(id)?.levelMax ?? 0) >= target);
    this.#knownSinceMs = isKnown ? (this.#knownSinceMs ?? performance.now()) : undefined;
  }

  #leftMs(): number {
    if (this.#isNew === true) return 0;
    const { delayMs } = this.#dependencies;
    return this.#knownSinceMs === undefined ? delayMs : Math.max(0, this.#knownSinceMs + delayMs - performance.now());
  }
}

async function keep(
  store: Pick<LogStore, 'note'>,
  notes: { readonly plan?: LevelPlan; readonly limits?: string },
): Promise<void> {
  await store.note?.(notes);
}

/** Reads the note `limits`: what a log of level 0 was written with. */
export function limitsOf(note: string | undefined): ClusterLimits | undefined {
  const [valueBytesMax = 0, sessionsMax = 0] = (note ?? '').split(' ').map(Number);
  return valueBytesMax > 0 && sessionsMax > 0 ? { valueBytesMax, sessionsMax } : undefined;
}
