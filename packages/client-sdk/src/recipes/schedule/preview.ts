import { checkSetupArguments } from '../../base/options/call-arguments.ts';
import { badArguments, onlyKnown, describeValue, integerOption } from '../../base/options/validate.ts';
import { checkObject, requireExpression, type ScheduleOptions } from './job-settings.ts';
import { SEARCH_END_YEAR } from './cron/parsed-cron.ts';
import { timetableOf } from './cron/timetable.ts';

/** The search blocks the event loop, which this keeps short. */
export const PREVIEW_COUNT_MAX = 100;
const AFTER_MS_MAX = Date.UTC(SEARCH_END_YEAR, 0);

/** Options of {@link previewSchedule}. */
export interface PreviewOptions extends Pick<ScheduleOptions, 'cron' | 'timeZone'> {
  /** How many times to return: 1 to 100. Default: 5. */
  readonly count?: number | undefined;
  /** Only later times are returned: 1970 to 2999. Default: now, on this machine's clock. */
  readonly after?: Date | undefined;
}

/** The result of {@link previewSchedule}. */
export interface SchedulePreview {
  /** The `scheduledAt` of the next runs. There are fewer, or none, if the years of `cron` end. */
  readonly times: readonly Date[];
}

/**
 * Returns the next times at which `schedule` would run a job, as for a form in which users enter a
 * schedule. It needs no cluster, and also works in browsers.
 *
 * Not guaranteed: the same times as on a machine whose rules for the time zone are older or newer.
 *
 * @throws {@link BadArgumentsError} for an expression or a zone that `schedule` refuses, such as
 *   one that is ambiguous or matches no date, and for an invalid option.
 *
 * @example
 * ```ts
 * import { previewSchedule } from '@zkl/client-sdk';
 *
 * const { times } = previewSchedule({ cron: '30 2 * * *', timeZone: 'Europe/Berlin' });
 * console.log(times);
 * ```
 */
export function previewSchedule(options: PreviewOptions): SchedulePreview {
  // An expression in place of the options gets the more helpful error below.
  checkSetupArguments('previewSchedule(options)', typeof options === 'string' ? {} : options, arguments[1]);
  checkObject('options for a preview', options, "Pass { cron: '0 3 * * *' }, for example");
  onlyKnown('previewSchedule', options, ['cron', 'timeZone', 'count', 'after']);
  const { cron, after = new Date() } = options;
  // As in a job's definition, null is what a database has for a zone that was left out.
  const timeZone = options.timeZone ?? 'UTC';
  const timetable = timetableOf(requireExpression({ cron, timeZone }));
  const count = integerOption('count', options.count, 1, PREVIEW_COUNT_MAX, 5);
  const afterMs = Number(typeof after?.getTime === 'function' ? after.getTime() : NaN);
  if (!(afterMs >= 0 && afterMs < AFTER_MS_MAX))
    throw badArguments(`Invalid after: ${describeValue(after)}`, 'Pass a Date in the years 1970 to 2999');
  return { times: timetable.next(afterMs, count).map((ms) => new Date(ms)) };
}
