/** Expressions and zones that mean something else in another scheduler. */
import { CronPattern } from 'croner';
import { badArguments, show } from '../../base/options/validate.js';
import { BoundedCache } from './bounded-cache.js';
import { joinCron, splitCron, withExplicitRanges, type CronFields } from './cron-fields.js';
import type { Expression } from './job-record.js';
import { timetableOf } from './timetable.js';

const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT', 'SUN'];
/** A number after `/` or `#` is a count. */
const WEEKDAY_NUMBER = /(?<=^|[,-])\d+/g;
/** Of the abbreviations, only these stand for the same clock everywhere. */
const ABBREVIATION = /^(?!GMT|UCT|[CEMW]ET)[a-z]{2}T$/i;

/** By zone. A format is slow to build, and every row of a list can be ambiguous. */
const formats = new BoundedCache<Record<'local' | 'weekday', Intl.DateTimeFormat>>(600);

/**
 * Rejects EventBridge's format, whose six fields begin with the minute. Only new calls are checked:
 * such an expression in a stored registration or record must still be planned.
 *
 * @throws {@link BadArgumentsError}
 */
export function rejectShiftedFields(cron: string): void {
  const fields = splitCron(cron);
  if (fields === undefined || !(fields.hour + fields.month).includes('?')) return;
  const shifted = fields.second === '' ? undefined : splitCron(`0 ${cron}`);
  const spelling = shifted && joinCron({ ...shifted, weekday: namedWeekdays(shifted.weekday, 1) });
  throw badArguments(
    `Invalid cron expression ${show(cron)}: the ${fields.hour.includes('?') ? 'hour' : 'month'} cannot be ?`,
    spelling === undefined
      ? 'Write * instead'
      : `The first of six fields is the second. If this is an expression of EventBridge, write '${spelling}'`,
  );
}

/** Says how a valid expression is read, and how to spell it. Undefined if it is unambiguous. */
export function describeAmbiguity(expression: Expression, nowMs: number): string | undefined {
  const sentences = ambiguitiesOf(expression);
  return sentences.length === 0 ? undefined : [...sentences, describeTimes(expression, nowMs)].join('. ');
}

/** What is ambiguous about a valid expression, and about its zone. */
export function ambiguitiesOf(expression: Expression): string[] {
  const fields = splitCron(withExplicitRanges(expression.cron));
  return [
    fields &&
      (describeWeekdayNumbers(fields) ??
        describeWeekdayRange(fields, expression.cron) ??
        describeDayAndWeekday(fields) ??
        describeQuestionMark(fields)),
    describeZone(expression.timeZone),
  ].filter((sentence) => sentence !== undefined);
}

/** Quartz needs the seconds and a `?`, and rejects the weekday 0. */
function describeWeekdayNumbers(fields: CronFields): string | undefined {
  const { second, day, weekday } = fields;
  const numbers = weekday.match(WEEKDAY_NUMBER)?.map(Number) ?? [0];
  if (second === '' || day !== '?' || numbers.includes(0) || /^(1-7$|\+)/.test(weekday)) return undefined;
  const [own, quartz] = [0, 1].map((sunday) => spell({ ...fields, weekday: namedWeekdays(weekday, sunday) }));
  return `Weekday 1 is Monday in zkl, but Sunday in Quartz. Write ${own} to keep these times, or ${quartz} for those of Quartz`;
}

/** In `@nestjs/schedule`, a step such as `1/2` continues to 7, and `SUN` is always 0. */
function describeWeekdayRange(fields: CronFields, written: string): string | undefined {
  if (/[?+#]/.test(written) || /L/i.test(fields.weekday)) return undefined;
  const theirs = splitCron(written)!
    .weekday.replace(/(?<=^|,)(\w+)(?=\/)/g, '$1-7')
    .replace(/(?<=^|,)(0|SUN)-SUN/gi, '0-0');
  if (theirs === fields.weekday) return undefined;
  const [own, nest] = [fields.weekday, theirs].map((field) => spell({ ...fields, weekday: weekdaysOf(field).join() }));
  if (own === nest) return undefined;
  return `@nestjs/schedule ends this range of weekdays on another day. Write ${own} to keep these times, or ${nest} for its weekdays`;
}

/**
 * Spring requires both fields to match. So does crontab, if one of them begins with `*`, and
 * `@nestjs/schedule`, if one of them lists all its values.
 */
function describeDayAndWeekday(fields: CronFields): string | undefined {
  const { second, day, weekday, year } = fields;
  const isOpen = (field: string): boolean => /^[*?](,|$)/.test(field);
  if (isOpen(day) || isOpen(weekday) || weekday.startsWith('+')) return undefined;
  const hasAllDays = new CronPattern(`0 0 ${day} * *`).day.every(Boolean);
  const hasAllWeekdays = !/[#L]/i.test(weekday) && weekdaysOf(weekday).length === 7;
  if (hasAllDays && hasAllWeekdays) return undefined;
  const isDaily = hasAllDays || hasAllWeekdays;
  if (!isDaily && second === '' && !/[*?]/.test(day + weekday)) return undefined;
  const crontab = { second: '', day: day.replace(/[*?]/g, '1-31'), weekday: weekday.replace(/[*?]/g, '0-6'), year: '' };
  const fitsCrontab = /^0*$/.test(second) && /^\*?$/.test(year);
  const same = spell({ ...fields, ...(isDaily ? { day: '*', weekday: '*' } : crontab) });
  const either = isDaily || fitsCrontab ? `write ${same}` : 'use two jobs';
  const both = spell({ ...fields, weekday: `+${weekday}` });
  return `zkl runs it if the day or the weekday matches, but other schedulers require both. Write ${both} to require both, or ${either} to keep these times`;
}

function describeQuestionMark(fields: CronFields): string | undefined {
  if (!(fields.second + fields.minute).includes('?')) return undefined;
  return `zkl reads ? as *, but some schedulers as the time of their start. Write ${spell(fields)} to keep these times`;
}

function describeZone(timeZone: string): string | undefined {
  if (!ABBREVIATION.test(timeZone)) return undefined;
  const resolved = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  const advice = resolved.includes('/') ? `Write '${resolved}' to keep these times, or` : 'Write';
  return `The time zone ${show(timeZone)} is an abbreviation, which differs between countries or seasons. ${advice} the IANA name of your city, such as 'Europe/London'`;
}

function describeTimes(expression: Expression, nowMs: number): string {
  const times = timetableOf(expression).next(nowMs, 3);
  const texts = times.map((ms) => localTimeText(ms, expression.timeZone));
  return times.length === 0 ? 'It has no further times' : `Its next times are ${texts.join(', ')}`;
}

/** What the clocks of a zone show, such as `Sun 2027-03-28 03:00:00 GMT+2`. */
export function localTimeText(ms: number, timeZone: string): string {
  const { local, weekday } = formats.get(timeZone, () => ({
    local: new Intl.DateTimeFormat('sv-SE', { timeZone, dateStyle: 'short', timeStyle: 'medium' }),
    weekday: new Intl.DateTimeFormat('en', { timeZone, weekday: 'short', timeZoneName: 'shortOffset' }),
  }));
  const parts = weekday.formatToParts(ms);
  const [day, offset] = ['weekday', 'timeZoneName'].map((name) => parts.find(({ type }) => type === name)?.value);
  return `${day} ${local.format(ms)} ${offset}`;
}

function weekdaysOf(field: string): string[] {
  const { dayOfWeek } = new CronPattern(`0 0 * * ${field}`);
  return WEEKDAYS.slice(0, 7).filter((_, index) => dayOfWeek[index]);
}

/** @param sunday - The number of the first day of the week. */
function namedWeekdays(field: string, sunday: number): string {
  return field.replace(WEEKDAY_NUMBER, (number) => WEEKDAYS[Number(number) - sunday] ?? number);
}

/** A suggested expression must not cause another warning. */
function spell(fields: CronFields): string {
  const [second, minute] = [fields.second.replaceAll('?', '*'), fields.minute.replaceAll('?', '*')];
  return `'${joinCron({ ...fields, second, minute })}'`;
}
