import os from 'node:os';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { SteadyClock } from './sleep-aware-clock.ts';

/**
 * A machine whose clocks are set by hand, in milliseconds. `stepMs`: how finely it tells the time
 * since its start.
 */
function machine(stepMs: number) {
  const at = { awakeMs: 5_000.5, asleepMs: 777_000, askMs: 0, wallSetMs: 0 };
  vi.spyOn(Date, 'now').mockImplementation(() => Math.floor(at.awakeMs + at.asleepMs + at.wallSetMs));
  vi.spyOn(performance, 'now').mockImplementation(() => (at.awakeMs += at.askMs));
  vi.spyOn(os, 'uptime').mockImplementation(() => (Math.floor((at.awakeMs + at.asleepMs) / stepMs) * stepMs) / 1_000);
  return at;
}

afterEach(() => vi.restoreAllMocks());

describe('the steady clock', () => {
  it.each([10, 1_000])('counts the time in which the machine slept, told in steps of %i ms', (stepMs) => {
    const at = machine(stepMs);
    const clock = new SteadyClock();
    const before = clock.nowMs();
    at.awakeMs += 37;
    expect(clock.nowMs()).toBeCloseTo(before + 37, 3);
    at.asleepMs += 60_000;
    const slept = clock.nowMs() - before - 37;
    expect(Math.abs(slept - 60_000)).toBeLessThanOrEqual(stepMs);
    at.awakeMs += 2_500;
    expect(clock.nowMs() - before - 37).toBeCloseTo(slept + 2_500, 3);
  });

  it('counts a short sleep before its first reading, and in every later one', () => {
    const at = machine(10);
    at.asleepMs += 10;
    const clock = new SteadyClock();
    at.asleepMs += 500;
    for (const nowMs of [clock.nowMs(), clock.nowMs()]) expect(nowMs - at.awakeMs).toBeCloseTo(500, 3);
  });

  it('does not take the steps of an uptime in whole seconds for sleep', () => {
    const at = machine(1_000);
    const clock = new SteadyClock();
    for (let calls = 0; calls < 10; calls += 1) {
      at.awakeMs += 300;
      expect(clock.nowMs()).toBe(at.awakeMs);
    }
  });

  it('reads the uptime ten times a second, however often it is called', () => {
    const at = machine(10);
    const clock = new SteadyClock();
    for (let calls = 0; calls < 9_999; calls += 1) {
      at.awakeMs += 0.1;
      clock.nowMs();
    }
    expect(os.uptime).toHaveBeenCalledTimes(10);
  });

  it('does not count a step of the wall clock as sleep', () => {
    const at = machine(10);
    const clock = new SteadyClock();
    const before = clock.nowMs();
    at.wallSetMs += 60_000;
    expect(clock.nowMs()).toBe(before);
  });

  it('counts a sleep that a step of the wall clock hides, within 100 ms', () => {
    const at = machine(10);
    const clock = new SteadyClock();
    const before = clock.nowMs();
    at.asleepMs += 60_000;
    at.wallSetMs -= 60_000;
    at.awakeMs += 100;
    expect(clock.nowMs() - before).toBeCloseTo(60_100, 3);
  });

  it('neither jumps nor drifts while the machine is awake', { tags: 'slow' }, () => {
    const at = machine(10);
    const clock = new SteadyClock();
    const ahead = clock.nowMs() - at.awakeMs;
    for (let asked = 0; asked < 10_000; asked += 1) {
      at.awakeMs += 13.7;
      // The two clocks run at slightly different speeds.
      at.asleepMs += 0.005;
      expect(clock.nowMs() - at.awakeMs).toBeCloseTo(ahead, 3);
    }
  });

  it('takes a process that is held up between its questions for no sleep', () => {
    const at = machine(10);
    const clock = new SteadyClock();
    const ahead = clock.nowMs() - at.awakeMs;
    at.askMs = 400;
    clock.nowMs();
    at.askMs = 0;
    expect(clock.nowMs() - at.awakeMs).toBeCloseTo(ahead, 3);
  });
});
