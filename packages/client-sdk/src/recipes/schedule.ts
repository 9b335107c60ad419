import { checkSetupArguments, checkClient } from '../base/options/call-arguments.ts';
import { onAbort } from '../base/signals/on-abort.ts';
import type { Client } from '../client/api/client.ts';
import { internalsOf, untilClosing } from './internal/internals-of.ts';
import { reportJob } from './schedule/runner/job-telemetry.ts';
import { reserveJob } from './schedule/runner/duplicate-jobs.ts';
import type { CloseOptions } from '../base/options/close-options.ts';
import { jobStopOf } from './schedule/runner/job-stop.ts';
import { Runner } from './schedule/runner/runner.ts';
import { jobSettingsOf, type ScheduledRun, type ScheduleOptions } from './schedule/job-settings.ts';

export type { JobExpression } from './schedule/planning/cron-disagreement.ts';
export type { JobDefinition, NamedRun, ScheduleEachOptions } from './schedule/runner/job-list.ts';
export { previewSchedule, type PreviewOptions, type SchedulePreview } from './schedule/preview.ts';
export { checkJobDefinition, scheduleEach, type ScheduledJobs } from './schedule/schedule-each.ts';
export { Schedules, type CancelOptions, type RetryOptions } from './schedule/admin/schedules.ts';
export type { ScheduledRun, ScheduleOptions } from './schedule/job-settings.ts';
export type { JobProblem, JobRun, JobStatus } from './schedule/admin/job-status.ts';

/** This process's instance of a job. Closing the client closes it too. */
export interface ScheduledJob extends AsyncDisposable {
  /**
   * Resolves when the cluster knows the job and this instance. Rejects if the job is closed first,
   * or with an error such as `NO_AUTH`, which is also logged. The instance keeps trying then.
   * You need not await it: only a session timeout that the cluster refuses is an unhandled
   * rejection.
   */
  readonly ready: Promise<void>;
  /**
   * Like `close()`, but gives a running function `graceMs` to finish. Only the first call sets that
   * time, and closing the client can shorten it.
   */
  close(options: CloseOptions | undefined): Promise<void>;
  /** Stops this instance as a shutdown does, and resolves when its function has finished. */
  close(): Promise<void>;
}

/**
 * Runs a function at the times of a cron expression, on one of the processes that make this call.
 *
 * Guarantees: every scheduled time ends as succeeded, failed or skipped, on record, even if all
 * instances were down. Of several missed times, the latest runs. Two runs of a job overlap no more
 * than two holders of a `Lock`. No run starts before its time on the clock of the cluster's leader.
 *
 * Not guaranteed: that a run happens only once. It is repeated if its process dies before the
 * result is recorded, so derive an idempotency key from `scheduledAt`.
 *
 * A schedule keeps the process alive, and is independent of the function in which it was created.
 *
 * @param name - The name of the job, without a slash.
 * @param fn - Return only when the work is done; to stop early, throw. It is then tried again.
 * @throws {@link BadArgumentsError} for an invalid name or option, an invalid or ambiguous
 *   expression or zone, and a job that this client already has.
 *
 * @example
 * ```ts
 * import { createClient, schedule } from '@zkl/client-sdk';
 *
 * const client = createClient('zkl://127.0.0.1:7001');
 * schedule(client, 'invoices', { cron: '0 3 * * *' }, async ({ scheduledAt, signal }) => {
 *   const headers = { 'idempotency-key': `invoices-${scheduledAt.toISOString()}` };
 *   const request = { method: 'POST', headers, signal };
 *   const response = await fetch('https://example.org/invoices', request);
 *   if (!response.ok) throw new Error(`HTTP ${response.status}`);
 * });
 * ```
 */
export function schedule(
  client: Pick<Client, 'session'>,
  name: string,
  options: ScheduleOptions,
  fn: (run: ScheduledRun) => unknown,
): ScheduledJob {
  checkClient('schedule', client, 'session');
  checkSetupArguments('schedule(client, name, options, fn)', options, arguments[4]);
  const settings = jobSettingsOf(name, options, fn, internalsOf(client).name || 'unnamed');
  const closing = new AbortController();
  onAbort(closing.signal, reserveJob(client, settings));
  const runner = new Runner(client, reportJob(client, settings), untilClosing(client, closing.signal));
  const close = async (given: CloseOptions = {}): Promise<void> => {
    closing.abort(jobStopOf(client, given));
    await runner.untilStopped();
  };
  return { ready: runner.ready, close, [Symbol.asyncDispose]: close };
}
