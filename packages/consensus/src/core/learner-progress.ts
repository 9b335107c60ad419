import type { Block } from './block.ts';
import { endOf, weightOfAll } from './block.ts';
import type { BlockCache } from './block-cache.ts';
import { dropFirst } from './drop-first.ts';
import { LinkWindow } from './link-window.ts';
import type { Standing } from './messages.ts';
import type { ServerId } from './server-id.ts';
import { roundTripTicksMaxOf, type TickClock } from './tick-timeouts.ts';
import { compareZxid, ZXID_ZERO, type Zxid } from './zxid.ts';

/** A peer's replication progress, as the leader sees it. */
export interface PeerProgress {
  readonly id: ServerId;
  readonly synced: boolean;
  /**
   * Whether the peer counts toward quorums if it is a voter. False for a recovering member, until
   * the other servers have committed a write that was proposed after it joined.
   */
  readonly counts: boolean;
  readonly durable: Zxid;
  readonly lagBytes: number;
}

/**
 * The leader's record of one attempt by a learner to follow it. The stages are:
 *
 * - `info`: the learner has asked to follow.
 * - `promised`: the learner has acknowledged the epoch.
 * - `sending`: the leader is streaming its log, both old blocks and new proposals.
 * - `history`: the stream is waiting for blocks to be read from disk.
 * - `snapshot`: the stream is waiting for a snapshot transfer.
 */
export class LearnerProgress {
  readonly id: ServerId;
  readonly attempt: number;
  readonly standing: Standing;
  readonly acceptedEpoch: number;
  stage: 'info' | 'promised' | 'sending' | 'history' | 'snapshot' = 'info';
  /** The learner's last adopted epoch and last zxid when it acknowledged the new epoch. */
  currentEpoch = 0;
  lastZxid: Zxid = ZXID_ZERO;
  /** The last zxid that the leader has sent to the learner. */
  sent: Zxid = ZXID_ZERO;
  /** The last zxid that the learner has acknowledged as durable. */
  durable: Zxid = ZXID_ZERO;
  /**
   * The zxid up to which the learner needs the log before it is sent NEWLEADER. It is the end of
   * the leader's log when synchronization starts.
   */
  syncTarget: Zxid | undefined;
  /**
   * True once the learner has been sent Sync, the zxid up to which its log matches the leader's.
   */
  syncSent = false;
  /**
   * True if the learner newly promised this epoch. An earlier promise of the same epoch may have
   * been made to another leader, so it does not count toward a quorum.
   */
  promiseCounts = false;
  newLeaderSent = false;
  /**
   * True once the learner has acknowledged NEWLEADER. It may then serve clients, and it counts
   * toward commits unless it is a recovering member.
   */
  synced = false;
  /**
   * True for a recovering member: a server that joined an existing cluster with missing data. It
   * counts toward no quorum until the leader admits it.
   */
  recovering = false;
  /** The last zxid in the leader's log when the recovering member joined. */
  recoveringSince: Zxid = ZXID_ZERO;
  /** The zxid of the second NEWLEADER message, which admits a recovering member to quorums. */
  admission: Zxid | undefined;
  committedSent: Zxid = ZXID_ZERO;
  /** The tick of the last message, or of later data that excuses the lack of one. */
  lastHeard: number;
  lastMessageAt: number;
  lastPongAt = -Infinity;
  /** The tick at which the latest read from disk for this learner began. */
  diskReadAt = 0;
  /** The number of the newest ping that the learner has answered. It confirms read barriers. */
  barrier = 0;
  /** How long the learner took to acknowledge the latest blocks. */
  ackTicks = 0;
  readonly link: LinkWindow;
  readonly #clock: TickClock;
  readonly #inflight: { end: Zxid; bytes: number; at: number }[] = [];
  #inflightBytes = 0;

  constructor(id: ServerId, attempt: number, standing: Standing, acceptedEpoch: number, clock: TickClock) {
    this.id = id;
    this.attempt = attempt;
    this.standing = standing;
    this.acceptedEpoch = acceptedEpoch;
    this.lastHeard = this.lastMessageAt = clock.now;
    this.link = new LinkWindow(clock);
    this.#clock = clock;
  }

  /** Whether the learner's acks count toward quorums, provided that it is listed as a voter. */
  get counts(): boolean {
    return this.synced && !this.recovering;
  }

  get inflightBytes(): number {
    return this.#inflightBytes;
  }

  /** A learner with a stopped disk may stay for days, so no blocks are cached for it. */
  get isAckOverdue(): boolean {
    const { now, ticks } = this.#clock;
    return this.#inflight.length > 0 && now - this.#inflight[0]!.at > roundTripTicksMaxOf(ticks);
  }

  report(window: BlockCache): PeerProgress {
    const { id, synced, counts, durable } = this;
    return { id, synced, counts, durable, lagBytes: window.bytesAfter(durable) };
  }

  onSent(blocks: readonly Block[]): void {
    const bytes = weightOfAll(blocks);
    this.sent = endOf(blocks[blocks.length - 1]!);
    this.#inflight.push({ end: this.sent, bytes, at: this.#clock.now });
    this.link.onSent(this.sent, bytes);
    this.#inflightBytes += bytes;
  }

  onPong(barrier: number, isOutOfBand = false): void {
    this.barrier = Math.max(this.barrier, barrier);
    // The ping has overtaken the blocks in transit, so this is no receipt for them.
    if (isOutOfBand) return;
    this.lastPongAt = this.#clock.now;
    this.link.onPong(barrier);
  }

  onDurable(zxid: Zxid): void {
    if (compareZxid(zxid, this.durable) <= 0) return;
    this.durable = zxid;
    this.link.onAck(zxid);
    let done = 0;
    while (done < this.#inflight.length && compareZxid(this.#inflight[done]!.end, zxid) <= 0) {
      const { bytes, at } = this.#inflight[done++]!;
      this.#inflightBytes -= bytes;
      this.ackTicks = this.#clock.now - at;
    }
    dropFirst(this.#inflight, done);
  }
}
