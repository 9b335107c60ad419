/** Compares expressions with `cron`, the package that computes the times of `@nestjs/schedule`. */
import { CronTime } from 'cron';
import { expect, it } from 'vitest';
import { rejectAmbiguity } from '../../../packages/client-sdk/src/recipes/schedule/cron/reject-ambiguous-expressions.ts';
import { Timetable } from '../../../packages/client-sdk/src/recipes/schedule/cron/timetable.ts';

const START_MS = Date.parse('2020-01-25T07:20Z');
const DAYS = ['*', '1', '31', '1-31', '1-30', '1-15,16-31', '*/1', '*/2', '1/1', '2/3', '*,5', '5,*'];
const WEEKDAYS = ['*', '1', '7', '0-6', '1-7', '0-7', 'sun-sat', '1-5', '1-5,6,0', '*/1', '*/2', '1/1', '*,1', '1,*'];
const BOUNDS = ['0', '1', '2', '3', '4', '5', '6', '7', 'sun', 'MON', 'sat'];

function* expressions(): Generator<string> {
  for (const day of DAYS)
    for (const weekday of WEEKDAYS) yield* [`0 0 ${day} * ${weekday}`, `1 0 0 ${day} * ${weekday}`];
  for (const from of BOUNDS)
    for (const range of [from, ...BOUNDS.map((to) => `${from}-${to}`)])
      for (const step of ['', '/1', '/2', '/3']) yield `0 0 * * ${range}${step}`;
  for (const field of ['*', '*/5', '0/7', '1/5', '2-11/3', '3,12', '1-12', '*/12,7'])
    yield* [`${field} * * * * *`, `${field} * * * *`, `0 ${field} * * *`, `0 0 1 ${field} *`];
  yield* ['0 0 1 feb/2 *', '0 0 1 JAN-mar *', '@yearly', '@monthly', '@weekly', '@daily', '@hourly'];
}

function timesOf(after: (ms: number) => number): string {
  let ms = START_MS;
  return Array.from({ length: 8 }, () => (ms = after(ms))).join();
}

function unlessRefused<T>(parse: () => T): T | undefined {
  try {
    return parse();
  } catch {
    return undefined;
  }
}

it('an expression has the times of @nestjs/schedule, or is refused', () => {
  const [equal, unreported]: [string[], string[]] = [[], []];
  for (const cron of expressions()) {
    const expression = { cron, timeZone: 'UTC' };
    const ours = unlessRefused(() => (rejectAmbiguity(expression), new Timetable(expression)));
    if (ours === undefined) continue;
    const theirs = unlessRefused(() => new CronTime(cron, 'UTC'));
    if (theirs === undefined) continue;
    const expected = timesOf((ms) => theirs.getNextDateFrom(new Date(ms), 'UTC').toMillis());
    (timesOf((ms) => ours.after(ms)!) === expected ? equal : unreported).push(cron);
  }
  expect(unreported).toEqual([]);
  expect(equal.length).toBeGreaterThan(300);
});
