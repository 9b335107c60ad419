import { expect, it, vi } from 'vitest';
import type { Session } from '../../../client/api/session.js';
import { newRecord } from '../record/job-record.js';
import type { PlanInputs } from './plan.js';
import { noteSession, postponeSkipUntil } from './reconnect-grace.js';

const POLICY = { attempts: 1, retryDelayMs: 0, catchUpMs: Infinity };
const EXPRESSION = { cron: '*/10 * * * * *', timeZone: 'UTC' };

it.each([
  { offAt: 9_000, openedAt: 12_000, nowMs: 13_000, expected: 15_000 },
  { offAt: 9_000, openedAt: 12_000, nowMs: 15_000, expected: undefined },
  { offAt: 9_000, openedAt: 18_000, nowMs: 19_000, expected: 20_000 },
  { offAt: 9_000, openedAt: 9_000, nowMs: 11_000, expected: undefined },
  { offAt: 11_000, openedAt: 12_000, nowMs: 13_000, expected: undefined },
])('the decision about the time 10000 waits for other instances: %j', ({ offAt, openedAt, nowMs, expected }) => {
  const session = {} as Session;
  using now = vi.spyOn(performance, 'now');
  for (const ms of [openedAt, nowMs]) {
    now.mockReturnValue(ms);
    noteSession(session);
  }
  const instances = [{ ...EXPRESSION, stat: { ctime: nowMs }, offMs: nowMs - offAt }];
  const situation = { instances, pauses: [], nowMs, localMs: nowMs } as unknown as PlanInputs;
  expect(postponeSkipUntil(session, { ...newRecord(EXPRESSION), plannedAt: 0 }, situation, POLICY)).toBe(expected);
});
