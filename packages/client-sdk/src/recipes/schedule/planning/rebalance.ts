/**
 * Spreads jobs over their instances. The queues of all jobs would otherwise have one order, that of
 * the instances' starts, and the jobs would move from instance to instance together. So whenever a
 * job's instances have changed, a hash picks the one for its next attempt. From there they take
 * turns again, which keeps the jobs spread and costs no further write.
 *
 * A move only rotates the queue. If it could also reorder it, the faster processes would overtake
 * the others in all queues, and get most jobs of a later time.
 */
import { hashText } from '../../internal/hash-text.ts';
import type { JobRecord } from '../record/job-record.ts';
import type { JobZnodes } from '../record/job-znodes.ts';
import { isInterrupted } from './plan.ts';

/**
 * A job moves this long before its time. A deploy therefore moves no idle job, and the session of a
 * frozen instance can expire in time.
 */
const LEAD_MS = 60_000;

/** Where a job's next attempt belongs. */
export interface Move {
  /** Identifies the instances among which the hash has chosen. */
  readonly instanceSet: string;
  /** Each instance passes its turn on only once for the same id. */
  readonly id: string;
  /** That of the chosen instance. */
  readonly czxid: bigint;
  /** When other instances pass their turn on. */
  readonly atMs: number;
  /** An instance has yet to join the queue. The move waits for it, at most until the job is due. */
  readonly awaitsRunner: boolean;
}

/**
 * Undefined if the instances continue to take turns.
 *
 * @param stored - The record as it was read.
 * @param planned - The same with its next step.
 * @param staleMs - A run that is scheduled before this time would be too late if the turn went to a
 *   frozen instance, which keeps it until its session expires.
 */
export function planMove(
  stored: JobRecord,
  planned: JobRecord,
  { instances, runnerCount }: Pick<JobZnodes, 'instances' | 'runnerCount'>,
  staleMs: number,
): Move | undefined {
  // A new instance has a higher czxid than all earlier ones, so each change gives another text.
  const instanceSet = `${instances.length}-${instances.at(-1)?.stat.czxid}`;
  const scheduledAt = planned.current?.scheduledAt ?? planned.nextAt ?? Infinity;
  if (scheduledAt < staleMs) return undefined;
  if (isInterrupted(planned.current)) {
    // The deploy is about to stop the other old instances too. Session ids increase, and unlike the
    // order of the registrations, they do not change with an edit.
    const { stat } = instances.reduce((a, b) => (a.stat.ephemeralOwner > b.stat.ephemeralOwner ? a : b));
    const id = `${instanceSet} ${scheduledAt} ${planned.current.interruptions}`;
    return { instanceSet, id, czxid: stat.czxid, atMs: 0, awaitsRunner: false };
  }
  // A new expression counts from a registration, which a deploy can remove while the turn is being
  // passed on. Its first time would then be lost, so the plan is stored first.
  if (planned.cron !== stored.cron || planned.timeZone !== stored.timeZone) return undefined;
  // The hash could pick the instance whose attempt has just failed.
  const hasFailed = stored.current?.retryAt !== undefined;
  if (instanceSet === stored.instanceSet || hasFailed) return undefined;
  // Each choice must be independent of the earlier ones, which have shaped the order of the queue.
  // With rendezvous hashing, the newest instance would get two thirds of every third run.
  const { stat } = instances[(hashText(`${instanceSet} spread`) >>> 8) % instances.length]!;
  const awaitsRunner = runnerCount < instances.length;
  return {
    instanceSet,
    id: instanceSet,
    czxid: stat.czxid,
    atMs: scheduledAt - (awaitsRunner ? 0 : LEAD_MS),
    awaitsRunner,
  };
}
