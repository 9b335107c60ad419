/**
 * An outage can end the registrations of the instances that kept a job. Until they have registered
 * again, the absence of another instance looks like an off period of all.
 */
import type { Session } from '../../../client/api/session.ts';
import type { JobRecord } from '../record/job-record.ts';
import { offPeriodsOf } from './unlisted-periods.ts';
import { plan, type Policy, type PlanInputs } from './plan.ts';

/** How much later than this instance the others may reconnect after an outage. */
const RECONNECT_SPREAD_MS = 3_000;
/** A connection that is lost sooner gets no new grace period, or jobs could wait forever. */
const STABLE_MS_MIN = 2 * RECONNECT_SPREAD_MS;

/** When the latest grace period of each session began, by `performance.now()`. */
const graceStarts = new WeakMap<Session, number>();

/**
 * Starts the grace period of a session that no job has used yet. A reconnect starts it again,
 * because one session can survive the outage that ends the others.
 */
export function noteSession(session: Session): void {
  if (graceStarts.has(session)) return;
  graceStarts.set(session, performance.now());
  let wasStable = false;
  session.onState((state) => {
    if (state !== 'connected') wasStable = performance.now() - graceStarts.get(session)! >= STABLE_MS_MIN;
    else if (wasStable) graceStarts.set(session, performance.now());
  });
}

/**
 * The time of the leader's clock until which the runner waits for further registrations. Undefined
 * unless its session has just connected, and an off period from before then would cancel a run.
 */
export function postponeSkipUntil(
  session: Session,
  stored: JobRecord,
  situation: PlanInputs,
  policy: Policy,
): number | undefined {
  const { nowMs, instances } = situation;
  const connectedAt = nowMs - (performance.now() - graceStarts.get(session)!);
  const endAt = connectedAt + RECONNECT_SPREAD_MS;
  if (endAt <= nowMs || !offPeriodsOf(instances).some(({ from }) => from < connectedAt)) return undefined;
  const neverAbsent = instances.map(({ offMs: _offMs, ...instance }) => instance);
  const kept = plan(stored, { ...situation, instances: neverAbsent }, policy).record;
  const { current, dueAt, nextAt } = plan(stored, situation, policy).record;
  if (kept.current?.scheduledAt === current?.scheduledAt && kept.dueAt === dueAt) return undefined;
  // The next time replaces the one in doubt, and must start punctually.
  return typeof nextAt === 'number' && nextAt > nowMs ? Math.min(endAt, nextAt) : endAt;
}
