import type { SessionCheckpoint } from '@zkl/wire';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { SessionExpirer } from './session-expirer.ts';
import { createAssert } from '../../base/assert.ts';

const TIMEOUT_MS = 10_000;
const session = { epoch: 1, counter: 1 };
const entry = { id: session, timeoutMs: TIMEOUT_MS, ephemerals: 0, attachment: 0, secretHash: new Uint8Array(32) };

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** One session, and a server that wins every election. */
function setUp(isEnabled = true) {
  const log = { idleMs: 0, isOpen: true, isStalled: false, writes: [] as (readonly SessionCheckpoint[])[] };
  const leader = new SessionExpirer({
    assert: createAssert(() => undefined),
    table: { session: () => (log.isOpen ? entry : undefined), sessions: () => (log.isOpen ? [entry] : []).values() },
    checkpoints: {
      isEnabled: () => isEnabled,
      idleMs: () => (log.isOpen ? log.idleMs : undefined),
      propose: (checkpoints, done) => {
        log.writes.push(checkpoints);
        if (log.isStalled) return;
        log.idleMs = checkpoints[0]?.idleMs ?? log.idleMs;
        done(true);
      },
    },
    expire: () => void (log.isOpen = false),
    endsInSteps: () => false,
    readBarrier: (done) => done(undefined),
    notifyMoved: () => undefined,
  });
  let epoch = 0;
  const elect = (outageMs = 0, beforeResume?: () => void): void => {
    leader.onStatus({ serving: false, epoch });
    leader.end();
    vi.advanceTimersByTime(outageMs);
    leader.onStatus({ serving: true, epoch: ++epoch });
    leader.begin();
    beforeResume?.();
    leader.resume();
  };
  const touch = (): string => {
    let outcome = '';
    leader.onTouch(2, [{ session, attachment: 1 }], (answer) => {
      outcome = answer.kind === 'noted' ? (answer.refused[0]?.why ?? 'alive') : answer.kind;
    });
    return outcome;
  };
  /** The time with a leader until the session expires, up to ten timeouts. */
  const servedMs = (termMs: number, outageMs = 0): number => {
    let ms = 0;
    for (; log.isOpen && ms < 10 * TIMEOUT_MS; ms += 50) {
      if (ms % termMs === 0) elect(outageMs);
      vi.advanceTimersByTime(50);
    }
    return ms;
  };
  return { log, elect, touch, servedMs };
}

it.each([200, 750, 3_000, 7_000])('expires a dead session although each leader serves for %i ms', (termMs) => {
  const ms = setUp().servedMs(termMs, 500);
  expect(ms).toBeGreaterThanOrEqual(TIMEOUT_MS);
  expect(ms).toBeLessThanOrEqual(2.5 * TIMEOUT_MS);
});

it('restarts the timeout at each election below feature level 5', () => {
  const { log, servedMs } = setUp(false);
  servedMs(7_000);
  expect(log).toMatchObject({ isOpen: true, writes: [] });
});

it('writes nothing for a live session under a stable leader, or after a single election', () => {
  const { log, elect, touch } = setUp();
  for (let term = 0; term < 2; term++) {
    elect();
    if (term === 0) touch();
    for (let beat = 0; beat < 8; beat++) {
      vi.advanceTimersByTime(TIMEOUT_MS / 3);
      expect(touch()).toBe('alive');
    }
  }
  expect(log.writes).toEqual([]);
});

it('confirms a heartbeat only after the checkpoint is cleared, and then grants a full timeout', () => {
  const { log, elect, touch, servedMs } = setUp();
  elect();
  vi.advanceTimersByTime(9_000);
  elect();
  expect([log.idleMs > 6_000, touch()]).toEqual([true, 'retry']);
  vi.advanceTimersByTime(50);
  expect([log.idleMs, touch()]).toEqual([0, 'alive']);
  expect(servedMs(1_000)).toBeGreaterThanOrEqual(TIMEOUT_MS);
});

it('confirms no heartbeat while a checkpoint may still be committed', () => {
  const { log, elect, touch } = setUp();
  elect();
  vi.advanceTimersByTime(1_000);
  touch();
  vi.advanceTimersByTime(1_000);
  log.isStalled = true;
  vi.advanceTimersByTime(TIMEOUT_MS / 2);
  expect([log.idleMs, touch()]).toEqual([0, 'retry']);
});

it.each([125, 300, 1_000])('confirms punctual heartbeats while the log stalls after terms of %i ms', (termMs) => {
  const { log, elect, touch } = setUp();
  for (let term = 0; term < 3; term++) {
    elect();
    vi.advanceTimersByTime(termMs);
  }
  log.isStalled = true;
  vi.advanceTimersByTime(TIMEOUT_MS / 3 - 3 * termMs);
  for (let beat = 0; beat < 6; beat++) {
    expect(touch()).toBe('alive');
    vi.advanceTimersByTime(TIMEOUT_MS / 3);
  }
  expect(log.isOpen).toBe(true);
});

it.each([200, 3_000, 20_000])('grants a full timeout in terms of %i ms if a silence count was not reset', (termMs) => {
  const { log, elect, touch, servedMs } = setUp();
  elect();
  vi.advanceTimersByTime(4_900);
  log.isStalled = true;
  expect([log.idleMs > 0, touch()]).toEqual([true, 'alive']);
  log.isStalled = false;
  expect(servedMs(termMs)).toBeGreaterThanOrEqual(TIMEOUT_MS);
});

it('resets a silence count for a heartbeat that arrives before the leader has read it', () => {
  const { log, elect, touch } = setUp();
  elect();
  vi.advanceTimersByTime(3_000);
  elect(0, () => expect([log.idleMs > 0, touch()]).toEqual([true, 'alive']));
  vi.advanceTimersByTime(50);
  expect(log.idleMs).toBe(0);
});

it('confirms heartbeats under a leader that can commit nothing', () => {
  const { log, elect, touch } = setUp();
  log.isStalled = true;
  elect();
  vi.advanceTimersByTime(2_000);
  expect([log.writes, touch()]).toEqual([[[]], 'alive']);
});

it('grants a full timeout after an outage of that length', () => {
  const { log, elect } = setUp();
  elect();
  vi.advanceTimersByTime(9_000);
  elect(TIMEOUT_MS);
  vi.advanceTimersByTime(TIMEOUT_MS);
  expect(log.isOpen).toBe(true);
});

it('confirms no heartbeat of a session that was applied after the election with a checkpoint', () => {
  const { log, elect, touch } = setUp();
  log.isOpen = false;
  elect();
  log.isOpen = true;
  log.idleMs = 6_000;
  expect(touch()).toBe('retry');
});

it('writes nothing for a session that has been closed', () => {
  const { log, elect } = setUp();
  elect();
  log.isOpen = false;
  vi.advanceTimersByTime(2 * TIMEOUT_MS);
  expect(log.writes).toEqual([]);
});

it('continues an inherited silence count at once, also after a long term', () => {
  const { log, elect, touch } = setUp();
  elect();
  for (let beat = 0; beat < 4; beat++) {
    touch();
    vi.advanceTimersByTime(TIMEOUT_MS / 3);
  }
  log.idleMs = 5;
  elect();
  vi.advanceTimersByTime(1_000);
  const counts = log.writes.flat().map(({ idleMs }) => idleMs);
  expect([counts[0], counts]).toEqual([6, [...new Set(counts)]]);
});
