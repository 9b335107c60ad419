import { expect, it } from 'vitest';
import { trackDisagreement } from './cron-disagreement.ts';
import { newRecord, type Disagreement } from '../record/job-record.ts';
import type { JobInstance, JobZnodes } from '../record/job-znodes.ts';
import { jobStatusOf } from '../admin/job-status.ts';

const MINUTE = 60_000;
/** An instance's expression, and the minutes of its start and its end. */
type Life = readonly [cron: string, from: number, until: number];

/** The first minute of a day in which the job has the problem. */
function firstProblem(lives: readonly Life[], isRecorded = true): number | undefined {
  let disagreement: Disagreement | undefined;
  for (let minute = 0; minute < 1_440; minute++) {
    const instances = lives
      .filter(([, from, until]) => from <= minute && minute < until)
      .sort((a, b) => a[1] - b[1])
      .map(([cron, from]) => ({ name: cron, cron, timeZone: 'UTC', stat: { ctime: from * MINUTE } }) as JobInstance);
    if (isRecorded) disagreement = trackDisagreement(disagreement, instances, minute * MINUTE);
    const text = JSON.stringify({ ...newRecord({ cron: 'a', timeZone: 'UTC' }), disagreement });
    const znodes = { text, instances, pauses: [], stat: { mtime: 0 } } as unknown as JobZnodes;
    if (jobStatusOf('job', '/job', znodes, minute * MINUTE).problems.some(({ kind }) => kind === 'disagreement'))
      return minute;
  }
  return undefined;
}

const restarts = (cron: string, everyMinutes: number, downMinutes: number): Life[] =>
  Array.from({ length: 50 }, (_, n) => [cron, n * everyMinutes, (n + 1) * everyMinutes - downMinutes]);

it.each<[string, Life[], number | undefined]>([
  [
    'a rolling deploy',
    [
      ['a', 0, 550],
      ['b', 500, 1_440],
    ],
    undefined,
  ],
  [
    'a stuck deploy',
    [
      ['a', 0, 1_440],
      ['b', 500, 1_440],
      ['b', 550, 1_440],
    ],
    561,
  ],
  [
    'a canary that is tried twice',
    [
      ['a', 0, 1_440],
      ['b', 100, 150],
      ['b', 170, 220],
    ],
    undefined,
  ],
  ['a service that restarts often', [['a', 0, 1_440], ...restarts('b', 20, 2)], 61],
  ['two that do', [...restarts('a', 25, 1), ...restarts('b', 20, 2)], 61],
  ['restarts with one expression', [['a', 0, 1_440], ...restarts('a', 20, 2)], undefined],
])('%s', (_, lives, minute) => {
  expect(firstProblem(lives)).toBe(minute);
});

it('the ages of the instances suffice if no runner records the disagreement', () => {
  expect(
    firstProblem(
      [
        ['a', 0, 1_440],
        ['b', 500, 1_440],
        ['b', 550, 1_440],
      ],
      false,
    ),
  ).toBe(561);
});
