/** Expressions and zones that mean something else in another scheduler. */
import { CronPattern } from 'croner';
import { badArguments, describeValue } from '../../../base/options/validate.ts';
import { joinCron, splitCron, withExplicitRanges, type CronFields } from './cron-fields.ts';
import type { Expression } from '../record/job-record.ts';

const WEEKDAYS = ['SUN', 'MON', 'TUE', 'WED', 'THU', 'FRI', 'SAT', 'SUN'];
/** A number after `/` or `#` is a count. */
const WEEKDAY_NUMBER = /(?<=^|[,-])\d+/g;
/** Of the abbreviations, only these stand for the same clock everywhere. */
const ABBREVIATION = /^(?!GMT|UCT|[CEMW]ET)[a-z]{2}T$/i;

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
    `Invalid cron expression ${describeValue(cron)}: the ${fields.hour.includes('?') ? 'hour' : 'month'} cannot be ?`,
    spelling === undefined
      ? 'Write * instead'
      : `The first of six fields is the second. If this is an expression of EventBridge, write '${spelling}'`,
  );
}

/**
 * Rejects a valid expression or zone that other schedulers read differently, and names the spelling
 * of each meaning. As above, one that is already stored must still be planned.
 *
 * @throws {@link BadArgumentsError}
 */
export function rejectAmbiguity({ cron, timeZone }: Expression): void {
  const fields = splitCron(withExplicitRanges(cron));
  const reason =
    fields &&
    (describeWeekdayNumbers(fields) ??
      describeWeekdayRange(fields, cron) ??
      describeDayAndWeekday(fields) ??
      describeQuestionMark(fields));
  if (reason !== undefined) throw badArguments(`Ambiguous cron expression ${describeValue(cron)}`, reason);
  if (!ABBREVIATION.test(timeZone)) return;
  const resolved = new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  const advice = resolved.includes('/') ? `Write '${resolved}' for the zone that Intl takes it for, or` : 'Write';
  throw badArguments(
    `Ambiguous time zone ${describeValue(timeZone)}: an abbreviation differs between countries or seasons`,
    `${advice} the IANA name of your city, such as 'Europe/London'`,
  );
}

/** Quartz needs the seconds and a `?`, and rejects the weekday 0. */
function describeWeekdayNumbers(fields: CronFields): string | undefined {
  const { second, day, weekday } = fields;
  const numbers = weekday.match(WEEKDAY_NUMBER)?.map(Number) ?? [0];
  if (second === '' || day !== '?' || numbers.includes(0) || /^(1-7$|\+)/.test(weekday)) return undefined;
  const [own, quartz] = [0, 1].map((sunday) => spell({ ...fields, weekday: namedWeekdays(weekday, sunday) }));
  return `Weekday 1 is Monday in zkl, but Sunday in Quartz. Write ${own} for zkl's times, or ${quartz} for those of Quartz`;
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
  return `@nestjs/schedule ends this range of weekdays on another day. Write ${own} for zkl's times, or ${nest} for its weekdays`;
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
  return `zkl runs it if the day or the weekday matches, but other schedulers require both. Write ${both} to require both, or ${either} for zkl's times`;
}

function describeQuestionMark(fields: CronFields): string | undefined {
  if (!(fields.second + fields.minute).includes('?')) return undefined;
  return `zkl reads ? as *, but some schedulers as the time of their start. Write ${spell(fields)} for zkl's times`;
}

function weekdaysOf(field: string): string[] {
  const { dayOfWeek } = new CronPattern(`0 0 * * ${field}`);
  return WEEKDAYS.slice(0, 7).filter((_, index) => dayOfWeek[index]);
}

/** @param sunday - The number of the first day of the week. */
function namedWeekdays(field: string, sunday: number): string {
  return field.replace(WEEKDAY_NUMBER, (number) => WEEKDAYS[Number(number) - sunday] ?? number);
}

/** A suggested expression must not be ambiguous itself. */
function spell(fields: CronFields): string {
  const [second, minute] = [fields.second.replaceAll('?', '*'), fields.minute.replaceAll('?', '*')];
  return `'${joinCron({ ...fields, second, minute })}'`;
}
