import { badArguments, describeValue } from '../../../base/options/validate.ts';
import { BoundedCache } from './bounded-cache.ts';
import type { Expression } from '../record/job-record.ts';
import { parseCron, type ParsedCron } from './parsed-cron.ts';
import { DAY_MS, firstReaching, isNearClockChange, isTimeZone, nextClockChange, wallTimeAt } from './wall-clock.ts';

const EXAMPLE = "Pass minute, hour, day, month and weekday, such as '0 3 * * *'. Seconds may come first";
const LENGTH_MAX = 1_000;
const ANSWERS_MAX = 64;

const timetables = new BoundedCache<Timetable>(256);

/**
 * Jobs with the same expression and zone share a timetable, and thus the results of its searches.
 *
 * @throws {@link BadArgumentsError} if the expression or the zone is invalid.
 */
export function timetableOf(expression: Expression): Timetable {
  return timetables.get(keyOf(expression), () => new Timetable(expression));
}

/**
 * The times of a cron expression, in milliseconds since 1970. When the clocks change, an interval
 * follows them, and each fixed time comes once: when the clocks first show it, or jump over it.
 */
export class Timetable {
  readonly #cron: ParsedCron;
  readonly #timeZone: string;
  /** The results of `after` by second. Jobs that are due together ask for the same ones. */
  readonly #answers = new Map<number, number | null>();

  /** @throws {@link BadArgumentsError} if the expression or the zone is invalid. */
  constructor({ cron, timeZone }: Expression) {
    // croner would take text with a colon for a single date.
    if (typeof cron !== 'string' || cron.includes(':') || cron.length > LENGTH_MAX)
      throw badArguments(`Invalid cron expression: ${describeValue(cron)}`, EXAMPLE);
    try {
      this.#cron = parseCron(cron);
    } catch (error) {
      const why = (error as Error).message.replace(/^Cron\w*: /, '');
      throw badArguments(`Invalid cron expression ${describeValue(cron)}: ${why}`, EXAMPLE);
    }
    if (!isTimeZone(timeZone))
      throw badArguments(`Unknown time zone: ${describeValue(timeZone)}`, "Pass an IANA name, such as 'Europe/Berlin'");
    this.#timeZone = timeZone;
    if (!this.#matchesAnyDate())
      throw badArguments(`The cron expression ${describeValue(cron)} matches no date`, 'Check day and month');
  }

  /** The first time after `ms`. Null if the expression names years, and they are over. */
  after(ms: number): number | null {
    const second = Math.floor(ms / 1_000);
    if (this.#answers.size >= ANSWERS_MAX) this.#answers.clear();
    if (!this.#answers.has(second)) this.#answers.set(second, this.#searchAfter(second * 1_000));
    return this.#answers.get(second) ?? null;
  }

  /** The first `count` times after `ms`, or fewer if the years of the expression end. */
  next(ms: number, count: number): number[] {
    const times: number[] = [];
    while (times.length < count) {
      const nextMs = this.after(times.at(-1) ?? ms);
      if (nextMs === null) break;
      times.push(nextMs);
    }
    return times;
  }

  /**
   * A search for each row of a long list would block the event loop. The zone matters only if the
   * years end as 1970 begins, or if clock changes could skip all times of an interval.
   */
  #matchesAnyDate(): boolean {
    const { sampleWallMs, isInterval, namesYears } = this.#cron;
    if (sampleWallMs === null) return namesYears && this.after(0) !== null;
    return !isInterval || !isNearClockChange(sampleWallMs, this.#timeZone) || this.after(0) !== null;
  }

  #searchAfter(ms: number): number | null {
    const next = (wallMs: number): number | null => this.#cron.wallTimeAfter(wallMs);
    const zone = this.#timeZone;
    if (zone === 'UTC') return next(ms);
    if (this.#cron.isInterval) return this.#intervalAfter(ms);
    // croner loses or repeats some fixed times in a zone, so these are searched as wall times.
    // In an hour that is repeated, the remaining wall times have been reached before.
    for (let wallMs = next(wallTimeAt(ms, zone)); wallMs !== null; wallMs = next(wallMs)) {
      const reachedMs = firstReaching(wallMs, zone);
      if (reachedMs > ms) return reachedMs;
    }
    return null;
  }

  /**
   * The next moment at which the zone's clocks match. croner's own search tries each match in a
   * missing hour, which takes minutes if all matches until the year 3000 are in one.
   */
  #intervalAfter(ms: number): number | null {
    const zone = this.#timeZone;
    for (let fromMs = ms + 1_000; ;) {
      const fromWallMs = wallTimeAt(fromMs, zone);
      const wallMs = this.#cron.wallTimeAfter(fromWallMs - 1_000);
      const matchMs = wallMs === null ? Infinity : fromMs + wallMs - fromWallMs;
      if (matchMs - fromMs <= DAY_MS && wallTimeAt(matchMs, zone) === wallMs) return matchMs;
      // Clocks that go back show earlier wall times again, so the search restarts at a change.
      const changeMs = nextClockChange(fromMs, zone);
      if (changeMs !== undefined) fromMs = changeMs;
      else if (wallMs === null) return null;
      else fromMs = Math.max(fromMs + DAY_MS, firstReaching(wallMs, zone));
    }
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
