import { expect, it } from 'vitest';
import { newRecord } from '../record/job-record.ts';
import type { JobInstance } from '../record/job-znodes.ts';
import { endAttempt } from './plan.ts';
import { planMove } from './rebalance.ts';

const IDLE = { ...newRecord({ cron: '0 3 * * *', timeZone: 'UTC' }), nextAt: 100_000 };
const instance = (czxid: number) => ({ stat: { czxid: (1n << 32n) + BigInt(czxid) } }) as JobInstance;
const queued = (instances: JobInstance[]) => ({ instances, runnerCount: instances.length });
const moveAmong = (instances: JobInstance[]) => planMove(IDLE, IDLE, queued(instances), 0)!;

it.each([
  ['one after another', (job: number, index: number) => index * 6_000 + job],
  ['together', (job: number, index: number) => job * 3 + index],
])('three instances that start %s share 2,000 jobs, and two share those of the third', (_, czxidOf) => {
  const moves = new Map<string, number>();
  for (let job = 0; job < 2_000; job += 1) {
    const all = [0, 1, 2].map((index) => instance(czxidOf(job, index)));
    const choose = (among: JobInstance[]) => all.findIndex(({ stat }) => stat.czxid === moveAmong(among).czxid);
    const move = `${choose(all)} to ${choose(all.toSpliced(choose(all), 1))}`;
    moves.set(move, (moves.get(move) ?? 0) + 1);
  }
  expect(moves.size).toBe(6);
  expect(Math.max(...moves.values())).toBeLessThan((2_000 / 6) * 1.2);
});

it('a job moves once after each start or end of an instance, a minute before its time', () => {
  const sets = [[1, 2], [1], [1, 3], [3], [3, 4]].map((czxids) => moveAmong(czxids.map(instance)).instanceSet);
  expect(new Set(sets).size).toBe(5);
  const { instanceSet, atMs } = moveAmong([instance(1)]);
  expect([atMs, planMove({ ...IDLE, instanceSet }, IDLE, queued([instance(1)]), 0)]).toEqual([40_000, undefined]);
});

it('neither a failed attempt nor a run that could become too late moves', () => {
  const failed = { ...IDLE, current: { scheduledAt: 50, attempts: 1, retryAt: 60 } };
  expect(planMove(failed, failed, queued([instance(1)]), 0)).toBeUndefined();
  expect(planMove(IDLE, IDLE, queued([instance(1)]), 100_000)).toBeDefined();
  expect(planMove(IDLE, IDLE, queued([instance(1)]), 100_001)).toBeUndefined();
});

it('a move waits for an instance that has not joined the queue, until the job is due', () => {
  const move = planMove(IDLE, IDLE, { instances: [instance(1), instance(2)], runnerCount: 1 }, 0);
  expect(move).toMatchObject({ atMs: IDLE.nextAt, awaitsRunner: true });
});

it.each([{ cron: '0 4 * * *' }, { timeZone: 'Japan' }])('a job does not move before %j is on record', (change) => {
  expect(planMove(IDLE, { ...IDLE, ...change }, queued([instance(1)]), 0)).toBeUndefined();
});

it('an interrupted run moves at once to the instance with the newest session', () => {
  const policy = { attempts: 1, retryDelayMs: 0, catchUpMs: Infinity };
  const record = endAttempt({ ...IDLE, current: { scheduledAt: 50, attempts: 1 } }, { kind: 'stopped' }, 60, policy);
  const instances = [1n, 3n, 2n].map((id) => ({ stat: { czxid: id, ephemeralOwner: id } }) as JobInstance);
  expect(planMove(record, record, queued(instances), 0)).toMatchObject({ czxid: 3n, atMs: 0 });
});
