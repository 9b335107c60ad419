import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger, type LogFields } from '../base/logging/logger.ts';
import { logSlowWrites } from './log-slow-writes.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

function watch() {
  const events: unknown[] = [];
  const note = ({ event }: LogFields): void => void events.push(event);
  let startedMs: number | undefined;
  const store = {
    get pendingWriteMs() {
      return startedMs === undefined ? 0 : Date.now() - startedMs;
    },
  };
  onTestFinished(logSlowWrites(store, { ...silentLogger, error: note, info: note }, '/data'));
  return { events, startWrite: () => (startedMs = Date.now()), endWrite: () => (startedMs = undefined) };
}

it('logs a write that stays pending once a minute, and its end', () => {
  const { events, startWrite, endWrite } = watch();
  startWrite();
  vi.advanceTimersByTime(4_999);
  expect(events).toEqual([]);
  vi.advanceTimersByTime(60_000);
  expect(events).toEqual(['write_pending']);
  vi.advanceTimersByTime(1);
  endWrite();
  vi.advanceTimersByTime(600_000);
  expect(events).toEqual(['write_pending', 'write_pending', 'write_pending_no_more']);
});

it('logs two lines a minute if every write is slow', () => {
  const { events, startWrite } = watch();
  for (let write = 0; write < 20; write++) {
    startWrite();
    vi.advanceTimersByTime(6_000);
  }
  expect(events).toEqual(['write_pending', 'write_pending_no_more', 'write_pending', 'write_pending_no_more']);
});

it('does not blame the disk for a pause of the process', () => {
  const { events, startWrite, endWrite } = watch();
  startWrite();
  vi.setSystemTime(Date.now() + 30_000);
  vi.advanceTimersByTime(1_000);
  endWrite();
  vi.advanceTimersByTime(10_000);
  expect(events).toEqual([]);
});
