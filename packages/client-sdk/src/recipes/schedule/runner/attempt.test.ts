import { once } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Session } from '../../../client/api/session.ts';
import { INTERNALS } from '../../../client/internals.ts';
import { fakeInternals } from '../../../testing/fake-internals.ts';
import { SessionHolding } from '../../internal/ownership/holding.ts';
import type { ScheduledRun } from '../../schedule.ts';
import { Attempt } from './attempt.ts';
import { newRecord, type JobRecord } from '../record/job-record.ts';
import type { JobSettings } from '../job-settings.ts';
import type { Reading, FencedJob } from './fenced-job-store.ts';

const PLANNED: JobRecord = {
  ...newRecord({ cron: '* * * * *', timeZone: 'UTC' }),
  lastSuccessAt: 0,
  current: { scheduledAt: 60_000, attempts: 0 },
};

let stopping: AbortController;
let expiry: AbortController;
beforeEach(() => {
  vi.useFakeTimers();
  [stopping, expiry] = [new AbortController(), new AbortController()];
});
afterEach(() => void vi.useRealTimers());

/** Runs an attempt, and returns its steps in order and the record that it has saved. */
async function attempt(job: (run: ScheduledRun) => unknown, { isCommitted = true, timeoutMs = Infinity } = {}) {
  const steps: string[] = [];
  let saved: JobRecord | undefined;
  const step = <T>(name: string, result: T): Promise<T> => {
    steps.push(name);
    return Promise.resolve(result);
  };
  const session = { signal: expiry.signal, timeoutMs: 10_000, [INTERNALS]: fakeInternals() } as unknown as Session;
  const release = (): Promise<void> => step('release', undefined);
  const turn = {
    session,
    entry: { hold: (stop: AbortSignal) => new SessionHolding(session, 1n, release, undefined, stop) },
    commit: () => step('commit', isCommitted),
    note: () => step('note', undefined),
    saveSuccess: (record: JobRecord) => step('save', (saved = record)),
    saveFailure: (record: JobRecord, end: (open: JobRecord) => JobRecord) => step('save', (saved = end(record))),
  } as unknown as FencedJob;
  const fn = (run: ScheduledRun): unknown => step('call', run).then(job);
  const settings = { name: 'job', attempts: 3, retryDelayMs: 1_000, timeoutMs, fn } as JobSettings;
  void new Attempt(turn, settings, stopping.signal, { retry: vi.fn() }).run({ nowMs: 60_000 } as Reading, PLANNED);
  await vi.advanceTimersByTimeAsync(10_000);
  return { steps, saved };
}

it('an attempt is recorded before the call, and its result before the release', async () => {
  const { steps, saved } = await attempt(vi.fn());
  expect(steps).toEqual(['commit', 'call', 'save', 'release']);
  expect(saved).toMatchObject({ lastSuccessAt: 60_000, runs: [{ outcome: 'succeeded' }] });
});

it('the function is not called if its start could not be recorded', async () => {
  expect((await attempt(vi.fn(), { isCommitted: false })).steps).toEqual(['commit', 'release']);
});

it.each(['shutdown', 'lost session'])('the function is not called after a %s', async (what) => {
  (what === 'shutdown' ? stopping : expiry).abort();
  const { steps, saved } = await attempt(vi.fn());
  expect(steps).not.toContain('call');
  expect(saved).toMatchObject({ current: { attempts: 0 }, runs: [] });
});

it.each<[string, (run: ScheduledRun) => unknown, string]>([
  ['returns at its timeout', ({ signal }) => once(signal, 'abort'), 'The run took over 5 ms'],
  ['throws', () => Promise.reject(new Error('No database')), 'No database'],
  ['throws an abort of its own', () => Promise.reject(new DOMException('Gave up', 'AbortError')), 'Gave up'],
])('a function that %s has failed', async (_, job, error) => {
  expect((await attempt(job, { timeoutMs: 5 })).saved).toMatchObject({ current: { attempts: 1, error }, runs: [] });
});

it('a function that returns on the abort of a shutdown stays due, and uses up no attempt', async () => {
  const { steps, saved } = await attempt(({ signal }) => {
    stopping.abort();
    return once(signal, 'abort');
  });
  expect(steps).toContain('note');
  expect(saved).toMatchObject({ current: { attempts: 0, interruptions: 1 }, runs: [] });
});

it('a shutdown after the attempt does not write the old record over its result', async () => {
  const { steps } = await attempt(vi.fn());
  stopping.abort();
  expect(steps).not.toContain('note');
});

it('the function learns the period since the last success', async () => {
  const job = vi.fn();
  await attempt(job);
  expect(job.mock.calls).toMatchObject([[{ lastSuccessAt: new Date(0), scheduledAt: new Date(60_000) }]]);
});
