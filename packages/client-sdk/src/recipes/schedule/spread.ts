/**
 * Spreads jobs over their instances. The queues of all jobs would otherwise have one order, that of
 * the instances' starts, and the jobs would move from instance to instance together. So whenever a
 * job's instances have changed, a hash picks the one for its next attempt. From there they take
 * turns again, which keeps the jobs spread and costs no further write.
 */
import { hashText } from '../internal/hash-text.js';
import type { JobRecord } from './job-record.js';
import type { JobInstance } from './job-znodes.js';

/** Identifies a set of instances. A new instance has a higher czxid than all earlier ones. */
export function instanceSetOf(instances: readonly JobInstance[]): string {
  return `${instances.length}-${instances.at(-1)?.stat.czxid}`;
}

/**
 * The czxid of the instance with the highest hash. A new instance wins only its share of the jobs,
 * and the jobs of a lost one are divided among all others.
 */
export function chooseInstance(instances: readonly JobInstance[]): bigint | undefined {
  const score = ({ stat }: JobInstance): number => hashText(`${stat.czxid} spread`);
  return instances.toSorted((a, b) => score(b) - score(a))[0]?.stat.czxid;
}

/**
 * Whether the next attempt may move to another instance.
 *
 * @param stored - The record as it was read.
 * @param planned - The same with its next step.
 * @param staleMs - A run that is scheduled before this time would be too late if the turn went to a
 *   frozen instance, which keeps it until its session expires.
 */
export function mayMove(stored: JobRecord, planned: JobRecord, staleMs: number): boolean {
  // The hash could pick the instance whose attempt has just failed.
  if (stored.current?.retryAt !== undefined) return false;
  return (planned.current?.scheduledAt ?? planned.nextAt ?? Infinity) >= staleMs;
}
