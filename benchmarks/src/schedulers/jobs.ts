import { STEP_MS, type Job } from './instance/protocol.ts';

export const LONG_JOB = 'long';
/** A fault occurs while this short job and the long one run. */
export const JOB_AT_FAULT = 'short-0';

/** One job of 20 s, and four of 1 s that are due 4, 6, 8 and 10 s after it. */
export function planJobs(earliestMs: number): Job[] {
  // Only odd seconds are used, because pg-boss checks a job at second 0 only twice a minute.
  const firstMs = Math.round(earliestMs / 2_000) * 2_000 + 1_000;
  const short = Array.from({ length: 4 }, (_, n) => dailyJob(`short-${n}`, firstMs + 4_000 + n * 2_000, 1_000));
  return [dailyJob(LONG_JOB, firstMs, 20_000), ...short];
}

function dailyJob(name: string, dueAtMs: number, durationMs: number): Job {
  const due = new Date(dueAtMs);
  const cron = `${due.getUTCSeconds()} ${due.getUTCMinutes()} ${due.getUTCHours()} * * *`;
  return { name, id: `${name}-${dueAtMs}`, dueAtMs, cron, steps: durationMs / STEP_MS };
}
