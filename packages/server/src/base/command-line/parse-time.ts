/** Reads a time as zkl, a log, a database or `date` prints it. */

/** Why a text was refused, and what to give instead. It follows the text in an error message. */
export interface Refusal {
  readonly problem: string;
}

const MONTHS = ['JAN', 'FEB', 'MAR', 'APR', 'MAY', 'JUN', 'JUL', 'AUG', 'SEP', 'OCT', 'NOV', 'DEC'];

/** Offsets in hours. CST, IST, BST and PST are missing because each names several zones. */
const ZONES: Readonly<Record<string, number>> = {
  ...{ Z: 0, UTC: 0, GMT: 0, WET: 0, WEST: 1, CET: 1, CEST: 2, EET: 2, EEST: 3, MSK: 3 },
  ...{ HKT: 8, JST: 9, KST: 9, AEST: 10, AEDT: 11, NZST: 12, NZDT: 13 },
  ...{ EDT: -4, EST: -5, MDT: -6, MST: -7, PDT: -7 },
};

const UNITS: readonly (readonly [RegExp, number])[] = [
  [/^(?:s|secs?|seconds?)$/, 1_000],
  [/^(?:m|mins?|minutes?)$/, 60_000],
  [/^(?:h|hours?)$/, 3_600_000],
  [/^(?:d|days?)$/, 86_400_000],
];

const CLOCK = String.raw`(\d\d?):(\d\d)(?::(\d\d)(?:[.,](\d{1,9}))?)?(?: ?([AP]M)\b)?`;
const TIME = new RegExp(String.raw`^(\d{4})-(\d\d)-(\d\d?)[T ]${CLOCK} ?(.*)$`);
const TIME_OF_DAY = new RegExp(String.raw`^${CLOCK} ?(?:[A-Z]{1,5}|[+-][\d:]{2,5})?$`);
/** A name after the offset only repeats it, as in Go's `+0100 CET`. */
const OFFSET = /^(?:UTC|GMT)?([+-])(\d\d?)(?::?([0-5]\d))?(?: [A-Z]{3,5}| \([A-Z ]+\))?$/;

/**
 * Returns milliseconds since 1970, or undefined if the text does not look like a time. The zone is
 * required, because the machine may be in a different one than the operator.
 */
export function readTime(text: string, nowMs: number): number | Refusal | undefined {
  const agoMs = durationMsOf(/^now ?- ?(.+)$/.exec(text)?.[1] ?? /^(.+) ago$/.exec(text)?.[1] ?? '');
  if (agoMs !== undefined) return nowMs - agoMs;
  if (durationMsOf(text) !== undefined) return { problem: `for a time that long ago, write "${text} ago"` };
  const iso = toIsoOrder(text.toUpperCase());
  if (TIME_OF_DAY.test(iso)) return lacks('date', `${new Date(nowMs).toISOString().slice(0, 10)}T09:30Z`);
  if (/^\d{4}-\d\d-\d\d$/.test(iso)) return lacks('time of day', `${iso}T09:30Z`);
  const [, year, month, day = '', hour = '', minute, second = '00', fraction = '0', half, zone = ''] =
    TIME.exec(iso) ?? [];
  if (year === undefined) return undefined;
  const hours = half === undefined || Number(hour) > 12 ? hour : String((Number(hour) % 12) + (half === 'PM' ? 12 : 0));
  const local = `${year}-${month}-${day.padStart(2, '0')}T${hours.padStart(2, '0')}:${minute}:${second}`;
  const localMs = Date.parse(`${local}.${fraction.padEnd(3, '0').slice(0, 3)}Z`);
  // Date would roll February 30 over into March.
  if (Number.isNaN(localMs) || new Date(Date.parse(local.slice(0, 10))).getUTCDate() !== Number(day))
    return { problem: 'there is no such date or time of day' };
  if (zone === '') return lacks('zone', `${local}Z for UTC, or ${local}+01:00`);
  const offsetMinutes = offsetMinutesOf(zone);
  if (offsetMinutes !== undefined) return localMs - offsetMinutes * 60_000;
  return { problem: `the zone ${zone} is unknown or has several meanings: give its offset, as in ${local}+01:00` };
}

function lacks(part: string, example: string): Refusal {
  return { problem: `it has no ${part}: give a time with its zone and date, such as ${example}` };
}

/** Such as `10m`, `1h30m` or `2 hours`. */
function durationMsOf(text: string): number | undefined {
  const parts = [...text.matchAll(/(\d{1,9}(?:\.\d{1,3})?) ?([a-z]+) ?/gy)];
  if (text === '' || parts.map(([part]) => part).join('') !== text) return undefined;
  let sumMs = 0;
  for (const [, count, unit = ''] of parts)
    sumMs += Number(count) * (UNITS.find(([name]) => name.test(unit))?.[1] ?? NaN);
  return Number.isNaN(sumMs) ? undefined : Math.round(sumMs);
}

/** Rewrites the compact form of ISO 8601, and dates with the name of a month. */
function toIsoOrder(text: string): string {
  const date = (year: string, month: string, day: string): string =>
    `${year}-${String(MONTHS.indexOf(month) + 1).padStart(2, '0')}-${day}`;
  return text
    .replace(/^(?:MON|TUE|WED|THU|FRI|SAT|SUN),? /, '')
    .replace(/^(\d{4})(\d\d)(\d\d)T(\d\d)(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:$6')
    .replace(/^([A-Z]{3} \d\d?) (\d\d?:[\d:]+(?: [A-Z]+| [+-]\d+){0,2}?) (\d{4})\b/, '$1 $3 $2')
    .replace(/^([A-Z]{3}) (\d\d?),? (\d{4}),?/, '$2 $1 $3')
    .replace(/^(\d\d?) ([A-Z]{3}) (\d{4}),?/, (_, day: string, month: string, year: string) => date(year, month, day));
}

function offsetMinutesOf(zone: string): number | undefined {
  if (Object.hasOwn(ZONES, zone)) return ZONES[zone]! * 60;
  const [, sign, hours, minutes = '0'] = OFFSET.exec(zone) ?? [];
  if (sign === undefined || Number(hours) > 23) return undefined;
  return (sign === '-' ? -1 : 1) * (Number(hours) * 60 + Number(minutes));
}
