import { describe, expect, it } from 'vitest';
import { TRACKER_TICK_MS, SessionTracker } from './session-tracker.ts';

const id = (counter: number): { epoch: number; counter: number } => ({ epoch: 1, counter });
const nobody = (): void => undefined;

/** A tracker on a clock that runs evenly. */
function running(): { tracker: SessionTracker; pass: (ms: number) => number[] } {
  const tracker = new SessionTracker();
  let nowMs = 1_000;
  tracker.advance(nowMs);
  return {
    tracker,
    pass: (ms) => {
      const expired: number[] = [];
      for (const endMs = nowMs + ms; nowMs < endMs;) {
        nowMs = Math.min(endMs, nowMs + TRACKER_TICK_MS);
        expired.push(...tracker.advance(nowMs).map(({ counter }) => counter));
      }
      return expired;
    },
  };
}

describe('the tracker of sessions', () => {
  it('expires a session that is silent for its timeout, not before, and soon after', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 1_000);
    tracker.add(id(2), 2_000);
    expect(pass(1_000)).toEqual([]);
    expect(pass(2 * TRACKER_TICK_MS)).toEqual([1]);
    expect(pass(1_000 - 2 * TRACKER_TICK_MS)).toEqual([]);
    expect(pass(2 * TRACKER_TICK_MS)).toEqual([2]);
  });

  it('gives a full timeout from each touch, wherever in a tick it falls', () => {
    for (let offsetMs = 0; offsetMs < TRACKER_TICK_MS; offsetMs += 1) {
      const tracker = new SessionTracker();
      tracker.advance(0);
      tracker.add(id(1), 500);
      tracker.advance(TRACKER_TICK_MS);
      const touchedMs = TRACKER_TICK_MS + offsetMs;
      expect(tracker.touch({ session: id(1), attachment: 0 }, 1, nobody)).toBe('alive');
      let expiredMs: number | undefined;
      for (let nowMs = 2 * TRACKER_TICK_MS; expiredMs === undefined; nowMs += TRACKER_TICK_MS) {
        if (tracker.advance(nowMs).length > 0) expiredMs = nowMs;
      }
      expect(expiredMs - touchedMs).toBeGreaterThanOrEqual(500);
      expect(expiredMs - touchedMs).toBeLessThanOrEqual(500 + 2 * TRACKER_TICK_MS);
    }
  });

  it('never expires a session that is touched in time', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 500);
    for (let round = 0; round < 200; round += 1) {
      expect(pass(499)).toEqual([]);
      expect(tracker.touch({ session: id(1), attachment: 1 }, 1, nobody)).toBe('alive');
    }
    expect(pass(600)).toEqual([1]);
  });

  it('does not call a session alive that is in the course of being expired', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 500);
    expect(pass(600)).toEqual([1]);
    expect(tracker.touch({ session: id(1), attachment: 1 }, 1, nobody)).toBe('expiring');
    tracker.remove(id(1));
    expect(tracker.touch({ session: id(1), attachment: 1 }, 1, nobody)).toBe('unknown');
    expect(pass(5_000)).toEqual([]);
    expect(tracker.size).toBe(0);
  });

  it('holds a pause of its own process against nobody', () => {
    const tracker = new SessionTracker();
    tracker.advance(0);
    tracker.add(id(1), 500);
    expect(tracker.advance(60_000)).toEqual([]);
    expect(tracker.advance(60_001)).toEqual([]);
    expect(tracker.touch({ session: id(1), attachment: 0 }, 1, nobody)).toBe('alive');
    let nowMs = 60_001;
    while (nowMs < 60_500) expect(tracker.advance((nowMs += 10))).toEqual([]);
  });

  it('expires a session in bounded time on a server that rarely runs', () => {
    const tracker = new SessionTracker();
    tracker.advance(0);
    tracker.add(id(1), 2_000);
    tracker.add(id(2), 2_000);
    let nowMs = 0;
    let expired: readonly unknown[] = [];
    while (expired.length === 0) {
      tracker.touch({ session: id(2), attachment: 0 }, 1, nobody);
      expired = tracker.advance((nowMs += 400));
    }
    expect(expired).toEqual([id(1)]);
    expect(nowMs).toBeGreaterThanOrEqual(400 + 2_000);
    expect(nowMs).toBeLessThanOrEqual(2_000 + 6 * 400);
  });

  it('does not count the part of a pause before a heartbeat', () => {
    const tracker = new SessionTracker();
    tracker.advance(0);
    tracker.add(id(1), 2_000);
    // The heartbeat is read at the end of the pause, before the timer runs.
    tracker.touch({ session: id(1), attachment: 0 }, 1, nobody);
    for (let nowMs = 60_000; nowMs < 62_000; nowMs += 100) expect(tracker.advance(nowMs)).toEqual([]);
  });

  it('serves the highest attachment, and tells whose place it takes', () => {
    const { tracker } = running();
    tracker.add(id(1), 500);
    const superseded: unknown[] = [];
    const note = (server: number, attachment: number): void => void superseded.push([server, attachment]);
    expect(tracker.touch({ session: id(1), attachment: 1 }, 1, note)).toBe('alive');
    expect(tracker.touch({ session: id(1), attachment: 3 }, 2, note)).toBe('alive');
    expect(tracker.touch({ session: id(1), attachment: 1 }, 1, note)).toBe('moved');
    // A call that is no stream speaks for whoever is attached.
    expect(tracker.touch({ session: id(1), attachment: 0 }, 3, note)).toBe('alive');
    expect(tracker.touch({ session: id(1), attachment: 4 }, 1, note)).toBe('alive');
    expect(superseded).toEqual([
      [1, 1],
      [2, 3],
    ]);
  });

  it('a refused touch gives nobody more time', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 500);
    tracker.touch({ session: id(1), attachment: 2 }, 1, nobody);
    expect(pass(400)).toEqual([]);
    expect(tracker.touch({ session: id(1), attachment: 1 }, 2, nobody)).toBe('moved');
    expect(pass(200)).toEqual([1]);
  });

  it('forgets all when the role ends, and begins anew with full timeouts', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 500);
    pass(400);
    tracker.clear();
    expect(pass(1_000)).toEqual([]);
    tracker.add(id(1), 500);
    expect(pass(500)).toEqual([]);
    expect(pass(50)).toEqual([1]);
  });

  it('leaves no earlier deadline behind when a session is added twice', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 500);
    tracker.add(id(1), 500);
    pass(400);
    tracker.touch({ session: id(1), attachment: 1 }, 1, nobody);
    expect(pass(400)).toEqual([]);
  });

  it('ignores the checkpoint of a session that has sent a heartbeat, is new, or is ending', () => {
    const { tracker, pass } = running();
    for (const counter of [1, 2, 3, 4]) tracker.add(id(counter), 1_000, counter === 2);
    tracker.touch({ session: id(1), attachment: 1 }, 1, nobody);
    tracker.expire(id(3));
    for (const counter of [1, 2, 3, 4]) tracker.inherit(id(counter), 600);
    expect(pass(400)).toEqual([]);
    expect(pass(100)).toEqual([4]);
  });

  it('counts as idle neither the time before a heartbeat nor a pause of its own process', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 100_000);
    pass(1_000);
    tracker.touch({ session: id(1), attachment: 1 }, 1, nobody);
    pass(4 * TRACKER_TICK_MS);
    // The heartbeat may have arrived at the end of the first tick.
    expect(tracker.idleOf(id(1))?.ticks).toBe(3);
    tracker.advance(60_000);
    expect(tracker.idleOf(id(1))?.ticks).toBe(4 + 2);
  });

  it('does not let running time get ahead of real time', () => {
    const { tracker, pass } = running();
    for (let step = 0; step < 100; step++) pass(10);
    expect(tracker.runningTick).toBe(1_000 / TRACKER_TICK_MS);
  });

  it('takes only a stream of a live session for the newest, whatever unary heartbeats arrive', () => {
    const { tracker } = running();
    const unary = { session: id(1), attachment: 0 };
    const stream = { session: id(1), attachment: 1 };
    tracker.add(id(1), 500, true);
    expect(tracker.isNewest(unary)).toBe(false);
    for (const touch of [stream, stream, unary]) tracker.touch(touch, 1, () => expect.unreachable());
    expect(tracker.isNewest(stream)).toBe(true);
    tracker.expire(id(1));
    expect(tracker.isNewest(stream)).toBe(false);
  });

  it('waits for unread heartbeats after a pause, and gives each a full timeout', () => {
    const tracker = new SessionTracker();
    tracker.add(id(1), 1_000);
    tracker.add(id(2), 1_000);
    tracker.advance(0);
    const expired = [];
    for (let nowMs = 60_000; nowMs <= 61_200; nowMs += TRACKER_TICK_MS) {
      expired.push(...tracker.advance(nowMs));
      if (nowMs === 60_200) expect(tracker.touch({ session: id(1), attachment: 1 }, 1, nobody)).toBe('alive');
    }
    expect(expired).toEqual([id(2)]);
  });

  it('gives a full timeout from a heartbeat that follows a checkpoint', () => {
    const { tracker, pass } = running();
    tracker.add(id(1), 1_000);
    tracker.inherit(id(1), 600);
    pass(300);
    tracker.touch({ session: id(1), attachment: 1 }, 1, nobody);
    expect(pass(1_000)).toEqual([]);
  });

  it('keeps ten thousand sessions for the price of their touches', { tags: 'slow' }, () => {
    const { tracker, pass } = running();
    for (let counter = 1; counter <= 10_000; counter += 1) tracker.add(id(counter), 10_000);
    for (let round = 0; round < 30; round += 1) {
      expect(pass(3_000)).toEqual([]);
      for (let counter = 1; counter <= 10_000; counter += 1) {
        tracker.touch({ session: id(counter), attachment: 1 }, 1, nobody);
      }
    }
    expect(pass(10_100)).toHaveLength(10_000);
  });
});
