import { expect, it } from 'vitest';
import { BadArgumentsError } from '../../base/api/zkl-error.ts';
import { previewSchedule, type PreviewOptions } from './preview.ts';

const timesOf = (options: PreviewOptions): string[] =>
  previewSchedule(options).times.map((time) => time.toISOString().slice(0, 16));

it('shows a time that the clocks skip or repeat once', () => {
  const options = { cron: '30 2 * * *', timeZone: 'Europe/Berlin', count: 2 };
  expect(timesOf({ ...options, after: new Date('2027-03-27T01:30Z') })).toEqual([
    '2027-03-28T01:00',
    '2027-03-29T00:30',
  ]);
  expect(timesOf({ ...options, after: new Date('2027-10-30T12:00Z') })).toEqual([
    '2027-10-31T00:30',
    '2027-11-01T01:30',
  ]);
});

it.each([undefined, null])('has five times from now, in UTC if the zone is %s', (timeZone) => {
  const nowMs = Date.now();
  const { times } = previewSchedule({ cron: '0 3 * * *', timeZone: timeZone as undefined });
  expect(times.map((time) => time.getUTCHours())).toEqual([3, 3, 3, 3, 3]);
  expect(Math.ceil((times[0]!.getTime() - nowMs) / 86_400_000)).toBe(1);
});

it('ends with the years of the expression', () => {
  expect(timesOf({ cron: '0 0 0 1 1 * 2030-2031', after: new Date(0), count: 100 })).toHaveLength(2);
  expect(timesOf({ cron: '0 0 0 1 1 * 2001' })).toEqual([]);
});

it.each([
  [{ cron: '0 0 30 2 *' }, 'matches no date'],
  [{ cron: '0 25 * * *' }, 'Invalid cron expression'],
  [{ cron: '0 6 * * ? *' }, 'EventBridge'],
  [{ cron: '0 9 * * 1/2' }, '@nestjs/schedule'],
  [{ cron: '@daily', timeZone: 'BST' }, 'abbreviation'],
  [{}, 'Invalid cron expression'],
  ['0 3 * * *', "Pass { cron: '0 3 * * *' }"],
  [{ cron: '@daily', timeZone: 'Mars/Olympus' }, 'Unknown time zone'],
  [{ cron: '@daily', timezone: 'UTC' }, 'timezone'],
  ...[0, 101, 1.5, Infinity].map((count) => [{ cron: '@daily', count }, 'count']),
  ...[new Date(NaN), new Date(-1), new Date('3000-01-01'), 5, '2027', null].map((after) => [
    { cron: '@daily', after },
    'Invalid after',
  ]),
] as [PreviewOptions, string][])('refuses %j', (options, message) => {
  expect(() => previewSchedule(options)).toThrow(BadArgumentsError);
  expect(() => previewSchedule(options)).toThrow(message);
});
