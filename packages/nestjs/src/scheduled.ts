import 'reflect-metadata';
import { schedule, type Client, type ScheduledJob, type ScheduledRun, type ScheduleOptions } from '@zkl/client-sdk';
import { settingsOf } from '@zkl/client-sdk/internal';
import type { Decorated } from './providers.js';

/** The metadata key under which {@link Scheduled} stores a method's jobs. */
export const SCHEDULES = 'zkl:schedules';
/** The metadata key that marks a method with `@OnlyOne`. */
export const ONLY_ONE = 'zkl:only-one';

/** Options of {@link Scheduled}: those of `schedule`, and `name` and `disabled` as in `@Cron`. */
export interface ScheduledOptions extends Omit<ScheduleOptions, 'cron' | 'timeZone'> {
  /** The cluster-wide name of the job, without a slash. Default: `Class.method`. */
  readonly name?: string | undefined;
  /** The IANA time zone of the expression. Default: that of the process, as with `@Cron`. */
  readonly timeZone?: string | undefined;
  /** This instance does not run the job. Default: false. */
  readonly disabled?: boolean | undefined;
}

/** The arguments of one {@link Scheduled}. */
export type JobDefinition = ScheduledOptions & Pick<ScheduleOptions, 'cron'>;

/**
 * Runs the method at the times of a cron expression, on one instance of the application. It
 * replaces `@Cron`, and has the guarantees of `schedule`: a run that fails is retried, and one that
 * is missed is made up. The method receives a {@link ScheduledRun}. Return only when the work is
 * done; to stop early, throw.
 *
 * The job is named `Class.method` unless you pass `name`. Renaming either starts a new job, and
 * leaves the old one overdue until you remove it. The provider must be a singleton.
 *
 * @param cron - An expression with five or six fields, such as a `CronExpression` constant.
 * @throws {@link BadArgumentsError} for an invalid name, expression, zone or option.
 *
 * @example
 * ```ts
 * import { Injectable } from '@nestjs/common';
 * import { Scheduled, type ScheduledRun } from '@zkl/nestjs';
 *
 * @Injectable()
 * class Invoices {
 *   @Scheduled('0 3 * * *', { name: 'invoices', timeZone: 'Europe/Berlin' })
 *   async send({ signal }: ScheduledRun): Promise<void> {
 *     const response = await fetch('https://example.org/invoices', { method: 'POST', signal });
 *     if (!response.ok) throw new Error(`HTTP ${response.status}`);
 *   }
 * }
 * ```
 */
export function Scheduled(
  cron: string,
  options: ScheduledOptions = {},
): <M extends (run: ScheduledRun) => unknown>(
  prototype: object,
  key: string | symbol,
  descriptor: TypedPropertyDescriptor<M>,
) => void {
  return (prototype, key, descriptor) => {
    const method = descriptor?.value;
    const called = `${prototype.constructor.name}.${String(key)}`;
    if (typeof method !== 'function' || typeof prototype === 'function')
      throw new TypeError(`@Scheduled needs an instance method, and ${String(key)} is none`);
    const { name = called, disabled: _, ...rest } = options;
    // Validate now, so that the stack of an error points at the decorator.
    settingsOf(name, { ...rest, cron }, method, '');
    const others = (Reflect.getMetadata(SCHEDULES, method) ?? []) as JobDefinition[];
    Reflect.defineMetadata(SCHEDULES, [...others, { ...options, cron }], method);
  };
}

/** Schedules the methods, and returns the jobs with their names. Starts none if it throws. */
export function startJobs(client: Client, methods: readonly Decorated<JobDefinition[]>[]): Map<ScheduledJob, string> {
  const jobs = methods.flatMap(({ instance, key, method, value }) => {
    const called = `${instance.constructor.name}.${key}`;
    if (Reflect.hasMetadata(ONLY_ONE, method))
      throw new Error(
        `${called} has both @Scheduled and @OnlyOne, which would skip a retry and record it as a success. Remove @OnlyOne`,
      );
    return value.flatMap(({ name = called, disabled = false, ...options }) =>
      disabled
        ? []
        : { name, options: { ...options, timeZone: options.timeZone ?? localZone(called) }, fn: method.bind(instance) },
    );
  });
  return new Map(jobs.map(({ name, options, fn }) => [schedule(client, name, options, fn), name]));
}

/** The time zone of the process. An empty or POSIX-style `TZ` has no IANA name. */
function localZone(called: string): string {
  const zone = new Intl.DateTimeFormat().resolvedOptions().timeZone as string | undefined;
  if (zone !== undefined && zone !== 'Etc/Unknown') return zone;
  if (new Date().getTimezoneOffset() === 0) return 'UTC';
  throw new Error(`The time zone of this process has no IANA name. Pass timeZone to @Scheduled of ${called}`);
}
