import { expect, it, vi } from 'vitest';
import { SnapshotBacklog } from './snapshot-backlog.ts';

const MIB = 1 << 20;
const at = (counter: number) => ({ epoch: 1, counter });

/** A snapshot of 20 numbered chunks of 1 MiB in one reused buffer, which are all backlog. */
function overwritten() {
  const time = { nowMs: 0 };
  const onDrained = vi.fn();
  const clock = { monotonicMs: () => time.nowMs };
  const backlog = new SnapshotBacklog({ clock, bytesMax: 12 * MIB, delayMs: 100, onFull: vi.fn(), onDrained });
  let taken = 0;
  function* chunks() {
    for (const chunk = new Uint8Array(MIB); taken < 20;) yield chunk.fill(taken++);
  }
  backlog.begin(Object.defineProperty(chunks(), 'extraBytes', { get: () => (20 - taken) * MIB }));
  return { backlog, time, onDrained };
}

it('blocks wait until enough of the backlog is written, in batches', () => {
  const { backlog, onDrained } = overwritten();
  const numbers = () => [...(backlog.next().value as Uint8Array).filter((_, index) => index % MIB === 0)];
  expect(numbers()).toEqual([0, 1, 2, 3]);
  expect(backlog.mayApply(at(1), at(2))).toBe(false);
  expect(numbers()).toEqual([4, 5, 6, 7]);
  expect(onDrained).toHaveBeenCalledOnce();
  expect(backlog.mayApply(at(1), at(2))).toBe(true);
});

it('blocks stop waiting when the snapshot is abandoned', () => {
  const { backlog, onDrained } = overwritten();
  expect(backlog.mayApply(at(1), at(2))).toBe(false);
  backlog.end();
  expect(onDrained).toHaveBeenCalledOnce();
  expect(backlog.mayApply(at(1), at(2))).toBe(true);
});

it('blocks that were committed together share one delay, so a stalled snapshot ends no session', () => {
  const { backlog, time } = overwritten();
  expect(backlog.mayApply(at(1), at(50))).toBe(false);
  time.nowMs = 100;
  expect(backlog.mayApply(at(1), at(90))).toBe(true);
  expect(backlog.mayApply(at(49), at(90))).toBe(true);
  expect(backlog.mayApply(at(50), at(90))).toBe(false);
  time.nowMs = 200;
  expect(backlog.mayApply(at(89), at(99))).toBe(true);
});

it('each time that blocks wait is reported once, and the last batch is complete', () => {
  const events: string[] = [];
  const backlog = new SnapshotBacklog({
    clock: { monotonicMs: () => 0 },
    bytesMax: 8,
    delayMs: 100,
    onFull: () => events.push('full'),
    onDrained: () => events.push('drained'),
  });
  const chunks = Object.assign([Uint8Array.of(1), Uint8Array.of(2)].values(), { extraBytes: 9, return: vi.fn() });
  backlog.begin(chunks);
  for (const counter of [2, 3]) backlog.mayApply(at(1), at(counter));
  expect([backlog.next().value, events]).toEqual([Uint8Array.of(1, 2), ['full']]);
  chunks.extraBytes = 8;
  expect([backlog.next().done, events]).toEqual([true, ['full', 'drained']]);
  backlog.end();
  expect([chunks.return.mock.calls.length, events.length]).toEqual([1, 2]);
});
