import { expect, it } from 'vitest';
import { OVERRIDDEN } from '../planning/overridden-times.ts';
import type { JobZnodes } from '../record/job-znodes.ts';
import { jobStatusOf } from './job-status.ts';

const NOW = Date.parse('2027-01-01');
const [MINUTE_AGO, HOUR_AGO, IN_AN_HOUR] = [NOW - 60_000, NOW - 3_600_000, NOW + 3_600_000];
const EXPRESSION = { cron: '@daily', timeZone: 'UTC' };
const WAITING = { scheduledAt: HOUR_AGO, attempts: 1, error: 'no', retryAt: NOW + 1 };
const RUNNING = { scheduledAt: HOUR_AGO, attempts: 1, token: '7' };
const PAUSED = { pausedAt: 0 };

/** The status of a healthy job, after changes to its record and to its other znodes. */
function statusWith(fields: object, others: object = {}) {
  const text = JSON.stringify({ format: 1, ...EXPRESSION, plannedAt: 0, nextAt: IN_AN_HOUR, runs: [], ...fields });
  const instances = [{ ...EXPRESSION, stat: { ctime: 0 } }];
  const znodes = { text, stat: { mtime: 0 }, token: 7n, instances, pauses: [], ...others };
  return jobStatusOf('job', '/job', znodes as unknown as JobZnodes, NOW);
}

it.each<[string, string, object, object?]>([
  ['has been due for a minute', '', { nextAt: MINUTE_AGO }],
  ['has been due for longer', 'overdue', { nextAt: MINUTE_AGO - 1 }],
  ['is catching up', '', { nextAt: HOUR_AGO }, { stat: { mtime: MINUTE_AGO } }],
  ['was just resumed', '', { nextAt: HOUR_AGO }, { pauses: [{ until: NOW }] }],
  ['ignores a request', 'overdue', {}, { requestedAt: HOUR_AGO }],
  ['has a request during a run', '', { current: RUNNING }, { requestedAt: HOUR_AGO }],
  ['runs past its next time', 'overdue', { current: RUNNING, nextAt: HOUR_AGO }],
  ['does so within its timeout', '', { current: { ...RUNNING, timeoutAt: NOW }, nextAt: HOUR_AGO }],
  ['runs past its timeout', 'overdue', { current: { ...RUNNING, timeoutAt: NOW - 1 } }],
  ['retries a minute past its next time', '', { current: WAITING, nextAt: MINUTE_AGO }],
  ['was planned an hour ahead', '', { plannedAt: IN_AN_HOUR }],
  ['has been unplanned for a minute', '', { nextAt: undefined }, { stat: { mtime: MINUTE_AGO } }],
  ['has no further time', '', { nextAt: null }],
  ['has no instance', 'noInstance', {}, { instances: [] }],
  ['is paused without an instance', '', { nextAt: HOUR_AGO }, { ...PAUSED, instances: [] }],
  ['has a damaged record', 'damaged', { runs: null }],
  ['no longer has different expressions', '', { disagreement: { since: 0 } }],
])('a job that %s has the problem "%s"', (_, kinds, fields, others) => {
  const { problems } = statusWith(fields, others);
  expect(problems.map(({ kind }) => kind).join()).toBe(kinds);
});

it.each([
  ['running', RUNNING, 7n, IN_AN_HOUR],
  ['waiting', RUNNING, 8n, HOUR_AGO],
  ['waiting', WAITING, undefined, WAITING.retryAt],
])('an open run is %s: %j, first runner %s', (outcome, current, token, nextAt) => {
  expect(statusWith({ current }, { token })).toMatchObject({
    nextAt: new Date(nextAt),
    lastSuccessAt: undefined,
    runs: [{ outcome, isManual: false, isRetry: false }],
  });
});

it.each([
  [{ outcome: 'failed', error: 'No database' }, 'No database'],
  [{ outcome: 'skipped', reason: 'late' }, 'late'],
  [{ outcome: 'skipped', reason: 'missed', error: OVERRIDDEN }, `${OVERRIDDEN}. Use \`retry\``],
])('the problem of the run %j has its cause', (run, cause) => {
  expect(statusWith({ runs: [{ scheduledAt: 0, attempts: 1, ...run }] }).problems[0]?.message).toContain(cause);
});
