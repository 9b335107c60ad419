import { endOf, weightOf, type Block } from '../block.ts';
import type { CoreContext } from '../core-context.ts';
import { DeliveryWindow } from '../delivery-window.ts';
import { LINK_BYTES_MIN } from '../link-window.ts';
import type { ServerId } from '../server-id.ts';
import { sameZxid } from '../zxid.ts';

/**
 * The time in which a quorum must be able to commit the whole log, in synchronization timeouts. A
 * commit takes up to two syncs, so a shorter time would limit disks that have only a high latency.
 */
const COMMIT_TIMEOUTS = 1.5;
/** What may be uncommitted on disks of unknown bandwidth. */
const DISK_BYTES_MIN = 1 << 20;

/**
 * Keeps the uncommitted part of a leader's log short. The next leader has to copy it to a quorum
 * before it confirms any session heartbeat, whereas a write without a zxid is simply retried.
 */
export class ProposalWindow {
  readonly #ctx: CoreContext;
  readonly #uncommitted: DeliveryWindow;

  constructor(ctx: CoreContext) {
    this.#ctx = ctx;
    const { election, sync } = ctx.ticks;
    this.#uncommitted = new DeliveryWindow(ctx, COMMIT_TIMEOUTS * Math.max(election, sync), DISK_BYTES_MIN);
  }

  /**
   * What the links to a quorum can send at once, and its disks can store in time. A little is
   * always allowed, because only an uncommitted block reveals that a quorum cannot write.
   */
  get freeBytes(): number {
    const { quorums } = this.#ctx;
    let linkBytes = LINK_BYTES_MIN - this.#uncommitted.queuedBytes;
    for (const id of quorums.ids) {
      const bytes = this.#sendableBytes(id);
      if (bytes > linkBytes && quorums.isQuorum((peer) => this.#sendableBytes(peer) >= bytes)) linkBytes = bytes;
    }
    return Math.min(linkBytes, this.#uncommitted.freeBytes);
  }

  onProposed(block: Block): void {
    this.#uncommitted.onSent(endOf(block), weightOf(block));
  }

  onCommitted(): void {
    this.#uncommitted.onDelivered(this.#ctx.committed);
  }

  #sendableBytes(id: ServerId): number {
    if (id === this.#ctx.id) return Infinity;
    const learner = this.#ctx.learners.get(id);
    return learner?.counts === true && sameZxid(learner.sent, this.#ctx.last) ? learner.link.freeBytes : 0;
  }
}
