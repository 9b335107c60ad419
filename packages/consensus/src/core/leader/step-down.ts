/**
 * When a leader steps down although it has a quorum. No read is served and no session heartbeat is
 * confirmed during an election, so the others must be able to finish one.
 */

import type { CoreContext } from '../core-context.ts';
import type { LearnerProgress } from '../learner-progress.ts';
import { slowAppendTicksOf } from '../tick-timeouts.ts';
import { compareZxid } from '../zxid.ts';

/**
 * The longest ack of a quick follower, in synchronization timeouts. An election takes about nine
 * syncs, and a default session survives an outage of three and a half such timeouts.
 */
const QUICK_ACK_TIMEOUTS = 1 / 4;
/**
 * A follower that waits for a read receives nothing, so it is not measured again. Its last ack
 * counts only for this many synchronization timeouts, or one slow ack could block writes forever.
 */
const STALE_ACK_TIMEOUTS = 2;
/** If all links are slow, each server tries only once in this many synchronization timeouts. */
const SLOW_LINKS_RETRY_TIMEOUTS = 300;
/** A follower that is lost this often may just have been restarted. */
const LOST_FOLLOWERS_MAX = 2;
/** A larger limit for blocks does not make a link slow. */
const APPEND_BYTES_MAX = 1 << 20;

/**
 * Whether a leader should step down although the others commit without its failed disk. If they are
 * slow, it stays until it holds as many unwritten blocks as a follower may, or until it proves
 * unreliable: each follower that it loses then stops the writes for several of their syncs.
 */
export function shouldStepDown(ctx: CoreContext): boolean {
  if (!ctx.disk.isFailed) return false;
  if (ctx.disk.unwrittenBytes >= ctx.options.inflightBytes) return true;
  if (ctx.lostNeededFollowers > LOST_FOLLOWERS_MAX) return true;
  return isQuorumOf(ctx, (learner) => learner.counts && isQuick(ctx, learner));
}

/** Counts a follower that a leader has removed, if nothing can be committed without it. */
export function onFollowerLost(ctx: CoreContext, lost: LearnerProgress): void {
  if (ctx.disk.isFailed && lost.counts && !isQuorumOf(ctx, ({ counts }) => counts)) ctx.lostNeededFollowers++;
}

/**
 * Whether the others would commit if one of them did not have to catch up from this leader's disk.
 * That disk never counts as failed, because nothing is committed without it.
 */
export function blocksQuorum(ctx: CoreContext): boolean {
  const { disk, committed, now, ticks } = ctx;
  if (!disk.isOverdue || !disk.isQuorumStalled) return false;
  const isAhead = (learner: LearnerProgress): boolean => learner.counts && compareZxid(learner.durable, committed) > 0;
  const awaitsRead = ({ stage, recovering, inflightBytes, diskReadAt }: LearnerProgress): boolean =>
    (stage === 'history' || stage === 'snapshot') &&
    !recovering &&
    inflightBytes === 0 &&
    now - diskReadAt >= ticks.election;
  const hasBetterDisk = [...ctx.learners.values()].some(isAhead);
  const mayBeQuick = (learner: LearnerProgress): boolean =>
    isQuick(ctx, learner) || (awaitsRead(learner) && now - learner.diskReadAt >= STALE_ACK_TIMEOUTS * ticks.sync);
  return (
    hasBetterDisk && isQuorumOf(ctx, (learner) => (isAhead(learner) || awaitsRead(learner)) && mayBeQuick(learner))
  );
}

/**
 * Whether writes pile up behind links that are slower than a cluster needs, so that another
 * server's are probably better. Pings still pass, so the followers cannot notice it.
 */
export function hasSlowLinks(ctx: CoreContext): boolean {
  const { id, now, ticks, quorums, learners, options, slowLinksAt } = ctx;
  if (now - slowLinksAt < SLOW_LINKS_RETRY_TIMEOUTS * ticks.sync) return false;
  const bytesPerTickMin = Math.min(options.appendBytes, APPEND_BYTES_MAX) / slowAppendTicksOf(ticks);
  const counts = (peer: number): boolean => learners.get(peer)?.counts === true;
  const isFast = (peer: number): boolean => counts(peer) && learners.get(peer)!.link.bytesPerTick >= bytesPerTickMin;
  return !quorums.isQuorum((peer) => peer === id || isFast(peer)) && quorums.isQuorum(counts);
}

function isQuick({ ticks }: CoreContext, { ackTicks }: LearnerProgress): boolean {
  return ackTicks <= QUICK_ACK_TIMEOUTS * ticks.sync;
}

function isQuorumOf({ quorums, learners }: CoreContext, has: (learner: LearnerProgress) => boolean): boolean {
  return quorums.isQuorum((id) => {
    const learner = learners.get(id);
    return learner !== undefined && has(learner);
  });
}
