import type { ServerId } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand, KIND_MASK, KIND_SET, reserveOf, tagOf } from '@zkl/wire';
import type { Logger } from '../../base/logger.js';
import type { Propose } from '../session/session-endings.js';
import { ReserveShares } from './reserve-shares.js';
import { growthOf, lockZnodesOf, type GrowthState } from './write-growth.js';

/** The server state that `DataLimit` reads to decide whether a write fits in memory. */
export interface DataLimitDependencies {
  readonly state: GrowthState & Pick<ZnodeStateMachine, 'dataBytes' | 'isAnswered' | 'session'>;
  /** Total size of the writes that have been proposed but not yet applied. */
  readonly pendingBytes: () => number;
  /** This server's own limit on the data size, in bytes. */
  readonly ownMax: () => number;
  readonly isVoter: (id: ServerId) => boolean;
  readonly logger: Logger;
}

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
 */
export class DataLimit {
  readonly #dependencies: DataLimitDependencies;
  readonly #peerLimits = new Map<ServerId, number>();
  readonly #shares: ReserveShares;
  #smallestPeerLimit = Infinity;
  /** What the pending writes may add to the data beyond their own size. */
  #pendingGrowth = 0;
  /** The same for the write that `refuses` has checked last. */
  #lastGrowth = 0;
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
  }

  get #voterLimits(): [ServerId, number][] {
    return [...this.#peerLimits].filter(([id]) => this.#dependencies.isVoter(id));
  }

  /**
   * Returns true if this write must be rejected because it would grow the data beyond the limit.
   */
  refuses(operation: Uint8Array): boolean {
    const { state, pendingBytes } = this.#dependencies;
    const { max } = this;
    const { length } = operation;
    const heldBytes = state.dataBytes + pendingBytes() + this.#pendingGrowth;
    const bound = (tagOf(operation) & KIND_MASK) === KIND_SET ? 0 : GROWTH_FACTOR_MAX * length;
    this.#lastGrowth = bound;
    if (length + bound + this.#pendingGrowth <= UNDECODED_FRACTION * (max - heldBytes)) return false;
    const decoded = decodeCommand(operation);
    if (decoded === undefined) return false;
    const { command, writeId, session } = decoded;
    const growth = growthOf(command, state);
    this.#lastGrowth = Math.max(0, growth - length);
    if (growth <= 0 || heldBytes + growth <= max) return false;
    // Znodes have no owner, so the reserve is for locks, and is shared out by their sessions.
    // Containers can outlive those, so they alone get only half of the reserve.
    const znodes = growth <= LOCK_BYTES_MAX ? lockZnodesOf(command, state) : undefined;
    const reserve = znodes === undefined ? 0 : reserveOf(max) / (znodes === 'ephemeral' ? 1 : 2);
    const fits = heldBytes + growth <= max + reserve;
    if (fits && (session === undefined || this.#shares.take(operation, session, max / 100 / growth))) return false;
    // A retry of a write that was already applied adds no data, and must get its original result.
    if (writeId !== undefined && state.isAnswered(writeId)) return false;
    this.#logTransition(true, heldBytes, max);
    return true;
  }

  /** Counts the growth of the write that `refuses` has just let pass, until it has its outcome. */
  whilePending(done: Parameters<Propose>[1]): Parameters<Propose>[1] {
    const growth = this.#lastGrowth;
    if (growth === 0) return done;
    this.#pendingGrowth += growth;
    return (reply) => {
      this.#pendingGrowth -= growth;
      done(reply);
    };
  }

  /**
   * Called after writes are applied. Logs when space is available again, and warns when the data
   * exceeds this server's own limit: a follower cannot reject writes that its leader accepted.
   */
  onApplied(): void {
    const { state, ownMax, logger } = this.#dependencies;
    const { dataBytes } = state;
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
