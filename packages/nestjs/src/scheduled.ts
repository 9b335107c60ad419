import 'reflect-metadata';
import type { ScheduledRun, ScheduleOptions } from '@zkl/client-sdk';
import { checkSetupArguments, jobSettingsOf } from '@zkl/client-sdk/internal';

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
 * leaves the old one overdue until you remove it. The application does not start if two jobs have
 * the same name, or if the provider is not a singleton.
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
 *   async send({ scheduledAt, signal }: ScheduledRun): Promise<void> {
 *     const headers = { 'idempotency-key': `invoices-${scheduledAt.toISOString()}` };
 *     const request = { method: 'POST', headers, signal };
 *     const response = await fetch('https://example.org/invoices', request);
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
  checkSetupArguments('Scheduled(cron, options)', options, arguments[2]);
  return (prototype, key, descriptor) => {
    const method = descriptor?.value;
    const called = `${prototype.constructor.name}.${String(key)}`;
    if (typeof method !== 'function' || typeof prototype === 'function')
      throw new TypeError(`@Scheduled needs an instance method, and ${String(key)} is none`);
    const { name = called, disabled: _, ...rest } = options;
    // Validate now, so that the stack of an error points at the decorator.
    jobSettingsOf(name, { ...rest, cron }, method, '');
    const others = (Reflect.getMetadata(SCHEDULES, method) ?? []) as JobDefinition[];
    Reflect.defineMetadata(SCHEDULES, [...others, { ...options, cron }], method);
  };
}
