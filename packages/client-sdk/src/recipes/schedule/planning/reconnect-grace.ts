/**
 * An outage can end the registrations of the instances that kept a job. Until they have registered
 * again, the absence of another instance looks like an off period of all.
 */
import type { Session } from '../../../client/api/session.js';
import type { JobRecord } from '../record/job-record.js';
import { offPeriodsOf } from './unlisted-periods.js';
import { plan, type Policy, type PlanInputs } from './plan.js';

/** How much later than this instance the others may reconnect after an outage. */
const RECONNECT_SPREAD_MS = 3_000;

/** When the first job began to register with each session, by `performance.now()`. */
const firstUses = new WeakMap<Session, number>();

/** Starts the grace period of a session that no job has used yet. */
export function noteSession(session: Session): void {
  if (!firstUses.has(session)) firstUses.set(session, performance.now());
}

/**
 * The time of the leader's clock until which the runner waits for further registrations. Undefined
 * unless its session is new, and an off period from before that session would cancel a run.
 */
export function postponeSkipUntil(
  session: Session,
  stored: JobRecord,
  situation: PlanInputs,
  policy: Policy,
): number | undefined {
  const { nowMs, instances } = situation;
  const openedAt = nowMs - (performance.now() - firstUses.get(session)!);
  const endAt = openedAt + RECONNECT_SPREAD_MS;
  if (endAt <= nowMs || !offPeriodsOf(instances).some(({ from }) => from < openedAt)) return undefined;
  const neverAbsent = instances.map(({ offMs: _offMs, ...instance }) => instance);
  const kept = plan(stored, { ...situation, instances: neverAbsent }, policy).record;
  const { current, dueAt, nextAt } = plan(stored, situation, policy).record;
  if (kept.current?.scheduledAt === current?.scheduledAt && kept.dueAt === dueAt) return undefined;
  // The next time replaces the one in doubt, and must start punctually.
  return typeof nextAt === 'number' && nextAt > nowMs ? Math.min(endAt, nextAt) : endAt;
}
