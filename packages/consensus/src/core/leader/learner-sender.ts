import { assert } from '../assert.ts';
import { endOf } from '../block.ts';
import type { CoreContext } from '../core-context.ts';
import type { HistoryResult } from '../core-io.ts';
import type { LearnerProgress } from '../learner-progress.ts';
import { compareZxid, minZxid, sameZxid, type Zxid } from '../zxid.ts';

/**
 * Streams the leader's log to a learner, without gaps, from the last zxid that their logs share.
 * Blocks come from memory if possible, otherwise from disk, and after a snapshot if the log was
 * purged. Synchronization and broadcast use the same cursor, so no proposal can be lost between the
 * two phases (issue 1 found by ZAB's TLA+ specification).
 */
export class LearnerSender {
  readonly #ctx: CoreContext;

  constructor(ctx: CoreContext) {
    this.#ctx = ctx;
  }

  /**
   * Starts to synchronize a learner: records the zxid for NEWLEADER, and chooses DIFF, TRUNC or, if
   * the needed blocks were purged, SNAP.
   */
  begin(learner: LearnerProgress): void {
    learner.syncTarget = this.#ctx.last;
    const { lastZxid } = learner;
    if (compareZxid(lastZxid, this.#ctx.last) > 0) return this.#sync(learner, 'trunc', this.#ctx.last);
    this.#locate(learner, lastZxid, this.#ctx.window.read(lastZxid, this.#ctx.options.appendBytes));
  }

  onHistory(learner: LearnerProgress, result: HistoryResult): void {
    // Only durable blocks are evicted from memory, so the disk must have them. If it does not,
    // retrying the read would loop forever.
    assert(
      result.kind !== 'blocks' || result.blocks.length > 0,
      'blocks that were evicted from memory are missing from the log on disk',
    );
    learner.stage = 'sending';
    if (learner.syncSent) {
      if (result.kind === 'blocks') this.#append(learner, result.blocks);
      // The blocks that the learner needs next have been purged, so send a snapshot.
      else this.#askSnapshot(learner);
      return;
    }
    this.#locate(learner, learner.lastZxid, result, true);
  }

  onSnapshotSent(learner: LearnerProgress, zxid: Zxid): void {
    this.#sync(learner, 'snap', zxid);
  }

  /**
   * Sends the learner its next blocks, within the limits of its memory and its link. Sends
   * NEWLEADER as soon as the epoch's initial history has been sent.
   */
  pump(learner: LearnerProgress): void {
    while (learner.stage === 'sending' && learner.inflightBytes < this.#ctx.options.inflightBytes) {
      this.#sendNewLeader(learner);
      if (sameZxid(learner.sent, this.#ctx.last)) return learner.link.onAllSent();
      // The learner cannot serve before it has the initial history, so that delays nothing.
      const maxBytes = Math.min(
        this.#ctx.options.appendBytes,
        learner.newLeaderSent ? learner.link.freeBytes : Infinity,
      );
      if (maxBytes <= 0) return learner.link.onBacklog();
      const next = this.#ctx.window.read(learner.sent, maxBytes);
      if (next.kind === 'blocks') this.#append(learner, next.blocks);
      else this.#askHistory(learner, learner.sent, maxBytes);
    }
    // The rest waits for a disk.
    learner.link.onNoBacklog();
  }

  /** Sends the commit point to each learner that has not already received it in an Append. */
  sendCommits(learners: Iterable<LearnerProgress>): void {
    for (const learner of learners) {
      if (!learner.synced) continue;
      const committed = minZxid(this.#ctx.committed, learner.sent);
      if (compareZxid(committed, learner.committedSent) <= 0) continue;
      learner.committedSent = committed;
      this.#ctx.outbox.send(learner.id, { kind: 'commit', attempt: learner.attempt, committed });
    }
  }

  #locate(learner: LearnerProgress, last: Zxid, found: HistoryResult, fromDisk = false): void {
    if (found.kind === 'blocks') {
      this.#sync(learner, 'diff', last);
      if (fromDisk && found.blocks.length > 0) this.#append(learner, found.blocks);
    } else if (found.kind === 'diverged') {
      this.#sync(learner, 'trunc', found.at);
    } else if (fromDisk) {
      this.#askSnapshot(learner);
    } else {
      this.#askHistory(learner, last);
    }
  }

  #sync(learner: LearnerProgress, mode: 'diff' | 'trunc' | 'snap', zxid: Zxid): void {
    learner.stage = 'sending';
    learner.sent = zxid;
    learner.syncSent = true;
    this.#ctx.outbox.send(learner.id, { kind: 'sync', attempt: learner.attempt, mode, zxid });
  }

  #append(learner: LearnerProgress, blocks: Parameters<LearnerProgress['onSent']>[0]): void {
    if (blocks.length === 0) return;
    learner.onSent(blocks);
    const committed = minZxid(this.#ctx.committed, endOf(blocks[blocks.length - 1]!));
    learner.committedSent = committed;
    this.#ctx.outbox.send(learner.id, { kind: 'append', attempt: learner.attempt, blocks, committed });
  }

  #sendNewLeader(learner: LearnerProgress): void {
    if (learner.newLeaderSent || compareZxid(learner.sent, learner.syncTarget!) < 0) return;
    learner.newLeaderSent = true;
    const { attempt, syncTarget } = learner;
    const epoch = this.#ctx.currentEpoch;
    this.#ctx.outbox.send(learner.id, { kind: 'newLeader', attempt, epoch, zxid: syncTarget! });
  }

  #askHistory(learner: LearnerProgress, after: Zxid, maxBytes = this.#ctx.options.appendBytes): void {
    learner.stage = 'history';
    learner.diskReadAt = this.#ctx.now;
    const { id: to, attempt } = learner;
    this.#ctx.outbox.readHistory.push({ to, attempt, after, maxBytes });
  }

  #askSnapshot(learner: LearnerProgress): void {
    // An unsynchronized learner had nothing to respond to while the log was read. If a stalled read
    // counted as its silence, every attempt could time out before the snapshot's first chunk.
    const { now, ticks } = this.#ctx;
    if (!learner.synced && now - learner.diskReadAt >= ticks.election) learner.lastHeard = now;
    learner.stage = 'snapshot';
    learner.syncSent = false;
    this.#ctx.outbox.sendSnapshot.push({ to: learner.id, attempt: learner.attempt });
  }
}
