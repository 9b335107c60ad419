import { expect, it } from 'vitest';
import { Timetable } from './timetable.js';

it.each([
  ['30 2,14 * * *', 'Europe/Berlin', '2024-03-30T14:00Z', ['2024-03-31T01:00Z', '2024-03-31T12:30Z']],
  ['30 2,14 * * *', 'Europe/Berlin', '2024-10-26T14:00Z', ['2024-10-27T00:30Z', '2024-10-27T13:30Z']],
  ['0 0-23/1 * * *', 'Europe/Berlin', '2024-10-26T23:30Z', ['2024-10-27T00:00Z', '2024-10-27T01:00Z']],
  ['30 23 * * *', 'America/Nuuk', '2024-03-30T12:00Z', ['2024-03-31T01:00Z', '2024-04-01T00:30Z']],
  ['@daily', 'America/Havana', '2024-11-02T12:00Z', ['2024-11-03T04:00Z', '2024-11-04T05:00Z']],
  // A record or an instance of release 0.6 can have what `schedule` refuses.
  ['0 6 * * ? *', 'UTC', '2024-01-01T00:00Z', ['2024-01-01T00:06Z', '2024-01-01T01:06Z']],
])('%s in %s after %s', (cron, timeZone, from, times) => {
  const timetable = new Timetable({ cron, timeZone });
  const firstMs = timetable.after(Date.parse(from));
  expect([firstMs, timetable.after(firstMs!)]).toEqual(times.map((time) => Date.parse(time)));
});
