import { Cron, CronPattern } from 'croner';
import { badArguments, show } from '../../base/options/validate.js';
import { splitCron, withExplicitRanges } from './cron-fields.js';
import type { Expression } from './job-record.js';
import { firstReaching, wallTimeAt } from './wall-clock.js';

const EXAMPLE = "Pass minute, hour, day, month and weekday, such as '0 3 * * *'. Seconds may come first";
const LENGTH_MAX = 1_000;
/** A timetable takes 80 KB, for croner's table of 10,000 years, so a job cannot keep its own. */
const CACHED_MAX = 256;
const VALID_MAX = 10_000;
const ANSWERS_MAX = 64;

/** Oldest first. */
const cache = new Map<string, Timetable>();
/** A list can have far more expressions than the cache, and `set` checks them in one call. */
const valid = new Set<string>();

/** @throws {@link BadArgumentsError} if the expression or the zone is invalid. */
export function checkExpression(expression: Expression): void {
  const key = keyOf(expression);
  if (valid.has(key)) return;
  timetableOf(expression);
  if (valid.size >= VALID_MAX) valid.clear();
  valid.add(key);
}

/**
 * Parses an expression once for all the jobs and plans that use it.
 *
 * @throws {@link BadArgumentsError} if the expression or the zone is invalid.
 */
export function timetableOf(expression: Expression): Timetable {
  const key = keyOf(expression);
  const timetable = cache.get(key) ?? new Timetable(expression);
  cache.set(key, timetable);
  if (cache.size > CACHED_MAX) cache.delete(cache.keys().next().value!);
  return timetable;
}

/**
 * The times of a cron expression, in milliseconds since 1970. When the clocks change, an interval
 * follows them, and each fixed time comes once: when the clocks first show it, or jump over it.
 */
export class Timetable {
  readonly #cron: Cron;
  /**
   * The zone of fixed times. `#cron` then gives wall times, because croner loses or repeats some.
   */
  readonly #wallZone: string | undefined;
  /** The results of `after` by second. Jobs that are due together ask for the same ones. */
  readonly #answers = new Map<number, number | null>();

  /** @throws {@link BadArgumentsError} if the expression or the zone is invalid. */
  constructor({ cron, timeZone }: Expression) {
    // croner would take text with a colon for a single date.
    if (typeof cron !== 'string' || cron.includes(':') || cron.length > LENGTH_MAX)
      throw badArguments(`Invalid cron expression: ${show(cron)}`, EXAMPLE);
    try {
      const explicit = withExplicitRanges(cron);
      this.#wallZone = timeZone === 'UTC' || isInterval(explicit) ? undefined : timeZone;
      const isZoned = timeZone !== 'UTC' && this.#wallZone === undefined;
      this.#cron = new Cron(explicit, isZoned ? { timezone: timeZone } : { utcOffset: 0 });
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
    const second = Math.floor(ms / 1_000);
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear();
    if (!this.#answers.has(second)) this.#answers.set(second, this.#searchAfter(second * 1_000));
    return this.#answers.get(second) ?? null;
  }

  #searchAfter(ms: number): number | null {
    const next = (afterMs: number): number | null => this.#cron.nextRun(new Date(afterMs))?.getTime() ?? null;
    const zone = this.#wallZone;
    if (zone === undefined) return next(ms);
    // In an hour that is repeated, the remaining wall times have been reached before.
    for (let wallMs = next(wallTimeAt(ms, zone)); wallMs !== null; wallMs = next(wallMs)) {
      const reachedMs = firstReaching(wallMs, zone);
      if (reachedMs > ms) return reachedMs;
    }
    return null;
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

/** Empty for values of the wrong type, which are never stored. */
function keyOf({ cron, timeZone }: Expression): string {
  return typeof cron === 'string' && typeof timeZone === 'string' ? JSON.stringify([cron, timeZone]) : '';
}

/** As in Debian's cron, `*` in the time of day makes an interval. So do the hours `0-23`. */
function isInterval(cron: string): boolean {
  const { second = '', minute = '', hour = '' } = splitCron(cron) ?? {};
  if (/[*?]/.test(second + minute + hour)) return true;
  // A single hour needs no second parse.
  return !/^\d+$/.test(hour) && new CronPattern(cron).hour.every(Boolean);
}

function unknownZone(timeZone: unknown): Error {
  return badArguments(`Unknown time zone: ${show(timeZone)}`, "Pass an IANA name, such as 'Europe/Berlin'");
}
