/**
 * A wall time is what the clocks of a zone show, in milliseconds since they showed 1970. Temporal
 * would compute it, but Safari and some builds of Node.js 26, such as conda-forge's, lack it.
 */
import { CronDate } from 'croner';
import { BoundedCache } from './bounded-cache.ts';

/** More than any offset from UTC, and less than half of the time between two clock changes. */
export const DAY_MS = 86_400_000;

/** Offsets by day and zone, because `Intl` is slow. It holds more than a month of every zone. */
const midnightOffsets = new BoundedCache<number>(20_000);

export function isTimeZone(timeZone: unknown): boolean {
  if (typeof timeZone !== 'string' || timeZone === '') return false;
  try {
    offsetAtMidnight(0, timeZone);
    return true;
  } catch {
    return false;
  }
}

/** @throws if the zone is unknown. */
export function wallTimeAt(ms: number, timeZone: string): number {
  const day = Math.floor(ms / DAY_MS);
  const offsetMs = offsetAtMidnight(day, timeZone);
  return ms + (offsetMs === offsetAtMidnight(day + 1, timeZone) ? offsetMs : offsetAt(ms, timeZone));
}

/** If false, the zone's clocks show the wall time exactly once. */
export function isNearClockChange(wallMs: number, timeZone: string): boolean {
  return wallTimeAt(wallMs + DAY_MS, timeZone) - wallTimeAt(wallMs - DAY_MS, timeZone) !== 2 * DAY_MS;
}

/** The first moment at which the zone's clocks show a wall time, or jump over it. */
export function firstReaching(wallMs: number, timeZone: string): number {
  const candidates = [wallMs - DAY_MS, wallMs + DAY_MS].map((ms) => wallMs - (wallTimeAt(ms, timeZone) - ms));
  const [earlyMs, lateMs] = [Math.min(...candidates), Math.max(...candidates)];
  if (earlyMs === lateMs || wallTimeAt(earlyMs, timeZone) === wallMs) return earlyMs;
  if (wallTimeAt(lateMs, timeZone) === wallMs) return lateMs;
  return clockChangeBetween(earlyMs, lateMs, timeZone) ?? lateMs;
}

/** The moment at which the zone's clocks change, if that is within a day after `ms`. */
export function nextClockChange(ms: number, timeZone: string): number | undefined {
  return clockChangeBetween(ms, ms + DAY_MS, timeZone);
}

/** The first moment with another offset than `fromMs`. Both limits must be whole seconds. */
function clockChangeBetween(fromMs: number, untilMs: number, timeZone: string): number | undefined {
  const offsetMs = wallTimeAt(fromMs, timeZone) - fromMs;
  const hasChanged = (ms: number): boolean => wallTimeAt(ms, timeZone) - ms !== offsetMs;
  if (!hasChanged(untilMs)) return undefined;
  let [earlyMs, lateMs] = [fromMs, untilMs];
  while (lateMs - earlyMs > 1_000) {
    const middleMs = earlyMs + Math.floor((lateMs - earlyMs) / 2_000) * 1_000;
    if (hasChanged(middleMs)) lateMs = middleMs;
    else earlyMs = middleMs;
  }
  return lateMs;
}

/** @param day - Days since 1970 in UTC. */
function offsetAtMidnight(day: number, timeZone: string): number {
  // A process that uses only UTC need not load the data of `Intl`.
  if (timeZone === 'UTC') return 0;
  return midnightOffsets.get(`${day} ${timeZone}`, () => offsetAt(day * DAY_MS, timeZone));
}

function offsetAt(ms: number, timeZone: string): number {
  const { year, month, day, hour, minute, second } = new CronDate(new Date(ms), timeZone);
  return Date.UTC(year, month, day, hour, minute, second, new Date(ms).getUTCMilliseconds()) - ms;
}
