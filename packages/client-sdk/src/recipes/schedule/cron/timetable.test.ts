import { CronPattern } from 'croner';
import { expect, it, vi } from 'vitest';
import { ParsedCron } from './parsed-cron.ts';
import { Timetable, timetableOf } from './timetable.ts';

it.each([
  ['30 2,14 * * *', 'Europe/Berlin', '2024-03-30T14:00Z', ['2024-03-31T01:00Z', '2024-03-31T12:30Z']],
  ['30 2,14 * * *', 'Europe/Berlin', '2024-10-26T14:00Z', ['2024-10-27T00:30Z', '2024-10-27T13:30Z']],
  ['0 0-23/1 * * *', 'Europe/Berlin', '2024-10-26T23:30Z', ['2024-10-27T00:00Z', '2024-10-27T01:00Z']],
  ['30 23 * * *', 'America/Nuuk', '2024-03-30T12:00Z', ['2024-03-31T01:00Z', '2024-04-01T00:30Z']],
  ['*/30 2 * * *', 'Europe/Berlin', '2024-10-27T00:15Z', ['2024-10-27T00:30Z', '2024-10-27T01:00Z']],
  // The repeated hour precedes the next wall time, which is in a missing hour or does not exist.
  ['*/30 2 25-31 3,10 +SUN', 'Europe/Berlin', '2024-10-27T00:45Z', ['2024-10-27T01:00Z', '2024-10-27T01:30Z']],
  ['0 */30 2 27 10 * 2024', 'Europe/Berlin', '2024-10-27T00:45Z', ['2024-10-27T01:00Z', '2024-10-27T01:30Z']],
  ['*/30 2,3 31 3 *', 'Europe/Berlin', '2024-01-01T00:00Z', ['2024-03-31T01:00Z', '2024-03-31T01:30Z']],
  ['0,30 2 * * *', 'Europe/Berlin', '2024-03-31T00:00Z', ['2024-03-31T01:00Z', '2024-04-01T00:00Z']],
  ['30 2 * * *', 'Europe/Berlin', '2024-10-27T01:00Z', ['2024-10-28T01:30Z', '2024-10-29T01:30Z']],
  ['0 * * * *', 'Asia/Kolkata', '2024-01-01T00:00Z', ['2024-01-01T00:30Z', '2024-01-01T01:30Z']],
  ['@daily', 'America/Havana', '2024-11-02T12:00Z', ['2024-11-03T04:00Z', '2024-11-04T05:00Z']],
  // A record or an instance of release 0.6 can have what `schedule` refuses.
  ['0 6 * * ? *', 'UTC', '2024-01-01T00:00Z', ['2024-01-01T00:06Z', '2024-01-01T01:06Z']],
])('%s in %s after %s', (cron, timeZone, from, times) => {
  const timetable = new Timetable({ cron, timeZone });
  const firstMs = timetable.after(Date.parse(from));
  expect([firstMs, timetable.after(firstMs!)]).toEqual(times.map((time) => Date.parse(time)));
});

it('an interval skips a missing hour in one step', () => {
  const skipped = new Timetable({ cron: '* * 2 25-31 3 +SUN', timeZone: 'Europe/Berlin' });
  const search = vi.spyOn(ParsedCron.prototype, 'wallTimeAfter');
  expect(skipped.after(Date.parse('2990'))).toBeNull();
  // One search for each of the ten years that remain, and one that finds none.
  expect(search).toHaveBeenCalledTimes(11);
  search.mockRestore();
});

it('an expression whose years are over has no time', () => {
  expect(new Timetable({ cron: '0 0 0 1 1 * 2020', timeZone: 'Asia/Tokyo' }).after(Date.parse('2021'))).toBeNull();
});

it.each<[string, object]>([
  ['too long an expression', { cron: '* * * * *'.padEnd(1_001) }],
  ['an expression that is no string', { cron: { toJSON: () => '* * * * *'.padEnd(1_000) } }],
  ['an empty zone', { timeZone: '' }],
  ['a zone that is no string', { timeZone: null }],
])('%s is refused', (_, change) => {
  const valid = { cron: '* * * * *'.padEnd(1_000), timeZone: 'UTC' };
  expect(new Timetable(valid).after(0)).toBe(60_000);
  timetableOf(valid);
  expect(() => timetableOf({ ...valid, ...change })).toThrow('BAD_ARGUMENTS');
});

it('finds the last of several times that a long gap follows', () => {
  expect(new Timetable({ cron: '0-5 0 * * *', timeZone: 'UTC' }).last(0, 3_600_000)).toBe(300_000);
});

it.each([
  ['0 0 5 1 1 * 1970', 'America/New_York', 'Asia/Tokyo'],
  ['0 0 23 31 12 * 1969', 'America/New_York', 'UTC'],
  ['0 * 2 31 3 * 2024', 'Asia/Tokyo', 'Europe/Berlin'],
])('%s matches a date in %s, but none in %s', (cron, matching, other) => {
  expect(timetableOf({ cron, timeZone: matching }).after(0)).toBeGreaterThan(0);
  expect(() => timetableOf({ cron, timeZone: other })).toThrow('matches no date');
});

it.each([
  ['0 0 32 2 *', 'Invalid cron expression'],
  ['0 0 30 2 *', 'Unknown time zone'],
])('%s in an unknown zone is refused with "%s"', (cron, message) => {
  expect(() => timetableOf({ cron, timeZone: 'Mars/Olympus' })).toThrow(message);
});

it('timetables that share an expression, a zone or a year keep their own times', () => {
  const rows = [
    ['0 0 * * * * 2030', 'Asia/Kolkata', '2029-12-31T18:30Z'],
    ['0 0 * * * * 2030', 'Europe/Berlin', '2029-12-31T23:00Z'],
    ['0 5 * * * * 2030', 'Europe/Berlin', '2029-12-31T23:05Z'],
    ['0 5 * * * * 2031', 'Europe/Berlin', '2030-12-31T23:05Z'],
  ] as const;
  const timetables = rows.map(([cron, timeZone]) => timetableOf({ cron, timeZone }));
  expect(timetables.map((each) => each.after(0))).toEqual(rows.map(([, , time]) => Date.parse(time)));
});

it('parses each expression of a list once, and reads the clocks of a zone only for new days', () => {
  using parse = vi.spyOn(CronPattern.prototype as unknown as { parse(): void }, 'parse');
  using readClock = vi.spyOn(Intl.DateTimeFormat.prototype, 'formatToParts');
  const zones = ['Africa/Lagos', 'America/Lima', 'Asia/Dubai'];
  // No other test has these expressions, so they are not in the cache that the files share.
  const crons = Array.from({ length: 300 }, (_, index) => `${index % 60} ${10 + Math.floor(index / 60)} 1-29 * *`);
  for (const timeZone of zones) for (const cron of crons) timetableOf({ cron, timeZone }).after(Date.parse('2024'));
  expect(parse).toHaveBeenCalledTimes(crons.length);
  expect(readClock.mock.calls.length).toBeLessThan(10 * zones.length);
});
