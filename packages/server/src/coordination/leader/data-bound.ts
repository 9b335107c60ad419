import type { ServerId } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand } from '@zkl/wire';
import type { Logger } from '../../base/logger.js';
import { growthOf, type GrowthState } from './write-growth.js';

/** What the bound needs of the rest of the server. */
export interface DataBoundDependencies {
  readonly state: GrowthState & Pick<ZnodeStateMachine, 'dataBytes' | 'isAnswered'>;
  /** Bytes of writes that were proposed and are not applied. */
  readonly pendingBytes: () => number;
  /** What this server has room for. */
  readonly ownMax: () => number;
  readonly logger: Logger;
}

/** What a write that is neither decoded nor measured may grow by, beside its bytes. */
const SLACK_BYTES = 1 << 20;
/**
 * Once writes were refused, they are taken again when there is this share of room: said once, not
 * at each write.
 */
const ROOM_SHARE = 0.02;

/**
 * The total of the data is bounded, since every server holds all of it in memory. The leader
 * refuses what passes the bound before it proposes it: what is in the log every server must apply.
 * It keeps to the least of the bounds that it knows, its own and those of the servers it is
 * connected with.
 */
export class DataBound {
  readonly #dependencies: DataBoundDependencies;
  readonly #others = new Map<ServerId, number>();
  #leastOfOthers = Infinity;
  #refusing = false;
  #isAboveOwn = false;

  constructor(dependencies: DataBoundDependencies) {
    this.#dependencies = dependencies;
  }

  /** Bytes of data that this server lets the cluster hold while it leads. */
  get max(): number {
    return Math.min(this.#dependencies.ownMax(), this.#leastOfOthers);
  }

  /** Another server tells its bound. It is kept when that server is lost: it will come back. */
  onPeerBound(peer: ServerId, bytes: number): void {
    this.#others.set(peer, bytes);
    this.#leastOfOthers = Math.min(...this.#others.values());
  }

  /** Whether this write is refused: it would make the data grow beyond the bound. */
  refuses(operation: Uint8Array): boolean {
    const { state, pendingBytes } = this.#dependencies;
    const { max } = this;
    const heldBytes = state.dataBytes + pendingBytes();
    if (heldBytes + operation.length + SLACK_BYTES <= max) return false;
    const decoded = decodeCommand(operation);
    if (decoded === undefined) return false;
    const { command, writeId } = decoded;
    const growth = growthOf(command, state);
    if (growth <= 0 || heldBytes + growth <= max) return false;
    // It was applied before: it gets its first answer.
    if (writeId !== undefined && state.isAnswered(writeId)) return false;
    this.#tell(true, heldBytes, max);
    return true;
  }

  /**
   * Writes were applied. A follower cannot refuse them; it says when it has less room than its
   * leader.
   */
  onApplied(): void {
    const { state, ownMax, logger } = this.#dependencies;
    const { dataBytes } = state;
    if (this.#refusing && dataBytes < (1 - ROOM_SHARE) * this.max) this.#tell(false, dataBytes, this.max);
    const max = ownMax();
    if (dataBytes > max === this.#isAboveOwn) return;
    this.#isAboveOwn = !this.#isAboveOwn;
    if (!this.#isAboveOwn) return;
    logger.warn(
      { event: 'data_above_bound', dataBytes, dataBytesMax: max },
      'the data are larger than this server has room for: give it more memory, or delete something',
    );
  }

  #tell(refusing: boolean, dataBytes: number, dataBytesMax: number): void {
    if (refusing === this.#refusing) return;
    this.#refusing = refusing;
    const { logger } = this.#dependencies;
    if (refusing) {
      const smallest = [...this.#others].find(([, bytes]) => bytes === dataBytesMax)?.[0];
      const who = smallest === undefined ? 'this server' : `server ${smallest}`;
      logger.error(
        { event: 'memory_full', dataBytes, dataBytesMax, ...(smallest !== undefined && { smallest }) },
        `writes that need more memory are refused, since ${who} has no room for more; delete something, or give it more`,
      );
    } else logger.info({ event: 'memory_free', dataBytes, dataBytesMax }, 'there is room for writes again');
  }
}
