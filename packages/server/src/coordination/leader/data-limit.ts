import type { ServerId } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand } from '@zkl/wire';
import type { Logger } from '../../base/logger.js';
import { growthOf, type GrowthState } from './write-growth.js';

/** The server state that `DataLimit` reads to decide whether a write fits in memory. */
export interface DataLimitDependencies {
  readonly state: GrowthState & Pick<ZnodeStateMachine, 'dataBytes' | 'isAnswered'>;
  /** Total size of the writes that have been proposed but not yet applied. */
  readonly pendingBytes: () => number;
  /** This server's own limit on the data size, in bytes. */
  readonly ownMax: () => number;
  readonly isVoter: (id: ServerId) => boolean;
  readonly logger: Logger;
}

/**
 * Safety margin, which also covers the parents that one write may create. A write that leaves this
 * much free space is accepted without being decoded.
 */
const SLACK_BYTES = 1 << 20;
/** A write adds at most this many times its size, as a transaction of creates with ACLs can. */
const GROWTH_FACTOR_MAX = 64;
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
  #smallestPeerLimit = Infinity;
  #refusing = false;
  #isAboveOwn = false;

  constructor(dependencies: DataLimitDependencies) {
    this.#dependencies = dependencies;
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
    const heldBytes = state.dataBytes + pendingBytes();
    if (heldBytes + GROWTH_FACTOR_MAX * operation.length + SLACK_BYTES <= max) return false;
    const decoded = decodeCommand(operation);
    if (decoded === undefined) return false;
    const { command, writeId } = decoded;
    const growth = growthOf(command, state);
    if (growth <= 0 || heldBytes + growth <= max) return false;
    // A retry of a write that was already applied adds no data, and must get its original result.
    if (writeId !== undefined && state.isAnswered(writeId)) return false;
    this.#logTransition(true, heldBytes, max);
    return true;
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
    if (dataBytes > max === this.#isAboveOwn) return;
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
