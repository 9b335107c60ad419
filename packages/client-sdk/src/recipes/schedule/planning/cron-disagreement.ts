/**
 * Instances of a job that have different expressions. That is normal during a deploy. If it lasts,
 * a deploy is stuck, or two services use one name.
 */
import { isSameExpression, type Disagreement, type Expression } from '../record/job-record.ts';
import type { JobInstance } from '../record/job-znodes.ts';

/** Covers a rolling deploy that changes the expression. */
export const DISAGREEMENT_MS_MAX = 3_600_000;
/** A shorter agreement is taken for the restart of an instance, and ends no disagreement. */
const RESTART_MS_MAX = 600_000;

/** An expression, and the names of the clients that have scheduled a job with it. */
export interface JobExpression {
  readonly cron: string;
  readonly timeZone: string;
  readonly instances: readonly string[];
}

/** In the order of their oldest instances. */
export function expressionsOf(instances: readonly JobInstance[]): JobExpression[] {
  const expressions = new Map<string, Expression & { instances: string[] }>();
  for (const { name, cron, timeZone } of instances) {
    const key = JSON.stringify([cron, timeZone]);
    if (!expressions.has(key)) expressions.set(key, { cron, timeZone, instances: [] });
    expressions.get(key)!.instances.push(name);
  }
  return [...expressions.values()];
}

/**
 * Brings a record's disagreement up to date. The ages of the live instances prove only a part of
 * its duration, so the record must remember its start for instances that restart often.
 */
export function trackDisagreement(
  stored: Disagreement | undefined,
  instances: readonly JobInstance[],
  nowMs: number,
): Disagreement | undefined {
  const startedAt = instances.find((each) => !isSameExpression(each, instances[0]!))?.stat.ctime;
  const isOver = stored?.until !== undefined && Math.abs((startedAt ?? nowMs) - stored.until) > RESTART_MS_MAX;
  const open = isOver ? undefined : stored;
  if (startedAt === undefined) return open && { since: open.since, until: open.until ?? nowMs };
  return { since: Math.min(startedAt, open?.since ?? Infinity) };
}
