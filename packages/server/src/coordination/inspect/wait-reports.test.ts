import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { WaitReports } from './wait-reports.ts';

beforeEach(() => void vi.useFakeTimers({ toFake: ['performance'] }));
afterEach(() => void vi.useRealTimers());

const ofSize = (size: number) => [{ path: '/'.padEnd(size - 40, 'a'), tokens: [7n] }];

it("returns a session's last report for 10 s, and only about the given holders", () => {
  const reports = new WaitReports();
  reports.set(1n, [{ path: '/old', tokens: [7n] }]);
  reports.set(1n, [{ path: '/a', tokens: [7n, 8n] }]);
  reports.set(2n, [{ path: '/b', tokens: [7n] }]);
  vi.advanceTimersByTime(9_999);
  expect(reports.find([1n], [7n])).toMatchObject([{ sessionId: 1n, token: 7n, path: '/a' }]);
  vi.advanceTimersByTime(1);
  expect(reports.find([1n], [7n])).toEqual([]);
});

it('ignores a wait for a path that the caller may not read', () => {
  const reports = new WaitReports();
  const waits = ['/mine', '/theirs'].map((path) => ({ path, tokens: [7n] }));
  reports.set(1n, waits, (path) => path !== '/theirs');
  expect(reports.find([1n], [7n])).toMatchObject([{ path: '/mine' }]);
});

it('limits a report, their total, and a response', () => {
  const reports = new WaitReports();
  const sessions = Array.from({ length: 256 }, (_, at) => BigInt(at));
  expect(reports.set(0n, ofSize(16_385))?.code).toBe('BAD_ARGUMENTS');
  for (const id of [...sessions, 0n]) expect(reports.set(id, ofSize(16_384))).toBeUndefined();
  expect(reports.set(256n, ofSize(41))?.code).toBe('THROTTLED');
  expect(reports.find(sessions, [7n])).toHaveLength(16);
  vi.advanceTimersByTime(10_000);
  expect(reports.set(256n, ofSize(41))).toBeUndefined();
});
