import { compareZxid, endOf, prevOf, Quorums, ZXID_ZERO, type Block, type ServerId, type Zxid } from '@zkl/consensus';
import { keyOf } from '../shared/zxid-key.ts';

/** A member list, or the initial members, and the zxid from which it applies. */
export interface Configuration {
  readonly zxid: Zxid;
  readonly quorums: Quorums;
  /** The configuration that this one replaces; undefined for the initial members. */
  readonly previous?: Configuration;
}

/**
 * Tracks which member list applies at each proposed block. It follows the chain of blocks and never
 * asks a core, so that checkers can compare a core's list with it.
 */
export class MemberHistory {
  readonly #initial: Configuration;
  /** The configuration at the end of each block, from the first block with a member list on. */
  readonly #configurations = new Map<number, Configuration>();
  /** The last set of voters and observers that any server has applied. */
  committed: Configuration;
  /** The last proposed configuration, until a block at or after it is committed. */
  undecided: Configuration | undefined;

  constructor(initial: readonly ServerId[]) {
    this.committed = this.#initial = { zxid: ZXID_ZERO, quorums: Quorums.ofVoters(initial) };
  }

  /** The voters and observers that are in effect for a log that ends at `zxid`. */
  at(zxid: Zxid): Configuration {
    return this.#configurations.get(keyOf(zxid)) ?? this.#initial;
  }

  onProposed(block: Block): void {
    const zxid = endOf(block);
    const previous = this.at(prevOf(block));
    const found = block.members === undefined ? previous : { zxid, quorums: Quorums.of(block.members), previous };
    if (found !== this.#initial) this.#configurations.set(keyOf(zxid), found);
    if (block.members !== undefined) this.undecided = found;
  }

  onCommitted(block: Block): void {
    if (block.members !== undefined) this.committed = this.at(endOf(block));
    if (this.undecided !== undefined && compareZxid(endOf(block), this.undecided.zxid) >= 0) this.undecided = undefined;
  }

  /**
   * Whether these servers are enough to commit the block. For a block between a joint list and its
   * final list, the new voters are enough, because the final list may already be in the log.
   */
  isQuorum(ids: readonly ServerId[], block: Block): boolean {
    const { quorums } = this.at(endOf(block));
    const needed = quorums.isJoint && block.members === undefined ? Quorums.ofVoters(quorums.voters) : quorums;
    return needed.isQuorum((id) => ids.includes(id));
  }
}
