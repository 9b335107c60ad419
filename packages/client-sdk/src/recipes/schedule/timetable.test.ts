import { expect, it } from 'vitest';
import { checkExpression, Timetable } from './timetable.js';

it.each([
  ['30 2,14 * * *', 'Europe/Berlin', '2024-03-30T14:00Z', ['2024-03-31T01:00Z', '2024-03-31T12:30Z']],
  ['30 2,14 * * *', 'Europe/Berlin', '2024-10-26T14:00Z', ['2024-10-27T00:30Z', '2024-10-27T13:30Z']],
  ['0 0-23/1 * * *', 'Europe/Berlin', '2024-10-26T23:30Z', ['2024-10-27T00:00Z', '2024-10-27T01:00Z']],
  ['30 23 * * *', 'America/Nuuk', '2024-03-30T12:00Z', ['2024-03-31T01:00Z', '2024-04-01T00:30Z']],
  ['*/30 2 * * *', 'Europe/Berlin', '2024-10-27T00:15Z', ['2024-10-27T00:30Z', '2024-10-27T01:00Z']],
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
  checkExpression(valid);
  expect(() => checkExpression({ ...valid, ...change })).toThrow('BAD_ARGUMENTS');
});

it('finds the last of several times that a long gap follows', () => {
  expect(new Timetable({ cron: '0-5 0 * * *', timeZone: 'UTC' }).last(0, 3_600_000)).toBe(300_000);
});
