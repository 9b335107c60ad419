import type { ServerId } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand, KIND_MASK, KIND_SET, reserveOf, tagOf } from '@zkl/wire';
import type { Logger } from '../../base/logging/logger.ts';
import type { Propose } from '../session/stepwise-session-close.ts';
import { ReserveShares } from './data-reserve-shares.ts';
import {
  changesNothing,
  createdOrDeletedBy,
  growthOf,
  lockZnodesOf,
  overheadOf,
  type Growth,
  type GrowthState,
} from './estimate-data-growth.ts';

/** The server state that `DataLimit` reads to decide whether a write fits in memory. */
export interface DataLimitDependencies {
  readonly state: GrowthState & Pick<ZnodeStateMachine, 'dataBytes' | 'isAnswered' | 'lockZnodeCount' | 'session'>;
  /** Total size of the writes that have been proposed but not yet applied. */
  readonly pendingBytes: () => number;
  /** This server's own limit on the data size, in bytes. */
  readonly ownMax: () => number;
  readonly isVoter: (id: ServerId) => boolean;
  readonly logger: Logger;
}

/**
 * `unsure`: the write fits beside the stored data, but perhaps not after the pending writes. Only
 * their outcomes can decide that.
 */
export type Fit = 'fits' | 'unsure' | 'full';

const NO_PATHS: readonly string[] = [];
const NOTHING_FREED: Growth['freed'] = [];
/** A write adds at most this many times its size, as a path of missing one-letter parents can. */
const GROWTH_FACTOR_MAX = 84;
/** Writes count by that bound, undecoded, while it takes this part of the free space. */
const UNDECODED_FRACTION = 1 / 16;
/** The most that a write may add if it is to use the reserve. */
const LOCK_BYTES_MAX = 4_096;
/**
 * The end of a `memory_full` condition is logged only when this fraction of the limit is free
 * again, so that the log does not flap with every write.
 */
const RECOVERY_FRACTION = 0.02;

/**
 * Limits the total size of the data, because every server holds all of it in memory. The leader
 * must reject an oversized write before proposing it, since every server has to apply whatever is
 * in the log. It enforces the smallest of its own limit and those that the voters have reported.
 *
 * A write is checked against the lower of two upper bounds on the size after the pending writes:
 *
 * - The stored data plus the whole size of each pending write. This is far too high for overwrites.
 * - The previous bound plus the growth of the write that was accepted then. It ignores space that
 *   has been freed since, because a pending write may fill that again: a value is emptied, and an
 *   "overwrite" was measured before that was applied.
 */
export class DataLimit {
  readonly #dependencies: DataLimitDependencies;
  readonly #peerLimits = new Map<ServerId, number>();
  readonly #shares: ReserveShares;
  #smallestPeerLimit = Infinity;
  /** What the pending writes may add to the data beyond their own size. */
  #pendingOverhead = 0;
  /** The second bound, after the write that was accepted last. */
  #projectedBytes = Infinity;
  /** Per path, the bytes of its value that pending transactions free for their other steps. */
  readonly #spent = new Map<string, number>();
  /**
   * The size of the pending writes, if they are all known to change nothing. They do not count
   * then. Otherwise a flood of failing writes would be `unsure` one by one, and take a round each.
   */
  #inertBytes = 0;
  /**
   * Where the pending writes may create or delete znodes. Without this list, each write whose
   * growth depends on whether its znode exists would take a round of its own in a full cluster.
   */
  readonly #paths = new Set<string>();
  /** The size of the writes in that list. It is complete only while nothing else is pending. */
  #listedBytes = 0;
  /** How to update these fields for the write that was checked last. */
  readonly #last = {
    overhead: 0,
    projectedBytes: 0,
    freed: NOTHING_FREED,
    inertBytes: 0,
    paths: NO_PATHS,
    listedBytes: 0,
  };
  /** The limit at the last check, and the least size of the data under that limit. */
  readonly #least = { max: 0, dataBytes: 0 };
  #refusing = false;
  #isAboveOwn = false;

  constructor(dependencies: DataLimitDependencies) {
    this.#dependencies = dependencies;
    this.#shares = new ReserveShares((session) => dependencies.state.session(session)?.ephemerals);
  }

  /** The limit on the data size, in bytes, that this server enforces while it is the leader. */
  get max(): number {
    return Math.min(this.#dependencies.ownMax(), this.#smallestPeerLimit);
  }

  /**
   * Records a peer's limit. It still applies after the peer disconnects, as the peer will return.
   */
  onPeerLimit(peer: ServerId, bytes: number): void {
    this.#peerLimits.set(peer, bytes);
    this.onMembersChanged();
  }

  /** No write waits for an observer, so a small one must not stop the writes of the cluster. */
  onMembersChanged(): void {
    this.#smallestPeerLimit = Math.min(...this.#voterLimits.map(([, bytes]) => bytes));
    // A follower checks no writes, so `check` would miss a limit that rises and falls again.
    if (this.max !== this.#least.max) this.#least.max = 0;
  }

  get #voterLimits(): [ServerId, number][] {
    return [...this.#peerLimits].filter(([id]) => this.#dependencies.isVoter(id));
  }

  /**
   * Decides whether a write would grow the data beyond the limit.
   *
   * @param isDrained - True if no client's write is pending. The result is then never `unsure`.
   */
  check(operation: Uint8Array, isDrained = false): Fit {
    const { state, pendingBytes } = this.#dependencies;
    const { max } = this;
    const { dataBytes } = state;
    const { length } = operation;
    const last = this.#last;
    this.#least.dataBytes = this.#least.max === max ? Math.min(this.#least.dataBytes, dataBytes) : dataBytes;
    this.#least.max = max;
    const allPending = pendingBytes() + this.#pendingOverhead;
    const isSettled = allPending === 0 || allPending === this.#inertBytes;
    const pending = isDrained || isSettled ? 0 : allPending;
    const heldBytes = Math.max(dataBytes, Math.min(dataBytes + pending, this.#projectedBytes));
    const bound = (tagOf(operation) & KIND_MASK) === KIND_SET ? 0 : GROWTH_FACTOR_MAX * length;
    last.overhead = bound;
    last.projectedBytes = heldBytes + length + bound;
    last.freed = NOTHING_FREED;
    last.paths = NO_PATHS;
    last.inertBytes = last.listedBytes = 0;
    if (length + bound + this.#pendingOverhead <= UNDECODED_FRACTION * (max - dataBytes - pending)) return 'fits';
    const decoded = decodeCommand(operation);
    if (decoded === undefined) return 'fits';
    const { command, writeId, session } = decoded;
    if (allPending === 0) this.#paths.clear();
    const isListed = allPending === 0 || allPending === this.#listedBytes;
    const effects = pending === 0 ? undefined : { spent: this.#spent, paths: isListed ? this.#paths : undefined };
    const { bytes: growth, freed } = growthOf(command, state, effects);
    const paths = isListed ? createdOrDeletedBy(command, state) : undefined;
    const isInert = isSettled && changesNothing(command, state);
    last.overhead = isInert ? 0 : overheadOf(command);
    last.projectedBytes = heldBytes + (isInert ? 0 : Math.max(0, growth));
    last.inertBytes = isInert ? allPending + length : 0;
    last.freed = freed;
    last.paths = paths ?? NO_PATHS;
    last.listedBytes = paths === undefined ? 0 : allPending + length + last.overhead;
    if (growth <= 0 || heldBytes + growth <= max) return 'fits';
    // Znodes have no owner, so the reserve is for locks, and is shared out by their sessions.
    // Containers can outlive those, so they alone get only half of the reserve.
    const alone = pending === 0 ? growth : growthOf(command, state).bytes;
    const znodes = alone <= LOCK_BYTES_MAX ? lockZnodesOf(command, state) : undefined;
    let reserve = znodes === undefined ? 0 : this.#reserveFor(alone, znodes === 'ephemeral' ? 1 : 0.5);
    if (growth === alone && heldBytes + growth <= max + reserve) {
      if (session === undefined || this.#shares.take(operation, session, max / 100 / growth)) return 'fits';
      reserve = 0;
    }
    // A retry of a write that was already applied adds no data, and must get its original result.
    if (writeId !== undefined && state.isAnswered(writeId)) return 'fits';
    if (alone <= 0 || dataBytes + alone <= max + reserve) return 'unsure';
    this.#logTransition(true, dataBytes, max);
    return 'full';
  }

  /**
   * How far above the limit a lock may take the data. If the limit has fallen below the data, the
   * reserve begins at their size. A server that restarts cannot tell that from a flood of locks,
   * and would add a reserve each time. So it does that only while the existing locks, taken to be
   * of this one's size, fit into the reserve or half of the excess, and into the limit.
   */
  #reserveFor(lockBytes: number, share: number): number {
    const { max, dataBytes } = this.#least;
    const [reserve, excess] = [share * reserveOf(max), Math.max(0, dataBytes - max)];
    const allLocksBytes = this.#dependencies.state.lockZnodeCount * lockBytes;
    return allLocksBytes < Math.min(max, Math.max(reserve, excess / 2)) ? reserve + excess : reserve;
  }

  /** Counts the write that `check` has just accepted, until it has its outcome. */
  whilePending(done: Parameters<Propose>[1]): Parameters<Propose>[1] {
    const { overhead, projectedBytes, freed, inertBytes, paths, listedBytes } = this.#last;
    this.#projectedBytes = projectedBytes;
    this.#inertBytes = inertBytes;
    this.#listedBytes = listedBytes;
    for (const path of paths) this.#paths.add(path);
    if (overhead === 0 && freed.length === 0) return done;
    this.#count(overhead, freed, 1);
    return (reply) => {
      this.#count(overhead, freed, -1);
      done(reply);
    };
  }

  #count(overhead: number, freed: Growth['freed'], sign: 1 | -1): void {
    this.#pendingOverhead += sign * overhead;
    for (const [path, bytes] of freed) {
      const spent = (this.#spent.get(path) ?? 0) + sign * bytes;
      if (spent === 0) this.#spent.delete(path);
      else this.#spent.set(path, spent);
    }
  }

  /**
   * Called after writes are applied. Logs when space is available again, and warns when the data
   * exceeds this server's own limit: a follower cannot reject writes that its leader accepted.
   */
  onApplied(): void {
    const { state, ownMax, logger } = this.#dependencies;
    const { dataBytes } = state;
    this.#inertBytes = this.#listedBytes = 0;
    if (this.#refusing && dataBytes < (1 - RECOVERY_FRACTION) * this.max)
      this.#logTransition(false, dataBytes, this.max);
    const max = ownMax();
    if (dataBytes > max + reserveOf(max) === this.#isAboveOwn) return;
    this.#isAboveOwn = !this.#isAboveOwn;
    if (!this.#isAboveOwn) return;
    logger.warn(
      { event: 'data_above_bound', dataBytes, dataBytesMax: max },
      "the data exceeds this server's size limit (limits.dataBytesMax): give the server more memory, or delete znodes",
    );
  }

  #logTransition(refusing: boolean, dataBytes: number, dataBytesMax: number): void {
    if (refusing === this.#refusing) return;
    this.#refusing = refusing;
    const { logger } = this.#dependencies;
    if (refusing) {
      const smallest = this.#voterLimits.find(([, bytes]) => bytes === dataBytesMax)?.[0];
      const server = smallest === undefined ? 'this server' : `server ${smallest}`;
      logger.error(
        { event: 'memory_full', dataBytes, dataBytesMax, ...(smallest !== undefined && { smallest }) },
        `rejecting writes that add data, because ${server} has reached its data size limit: delete znodes, or give that server more memory`,
      );
    } else
      logger.info(
        { event: 'memory_free', dataBytes, dataBytesMax },
        'the data is below the size limit again, so writes that add data are accepted',
      );
  }
}
