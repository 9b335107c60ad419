import type { ZklError } from '../../base/api/zkl-error.ts';
import { bindContext } from '../../base/runtime/async-context.ts';
import { checkClient, checkSetupArguments } from '../../base/options/call-arguments.ts';
import { onlyKnown } from '../../base/options/validate.ts';
import type { Client } from '../../client/api/client.ts';
import { outsideTasks } from '../../engine/work/async-task-context.ts';
import {
  DEFINITION_FIELDS,
  JobList,
  type JobDefinition,
  type NamedRun,
  type ScheduleEachOptions,
} from './runner/job-list.ts';
import { checkObject, OPTIONS, jobSettingsOf } from './job-settings.ts';
import type { CloseOptions } from '../../base/options/close-options.ts';
import { jobStopOf } from './runner/job-stop.ts';

/** This process's instance of a list of jobs. Closing the client closes it too. */
export interface ScheduledJobs extends AsyncDisposable {
  /**
   * Replaces this instance's whole list, also during an outage. It interrupts no run, and an
   * unchanged job costs no write. A job that is left out is deleted with its record, once no
   * instance has it. After a close, this has no effect.
   *
   * @returns The errors of invalid definitions by name, which are also logged. Those jobs stay as
   *   they were, also in a new instance, and the rest of the list applies.
   * @throws {@link BadArgumentsError} unless this is an array of at most 100,000 objects with
   *   distinct names and no unknown fields. Nothing has changed then.
   */
  set(definitions: readonly JobDefinition[]): ReadonlyMap<string, ZklError>;
  /**
   * Like `close()`, but gives running functions `graceMs` to finish. Only the first call sets that
   * time, and closing the client can shorten it.
   */
  close(options: CloseOptions | undefined): Promise<void>;
  /** Stops this instance as a shutdown does, and resolves when its functions have finished. */
  close(): Promise<void>;
}

/**
 * Like `schedule`, for a list of jobs that changes while the service runs, such as one for each
 * tenant. Every instance passes the whole list to `set`, at its start and after changes.
 *
 * Guarantees: those of `schedule` for each job, until it is deleted. Not guaranteed: that a change
 * applies before all instances have received it.
 *
 * @param folder - The jobs are named `FOLDER/NAME`. Give each list its own folder.
 * @param fn - Runs in the async context of this call, whoever calls `set`.
 * @throws {@link BadArgumentsError} for an invalid folder, zone or option, and for a folder that
 *   this client already has a list for.
 *
 * @example
 * ```ts
 * import { createClient, scheduleEach } from '@zkl/client-sdk';
 *
 * const client = createClient('zkl://127.0.0.1:7001');
 * const jobs = scheduleEach(client, 'reports', {}, ({ name }) => console.log(name));
 * jobs.set([{ name: 'acme', cron: '0 3 * * *', timeZone: 'Europe/Berlin' }]);
 * ```
 */
export function scheduleEach(
  client: Pick<Client, 'session'>,
  folder: string,
  options: ScheduleEachOptions,
  fn: (run: NamedRun) => unknown,
): ScheduledJobs {
  checkClient('scheduleEach', client, 'session');
  checkSetupArguments('scheduleEach(client, folder, options, fn)', options, arguments[4]);
  checkObject('options for scheduleEach', options, 'Pass {} for the defaults');
  onlyKnown(
    'scheduleEach',
    options,
    OPTIONS.filter((option) => option !== 'cron'),
  );
  const list = new JobList(client, folder, { ...options }, fn);
  const close = async (given: CloseOptions = {}): Promise<void> => list.close(jobStopOf(client, given));
  // A job must not inherit the user or the transaction of the request that happens to add it.
  const set = bindContext((definitions: readonly JobDefinition[]) => outsideTasks(() => list.set(definitions)));
  return { set, close, [Symbol.asyncDispose]: close };
}

/**
 * Checks a definition as `set` of {@link scheduleEach} does, without a cluster. Call it before you
 * store what a user has typed.
 *
 * @throws {@link BadArgumentsError} for an invalid name, expression or zone, or an unknown field.
 */
export function checkJobDefinition(definition: JobDefinition): void {
  checkObject('job definition', definition, "Pass { name: 'acme', cron: '0 3 * * *' }, for example");
  onlyKnown('A job definition', definition, DEFINITION_FIELDS);
  const { name, cron, timeZone } = definition;
  jobSettingsOf(name, { cron, timeZone: timeZone ?? undefined }, () => undefined, '');
}
