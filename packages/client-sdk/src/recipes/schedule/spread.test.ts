import { expect, it } from 'vitest';
import { newRecord } from './job-record.js';
import type { JobInstance } from './job-znodes.js';
import { chooseInstance, instanceSetOf, mayMove } from './spread.js';

const instance = (czxid: number) => ({ stat: { czxid: (1n << 32n) + BigInt(czxid) } }) as JobInstance;

it.each([
  ['one after another', (job: number, index: number) => index * 6_000 + job],
  ['together', (job: number, index: number) => job * 3 + index],
])('three instances that start %s share 2,000 jobs, and two share those of the third', (_, czxidOf) => {
  const moves = new Map<string, number>();
  for (let job = 0; job < 2_000; job += 1) {
    const all = [0, 1, 2].map((index) => instance(czxidOf(job, index)));
    const choose = (among: JobInstance[]) => all.findIndex(({ stat }) => stat.czxid === chooseInstance(among));
    const move = `${choose(all)} to ${choose(all.toSpliced(choose(all), 1))}`;
    moves.set(move, (moves.get(move) ?? 0) + 1);
  }
  expect(moves.size).toBe(6);
  expect(Math.max(...moves.values())).toBeLessThan((2_000 / 6) * 1.2);
});

it('every start and every end of an instance changes the set', () => {
  const sets = [[1, 2], [1], [1, 3], [3], [3, 4]].map((czxids) => instanceSetOf(czxids.map(instance)));
  expect(new Set(sets).size).toBe(5);
});

it('neither a failed attempt nor a run that could become too late moves', () => {
  const idle = { ...newRecord({ cron: '0 3 * * *', timeZone: 'UTC' }), nextAt: 100 };
  const failed = { ...idle, current: { scheduledAt: 50, attempts: 1, retryAt: 60 } };
  expect([mayMove(idle, idle, 100), mayMove(idle, idle, 101), mayMove(failed, failed, 0)]).toEqual([
    true,
    false,
    false,
  ]);
});
