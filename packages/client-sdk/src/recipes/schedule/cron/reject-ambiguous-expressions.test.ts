import { expect, it } from 'vitest';
import { withExplicitRanges } from './cron-fields.ts';
import { jobSettingsOf } from '../job-settings.ts';
import { Timetable } from './timetable.ts';

const SATURDAY_MS = Date.parse('2030-01-05T07:20Z');
const settings = (cron: string, timeZone?: string) =>
  jobSettingsOf('job', { cron, timeZone }, () => undefined, 'instance');

function refusalOf(cron: string, timeZone?: string): string | undefined {
  try {
    return void settings(cron, timeZone);
  } catch (error) {
    expect(String(error)).toContain('BAD_ARGUMENTS: Ambiguous');
    return String(error);
  }
}

function timesOf(cron: string) {
  const timetable = new Timetable({ cron: withExplicitRanges(cron), timeZone: 'UTC' });
  let ms = SATURDAY_MS;
  return Array.from({ length: 40 }, () => (ms = timetable.after(ms)!));
}

it.each([
  ['0 0 9 ? * 2-6', '0 0 9 ? * TUE-SAT', '0 0 9 ? * MON-FRI'],
  ['0 0 9 ? * 6L', '0 0 9 ? * SATL', '0 0 9 ? * FRIL'],
  ['0 0 9 ? * 2#1 *', '0 0 9 ? * TUE#1 *', '0 0 9 ? * MON#1 *'],
  ['0 0 9 ? * 1,5-7', '0 0 9 ? * MON,FRI-SUN', '0 0 9 ? * SUN,THU-SAT'],
  ['0 0 9 ? * 1/2', '0 0 9 ? * MON-SAT/2', '0 0 9 ? * SUN-SAT/2'],
  ['0 0 9 1-7 * MON', '0 9 1-7 * MON', '0 0 9 1-7 * +MON'],
  ['0 9 */1 * 1', '0 9 * * *', '0 9 */1 * +1'],
  ['30 0 0 1 * 0-6', '30 0 0 * * *', '30 0 0 1 * +0-6'],
  ['0 0 1 * 0-6', '0 0 * * *', '0 0 1 * +0-6'],
  ['0 0 1-31 * MON', '0 0 * * *', '0 0 1-31 * +MON'],
  ['0 9 * * 1/2', '0 9 * * MON,WED,FRI', '0 9 * * SUN,MON,WED,FRI'],
  ['0 9 13 * */2', '0 9 13 * 0-6/2', '0 9 13 * +*/2'],
  ['0 9 * * 0-SUN', '0 9 * * SUN,MON,TUE,WED,THU,FRI,SAT', '0 9 * * SUN'],
  ['? 9 * * *', '* 9 * * *', '* 9 * * *'],
])('%s is spelled %s, or %s for its other meaning', (cron, same, other) => {
  for (const spelling of [same, other]) {
    expect(refusalOf(cron)).toContain(`'${spelling}'`);
    expect(refusalOf(spelling)).toBeUndefined();
  }
  expect(refusalOf(cron)).toContain(`'${same}' for zkl's times`);
  expect(timesOf(same)).toEqual(timesOf(cron));
});

it.each(['30 0 9 1-7 * MON', '0 0 9 1-7 * MON 2031'])('%s has no other spelling', (cron) => {
  expect(refusalOf(cron)).toContain('two jobs');
});

it.each([
  ...['@daily', '0 9 1,15 * MON', '0 9 ? * 1-5', '0 0 9 * * 1-5', '0 0 9 * * ?', '0/5 9 * * *'],
  ...['0 0 9 ? * MON-FRI', '0 0 9 ? * FRI#3', '0 0 9 ? * 0', '0 0 9 ? * 1-7', '0 0 9 ? * *', '0 0 12 1/5 * ?'],
  ...['0 9 * * 2/2', '0 9 * * +1/2', '0 9 * * 1/2,5L', '0 9 1-31 * 0-6', '0 9 1 * 0-5,6L'],
])('%s is accepted', (cron) => expect(refusalOf(cron)).toBeUndefined());

it('refuses a zone that is an abbreviation', () => {
  expect(refusalOf('0 9 * * *', 'BST')).toMatch(/'Asia\/Dhaka'.*'Europe\/London'/);
  for (const zone of ['IST', 'cst', 'EST']) expect(refusalOf('@daily', zone)).toContain('abbreviation');
  for (const zone of ['UTC', 'GMT', 'CET', 'Japan', 'Europe/London']) expect(refusalOf('@daily', zone)).toBeUndefined();
});

it.each([
  ['0 6 * * ? *', /month cannot be \?.*'0 0 6 \* \* \? \*'/s],
  ['0 18 ? * 2-6 *', /hour cannot be \?.*'0 0 18 \? \* MON-FRI \*'/s],
  ['0 ? * * *', /hour cannot be \?.*Write \* instead/s],
  ['61/5 * * * *', /"61\/5 \* \* \* \*"/],
  ['0/5 * * *', /"0\/5 \* \* \*"/],
  ['0/5 * * * * * * *', /Invalid cron/],
  ['0 0 0/2 * *', /Invalid cron/],
  ['0/0 * * * *', /stepping/],
])('refuses %s', (cron, message) => expect(() => settings(cron)).toThrow(message));

it.each([
  ['0/5 9 * * *', '*/5 9 * * *'],
  ['5/15 1,3/6 1/2 JAN/3 ? ', '5-59/15 1,3-23/6 1-31/2 JAN-12/3 ?'],
  ['0 0 0 1 1 ? 2030/2', '0 0 0 1 1 ? 2030-9999/2'],
  ['10-40/5  9 * * MON-FRI/2', '10-40/5  9 * * MON-FRI/2'],
])('registers %s as %s, which release 0.6 reads', (cron, stored) => expect(settings(cron).cron).toBe(stored));
