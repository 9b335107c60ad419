/** A wall time is what the clocks of a zone show, in milliseconds since they showed 1970. */
import { CronDate } from 'croner';

/** More than any offset from UTC, and less than half of the time between two clock changes. */
const DAY_MS = 86_400_000;

/** @throws if the zone is unknown. */
export function wallTimeAt(ms: number, timeZone: string): number {
  const { year, month, day, hour, minute, second } = new CronDate(new Date(ms), timeZone);
  return Date.UTC(year, month, day, hour, minute, second, new Date(ms).getUTCMilliseconds());
}

/** The first moment at which the zone's clocks show a wall time, or jump over it. */
export function firstReaching(wallMs: number, timeZone: string): number {
  const candidates = [wallMs - DAY_MS, wallMs + DAY_MS].map((ms) => wallMs - (wallTimeAt(ms, timeZone) - ms));
  let [earlyMs, lateMs] = [Math.min(...candidates), Math.max(...candidates)];
  if (earlyMs === lateMs || wallTimeAt(earlyMs, timeZone) === wallMs) return earlyMs;
  if (wallTimeAt(lateMs, timeZone) === wallMs) return lateMs;
  while (lateMs - earlyMs > 1) {
    const middleMs = Math.floor((earlyMs + lateMs) / 2);
    if (wallTimeAt(middleMs, timeZone) >= wallMs) lateMs = middleMs;
    else earlyMs = middleMs;
  }
  return lateMs;
}
