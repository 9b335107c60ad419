/** A cron expression without a zone. A list has far fewer of these than of their pairs. */
import { CronDate, CronPattern } from 'croner';
import { BoundedCache } from './bounded-cache.ts';
import { splitCron, withExplicitRanges } from './cron-fields.ts';

/** No zone's clocks had shown this time when 1970 began in UTC. */
const SAMPLE_FROM_MS = 2 * 86_400_000;

/**
 * The search for an expression without years ends with the start of this year. croner would go on
 * until 10000, and block the event loop eight times as long for one that never matches.
 */
export const SEARCH_END_YEAR = 3000;

/** One for each job that the default limits allow. */
const expressions = new BoundedCache<ParsedCron>(10_000);
/** croner gives each pattern 80 KB for a table of 10,000 years. Equal fields share a small one. */
const yearTables = new BoundedCache<Uint8Array>(256);
/** The other tables take 2 KB for each pattern, and few differ. croner only reads them. */
const fieldTables = new BoundedCache<number[]>(1_024);
const FIELDS = ['second', 'minute', 'hour', 'day', 'month', 'dayOfWeek', 'nearestWeekdays'] as const;

/** @throws croner's error if the expression is invalid. */
export function parseCron(cron: string): ParsedCron {
  return expressions.get(cron, () => new ParsedCron(cron));
}

export class ParsedCron {
  /** As in Debian's cron, `*` in the time of day makes an interval. So do the hours `0-23`. */
  readonly isInterval: boolean;
  readonly namesYears: boolean;
  /** A matching wall time that is after the start of 1970 in every zone, if there is one. */
  readonly sampleWallMs: number | null;
  readonly #pattern: CronPattern;

  constructor(cron: string) {
    const explicit = withExplicitRanges(cron);
    const pattern = new CronPattern(explicit);
    const { second = '', minute = '', hour = '', year = '' } = splitCron(explicit) ?? {};
    this.namesYears = !pattern.starYear;
    const years = yearTables.get(year, () =>
      new Uint8Array(pattern.year).fill(0, this.namesYears ? Infinity : SEARCH_END_YEAR),
    );
    this.#pattern = Object.assign(pattern, { year: years, starYear: false });
    for (const field of FIELDS) pattern[field] = fieldTables.get(pattern[field].join(), () => pattern[field]);
    this.isInterval = /[*?]/.test(second + minute + hour) || pattern.hour.every(Boolean);
    this.sampleWallMs = this.wallTimeAfter(SAMPLE_FROM_MS);
  }

  /** The next match on a clock that never changes. */
  wallTimeAfter(wallMs: number): number | null {
    return new CronDate(new Date(wallMs), 0).increment(this.#pattern, {}, false)?.getTime() ?? null;
  }
}
