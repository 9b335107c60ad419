import { expect, it, vi } from 'vitest';
import type { Session, SessionState } from '../../../client/api/session.ts';
import { newRecord } from '../record/job-record.ts';
import type { PlanInputs } from './plan.ts';
import { noteSession, postponeSkipUntil } from './reconnect-grace.ts';

const POLICY = { attempts: 1, retryDelayMs: 0, catchUpMs: Infinity };
const EXPRESSION = { cron: '*/10 * * * * *', timeZone: 'UTC' };

it.each([
  { offAt: 9_000, openedAt: 12_000, nowMs: 13_000, expected: 15_000 },
  { offAt: 9_000, openedAt: 12_000, nowMs: 15_000, expected: undefined },
  { offAt: 9_000, openedAt: 18_000, nowMs: 19_000, expected: 20_000 },
  { offAt: 9_000, openedAt: 9_000, nowMs: 11_000, expected: undefined },
  { offAt: 11_000, openedAt: 12_000, nowMs: 13_000, expected: undefined },
])('the decision about the time 10000 waits for other instances: %j', ({ offAt, openedAt, nowMs, expected }) => {
  const session = { onState: vi.fn() } as unknown as Session;
  using now = vi.spyOn(performance, 'now');
  for (const ms of [openedAt, nowMs]) {
    now.mockReturnValue(ms);
    noteSession(session);
  }
  const instances = [{ ...EXPRESSION, stat: { ctime: nowMs }, offMs: nowMs - offAt }];
  const situation = { instances, pauses: [], nowMs, localMs: nowMs } as unknown as PlanInputs;
  expect(postponeSkipUntil(session, { ...newRecord(EXPRESSION), plannedAt: 0 }, situation, POLICY)).toBe(expected);
});

it.each([
  { changes: [6_000, 12_000], expected: 15_000 },
  { changes: [6_000, 9_500, 11_900, 12_000], expected: undefined },
  { changes: [2_500, 12_000], expected: undefined },
])('the decision also waits after a reconnect, unless the connection flaps: %j', ({ changes, expected }) => {
  const callbacks: ((state: SessionState) => void)[] = [];
  const session = { onState: callbacks.push.bind(callbacks) } as unknown as Session;
  using now = vi.spyOn(performance, 'now').mockReturnValue(0);
  noteSession(session);
  for (const [index, ms] of changes.entries()) {
    now.mockReturnValue(ms);
    for (const callback of callbacks) callback(index % 2 === 0 ? 'suspended' : 'connected');
  }
  now.mockReturnValue(13_000);
  const instances = [{ ...EXPRESSION, stat: { ctime: 11_000 }, offMs: 2_000 }];
  const situation = { instances, pauses: [], nowMs: 13_000, localMs: 13_000 } as unknown as PlanInputs;
  expect(postponeSkipUntil(session, { ...newRecord(EXPRESSION), plannedAt: 0 }, situation, POLICY)).toBe(expected);
});
