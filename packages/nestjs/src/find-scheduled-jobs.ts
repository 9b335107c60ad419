/** Finds the jobs of an application, and refuses those that cannot run as they are written. */
import { Logger } from '@nestjs/common';
import type { ScheduleOptions } from '@zkl/client-sdk';
import { jobSettingsOf } from '@zkl/client-sdk/internal';
import type { Decorated, Providers } from './provider-discovery.ts';
import { ONLY_ONE, SCHEDULES, type JobDefinition } from './scheduled.ts';
import type { AnyMethod } from './wrap-method.ts';

/** The injection token of the options of `ScheduleModule` in `@nestjs/schedule`. */
const SCHEDULE_MODULE_OPTIONS = 'SCHEDULE_MODULE_OPTIONS';

/** The arguments of `schedule`, and where they come from. */
export interface Job {
  readonly name: string;
  readonly options: ScheduleOptions;
  readonly fn: AnyMethod;
  readonly definition: JobDefinition;
  readonly source: Decorated<unknown>;
}

/** @param cronJobs - The module's option. */
export function findJobs(providers: Providers, cronJobs: boolean | undefined): Job[] {
  if (cronJobs === false) return [];
  const isEnabled = (definitions: JobDefinition[]): boolean => definitions.some(({ disabled }) => !disabled);
  const jobs = providers.methodsWith(SCHEDULES, '@Scheduled', isEnabled).flatMap(jobsOf);
  refuseSharedNames(jobs);
  const theirs = providers.get(SCHEDULE_MODULE_OPTIONS) as { readonly cronJobs?: boolean } | undefined;
  if (jobs.length > 0 && cronJobs === undefined && theirs && !theirs.cronJobs)
    new Logger('ZklModule').warn(
      'This process runs its @Scheduled jobs, although cronJobs is off in ScheduleModule. Pass cronJobs to ZklModule too: false to run none, or true to keep them',
    );
  return jobs;
}

function jobsOf(source: Decorated<JobDefinition[]>): Job[] {
  const { instance, key, method, value } = source;
  const called = `${instance.constructor.name}.${key}`;
  if (Reflect.hasMetadata(ONLY_ONE, method))
    throw new Error(
      `${called} has both @Scheduled and @OnlyOne, which would skip a retry and record it as a success. Remove @OnlyOne`,
    );
  return value.flatMap((definition) => {
    const { name = called, disabled = false, ...given } = definition;
    if (disabled) return [];
    const options = { ...given, timeZone: given.timeZone ?? localZone(called) };
    return { name, options, fn: method.bind(instance), definition, source };
  });
}

/** `schedule` refuses a second job too, but only after the first has started. */
function refuseSharedNames(jobs: readonly Job[]): void {
  const byPath = new Map<string, Job>();
  for (const job of jobs) {
    const { path } = jobSettingsOf(job.name, job.options, job.fn, '');
    const first = byPath.get(path);
    byPath.set(path, job);
    if (first === undefined) continue;
    throw new Error(
      `${describe(first)} and ${describe(job)} are both the job ${job.name}, so no job was started. ${cureOf(first, job)}`,
    );
  }
}

function cureOf(first: Job, second: Job): string {
  if (first.definition !== second.definition)
    return "Pass another name to one of them, as in @Scheduled(cron, { name: 'invoices' })";
  return first.source.instance.constructor === second.source.instance.constructor
    ? 'List the class in the providers of one module, and export it to the others'
    : 'Override the inherited method in one class, and give it a @Scheduled with another name';
}

function describe({ source: { instance, key, wrapper }, options }: Job): string {
  return `${instance.constructor.name}.${key} in ${wrapper.host?.name} ('${options.cron}')`;
}

/** The time zone of the process. An empty or POSIX-style `TZ` has no IANA name. */
function localZone(called: string): string {
  const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone as string | undefined;
  if (zone !== undefined && zone !== 'Etc/Unknown') return zone;
  if (new Date().getTimezoneOffset() === 0) return 'UTC';
  throw new Error(`The time zone of this process has no IANA name. Pass timeZone to @Scheduled of ${called}`);
}
