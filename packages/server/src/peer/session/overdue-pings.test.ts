import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { OverduePings } from './overdue-pings.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** Pings every 10 ms for a second. Returns the numbers of the pings that need a copy. */
function copied(roundTripMs: number): number[] {
  const pings = new OverduePings();
  const copies: number[] = [];
  for (let barrier = 1; barrier <= 100; barrier++) {
    if (pings.onPing(barrier)) copies.push(barrier);
    setTimeout(() => pings.onPong(barrier), roundTripMs);
    vi.advanceTimersByTime(10);
  }
  return copies;
}

it('asks for no copy on a fast link, even if several pings are always unanswered', () => {
  expect(copied(35)).toEqual([]);
});

it('keeps asking for copies while pongs arrive steadily, but late', () => {
  expect(copied(75).slice(0, 6)).toEqual([6, 7, 8, 14, 15, 16]);
});

it('asks for a copy of every ping while no pong arrives', () => {
  expect(copied(2_000)).toHaveLength(95);
});

it('ignores the pong for a ping that it has not timed', () => {
  const pings = new OverduePings();
  pings.onPong(1);
  expect(pings.onPing(2)).toBe(false);
});
