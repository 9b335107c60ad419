import { compareZxid, ZXID_ZERO, type Zxid } from '@zkl/consensus';

/** The number of leader changes that are remembered. */
const GAPS_MAX = 1_024;

/** The log continues from `last` with the first write of `nextEpoch`. */
interface Gap {
  readonly last: Zxid;
  readonly nextEpoch: number;
}

/**
 * The ranges of zxids that the log skips, between the last write of an epoch and the first write of
 * the next. Only blocks that this process has applied count, so a gap that a snapshot covers is
 * unknown. That includes the jump that a restore makes.
 */
export class EpochGaps {
  readonly #gaps: Gap[] = [];
  #applied: Zxid = ZXID_ZERO;

  /** Records an applied block that ends at `applied`. Returns true if it follows a gap. */
  onApplied(applied: Zxid): boolean {
    const last = this.#applied;
    this.#applied = applied;
    if (applied.epoch === last.epoch || last.epoch === 0) return false;
    if (this.#gaps.push({ last, nextEpoch: applied.epoch }) > GAPS_MAX) this.#gaps.shift();
    return true;
  }

  /** Records that a snapshot has replaced the state. */
  onRestored(applied: Zxid): void {
    this.#applied = applied;
  }

  /** Whether the log certainly has no write with this zxid, and never will. */
  contains(zxid: Zxid): boolean {
    // No write has counter 0. Clients get such a zxid by subtracting 1 from that of a write.
    if (zxid.epoch >= this.#applied.epoch || zxid.counter === 0) return false;
    const gap = this.#gaps.findLast(({ last }) => compareZxid(last, zxid) < 0);
    return gap !== undefined && zxid.epoch < gap.nextEpoch;
  }
}
