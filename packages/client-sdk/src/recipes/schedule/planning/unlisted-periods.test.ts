import { expect, it, vi } from 'vitest';
import type { JobInstance } from '../record/job-znodes.ts';
import { AbsenceLog, offPeriodsOf } from './unlisted-periods.ts';

const registered = (ctime: number, durations = {}) => ({ stat: { ctime }, ...durations }) as JobInstance;
const without = (from: number, until: number) => registered(until + 5, { offMs: until - from, onMs: 5 });

it.each([
  ['was without it at the same time', without(12, 22), { from: 12, until: 20 }],
  ['was without it at another time', without(30, 40), undefined],
  ['has always had it', registered(0, { onMs: 0 }), undefined],
  ['has always had it, and is of 0.8', registered(0), undefined],
  ['has always had it, and has registered again', registered(50, { onMs: 50 }), undefined],
  ['started with it meanwhile', registered(15, { onMs: 0 }), { from: 10, until: 15 }],
  ['started afterwards', registered(50, { onMs: 0 }), { from: 10, until: 20 }],
])('one instance was without a job from 10 to 20, and another %s', (_, other, period) => {
  expect(offPeriodsOf([without(10, 20), other])).toEqual(period ? [period] : []);
});

it('a period in which no instance had a job still counts after one of them has dropped it again', () => {
  using now = vi.spyOn(performance, 'now');
  const log = new AbsenceLog();
  now.mockReturnValue(1_022);
  log.onListed('a', 1_012);
  now.mockReturnValue(1_040);
  const twice = registered(45, { ...log.onListed('a', 1_030), onMs: 5 });
  expect(offPeriodsOf([without(10, 20), twice])).toEqual([{ from: 12, until: 20 }]);
});
