import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { PingGate } from './defer-heartbeats.ts';

let passed: number[];
let gate: PingGate;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['performance'] });
  passed = [];
  gate = new PingGate(1_000, (number) => passed.push(number));
});
afterEach(() => void vi.useRealTimers());

it('defers heartbeats once a grant has waited for half the timeout, and passes the last after progress', () => {
  gate.onBlocked(false);
  vi.advanceTimersByTime(499);
  gate.onBlocked(true);
  gate.ping(1, true);
  vi.advanceTimersByTime(1);
  gate.ping(2, true);
  gate.ping(3, true);
  expect(passed).toEqual([1]);
  gate.onProgress();
  gate.ping(4, false);
  expect(passed).toEqual([1, 3, 4]);
});

it('defers no heartbeat until the connection has been full', () => {
  gate.onBlocked(true);
  vi.advanceTimersByTime(1_000);
  gate.ping(1, true);
  gate.ping(2, false);
  expect(passed).toEqual([1]);
});
