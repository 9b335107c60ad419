/**
 * A clock that shows a time before a job's plan is either wrong, or has just been corrected. Only
 * duration tells these apart, so the job holds its plan for a while before it accepts the step.
 */
import { CLOCK_STEP_MS_MAX, type JobRecord } from '../record/job-record.ts';
import type { Pause } from '../record/job-znodes.ts';

/** Long enough for the time synchronization of a machine that has booted with a wrong clock. */
const HOLD_MS = 120_000;
/** How often a job on hold reads the leader's clock. */
const CHECK_MS = 5_000;
/** A time that has been due for longer than this was not reached by waiting for it. */
export const PUNCTUAL_MS = 60_000;

interface Clocks {
  readonly nowMs: number;
  readonly localMs: number;
}

/**
 * Two clocks must agree that the plan is from the future. A leader whose own clock is far behind
 * would otherwise run the past again.
 */
export function isPlanAhead({ plannedAt = 0 }: JobRecord, { nowMs, localMs }: Clocks): boolean {
  return plannedAt > Math.max(nowMs, localMs) + CLOCK_STEP_MS_MAX;
}

/** Updates the record's `clockStep`. While the job is on hold, the result has `checkAt`. */
export function trackClockStep(
  stored: JobRecord,
  situation: Clocks & { readonly pauses: readonly Pause[] },
): { readonly record: JobRecord; readonly checkAt?: number } {
  const { nowMs, pauses } = situation;
  const { clockStep: step, plannedAt = 0, lastSuccessAt } = stored;
  // A pause is deleted as it is recorded, so its times that seem to be in the future would run.
  const isPauseAhead = pauses.some(({ from, until }) => Math.max(from, until) > nowMs + PUNCTUAL_MS);
  if (isPauseAhead || isPlanAhead(stored, situation)) {
    const isKnown = step?.from === plannedAt && step.isAccepted !== true && step.to <= nowMs + PUNCTUAL_MS;
    const clockStep = isKnown ? step : { from: plannedAt, to: nowMs };
    return nowMs - clockStep.to < HOLD_MS
      ? { record: { ...stored, clockStep }, checkAt: nowMs + CHECK_MS }
      : { record: { ...stored, clockStep: { ...clockStep, isAccepted: true, lastSuccessAt } } };
  }
  if (step === undefined || nowMs < step.from) return { record: stored };
  const record = { ...stored, clockStep: undefined };
  const hasJumped = plannedAt < step.from && nowMs - (stored.nextAt ?? Infinity) > PUNCTUAL_MS;
  if (!hasJumped) return { record };
  // The accepted clock was the wrong one. All times up to `from` had their outcomes before.
  const latestSuccessAt = Math.max(lastSuccessAt ?? 0, step.lastSuccessAt ?? 0) || undefined;
  return { record: { ...record, plannedAt: step.from, lastSuccessAt: latestSuccessAt } };
}
