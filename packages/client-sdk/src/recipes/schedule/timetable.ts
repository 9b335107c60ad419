import { badArguments, show } from '../../base/options/validate.js';
import type { Expression } from './job-record.js';
import { loadCroner } from './load-croner.js';

const EXAMPLE = "Pass minute, hour, day, month and weekday, such as '0 3 * * *'. Seconds may come first";
const LENGTH_MAX = 1_000;

/** The times of a cron expression, in milliseconds since 1970. */
export class Timetable {
  readonly #cron: { nextRun(after: Date): Date | null };

  /** @throws {@link BadArgumentsError} if the expression or the zone is invalid. */
  constructor({ cron, timeZone }: Expression) {
    // croner would take text with a colon for a single date.
    if (typeof cron !== 'string' || cron.includes(':') || cron.length > LENGTH_MAX)
      throw badArguments(`Invalid cron expression: ${show(cron)}`, EXAMPLE);
    try {
      this.#cron = new (loadCroner().Cron)(cron, timeZone === 'UTC' ? { utcOffset: 0 } : { timezone: timeZone });
    } catch (error) {
      const why = (error as Error).message.replace(/^Cron\w*: /, '');
      throw badArguments(`Invalid cron expression ${show(cron)}: ${why}`, EXAMPLE);
    }
    if (typeof timeZone !== 'string' || timeZone === '') throw unknownZone(timeZone);
    let firstMs: number | null;
    try {
      firstMs = this.after(0);
    } catch {
      throw unknownZone(timeZone);
    }
    if (firstMs === null)
      throw badArguments(`The cron expression ${show(cron)} matches no date`, 'Check day and month');
  }

  /** The first time after `ms`. Null if the expression names years, and they are over. */
  after(ms: number): number | null {
    return this.#cron.nextRun(new Date(ms))?.getTime() ?? null;
  }

  /**
   * The last time from `firstMs`, which must be one, up to and including `untilMs`. A binary search
   * takes 35 steps for a year of seconds.
   */
  last(firstMs: number, untilMs: number): number {
    let lastMs = firstMs;
    for (let endMs = untilMs; (this.after(lastMs) ?? Infinity) <= endMs;) {
      const middleMs = Math.floor((lastMs + endMs) / 2);
      const nextMs = this.after(middleMs) ?? Infinity;
      if (nextMs <= endMs) lastMs = nextMs;
      else endMs = middleMs;
    }
    return lastMs;
  }
}

function unknownZone(timeZone: unknown): Error {
  return badArguments(`Unknown time zone: ${show(timeZone)}`, "Pass an IANA name, such as 'Europe/Berlin'");
}
