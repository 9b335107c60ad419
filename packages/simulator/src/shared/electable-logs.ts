import {
  compareZxid,
  endOf,
  formatZxid,
  prevOf,
  Quorums,
  sameZxid,
  ZXID_ZERO,
  type Block,
  type ServerId,
  type Zxid,
} from '@zkl/consensus';
import { keyOf } from './zxid-key.ts';

/** What the disk of a server that may vote holds durably. */
export interface VotingDisk {
  readonly id: ServerId;
  readonly currentEpoch: number;
  readonly last: Zxid;
}

/**
 * Decides whether a server could be elected without a committed block, if all servers crashed now.
 *
 * Discovery only repeats the comparison that the election makes, so such a server would truncate
 * the block on all others. A run needs several more faults to show that loss, and seldom has them.
 */
export class ElectableLogs {
  /** For the end of each block: its predecessor, and the quorums of a log that ends there. */
  readonly #blocks = new Map<number, { readonly prev: Zxid; readonly quorums: Quorums }>();
  #committed = ZXID_ZERO;

  /** @param initial - The quorums until a log has a member list. */
  constructor(initial: Quorums) {
    this.#blocks.set(keyOf(ZXID_ZERO), { prev: ZXID_ZERO, quorums: initial });
  }

  /** Must be called for every block before it is on any disk. Further calls change nothing. */
  onBlock(block: Block): void {
    const prev = prevOf(block);
    const quorums = block.members === undefined ? this.#blocks.get(keyOf(prev))?.quorums : Quorums.of(block.members);
    if (quorums !== undefined) this.#blocks.set(keyOf(endOf(block)), { prev, quorums });
  }

  onCommitted(zxid: Zxid): void {
    if (compareZxid(zxid, this.#committed) > 0) this.#committed = zxid;
  }

  /**
   * Describes an election that would lose a committed block, if there is one. A candidate counts
   * votes by the last member list in its own log, and need not be a voter in that list.
   *
   * @param disks - Without the servers whose votes do not count, such as fresh and damaged ones.
   */
  findLoss(disks: readonly VotingDisk[]): string | undefined {
    for (const candidate of disks) {
      if (this.#hasCommitted(candidate.last)) continue;
      const voters = disks.filter((disk) => compareDisks(disk, candidate) <= 0).map(({ id }) => id);
      if (this.#blocks.get(keyOf(candidate.last))?.quorums.isQuorum((id) => voters.includes(id)) !== true) continue;
      const log = `epoch ${candidate.currentEpoch}, log ${formatZxid(candidate.last)}`;
      return `[${voters.join(' ')}] could elect server ${candidate.id} (${log}), which lacks the committed ${formatZxid(this.#committed)}`;
    }
    return undefined;
  }

  /** Follows the predecessors, because a log of another epoch can have a higher zxid without it. */
  #hasCommitted(last: Zxid): boolean {
    let at = last;
    while (compareZxid(at, this.#committed) > 0) at = this.#blocks.get(keyOf(at))?.prev ?? this.#committed;
    return sameZxid(at, this.#committed);
  }
}

/** The order of votes. It is not the core's own function, so that a bug there cannot hide here. */
function compareDisks(a: VotingDisk, b: VotingDisk): number {
  return a.currentEpoch - b.currentEpoch || compareZxid(a.last, b.last);
}
