import { expect, it } from 'vitest';
import { LinkWindow } from './link-window.ts';
import { DEFAULT_TICKS } from './tick-timeouts.ts';

const BLOCK_BYTES = 10_000;
const SECOND = 40;

/** Saturates a link whose learner answers pings but acknowledges nothing, as with a slow disk. */
function saturate(bytesPerTick: number, roundTripTicks: number): { usedShare: number; queueTicksMax: number } {
  const clock = { now: 0, ticks: DEFAULT_TICKS };
  const window = new LinkWindow(clock);
  const pongs: { number: number; at: number }[] = [];
  let [counter, freeAt, queueTicksMax] = [0, 0, 0];
  while (++clock.now < 60 * SECOND) {
    while (pongs.length > 0 && pongs[0]!.at <= clock.now) window.onPong(pongs.shift()!.number);
    freeAt = Math.max(freeAt, clock.now);
    while (window.freeBytes > 0) {
      window.onSent({ epoch: 1, counter: ++counter }, BLOCK_BYTES);
      freeAt += BLOCK_BYTES / bytesPerTick;
    }
    queueTicksMax = Math.max(queueTicksMax, freeAt - clock.now);
    if (clock.now % DEFAULT_TICKS.heartbeat > 0) continue;
    window.onPing(clock.now);
    pongs.push({ number: clock.now, at: freeAt + roundTripTicks });
  }
  return { usedShare: (counter * BLOCK_BYTES) / (clock.now * bytesPerTick), queueTicksMax };
}

it.each([
  [1, 50],
  [5, 150],
  [100, 0],
  [100, 300],
])('uses a link of %i Mbit/s and %i ms, with a queue of about a second', (mbit, roundTripMs) => {
  const { usedShare, queueTicksMax } = saturate((mbit * 125_000) / SECOND, roundTripMs / 25);
  // Without acks, one receipt covers a whole window, and the link idles for a round trip.
  expect(usedShare).toBeGreaterThan(0.85 - roundTripMs / 1_000);
  expect(queueTicksMax).toBeLessThan(1.2 * SECOND);
});

it('grows on a fast link although heartbeats are rare', () => {
  const clock = { now: 0, ticks: { ...DEFAULT_TICKS, heartbeat: 20, election: 40 } };
  const window = new LinkWindow(clock);
  const bytes = window.freeBytes;
  window.onSent({ epoch: 1, counter: 1 }, bytes);
  for (const number of [1, 2]) {
    clock.now += clock.ticks.heartbeat;
    window.onPing(number);
    window.onPong(number);
  }
  expect(window.freeBytes).toBeGreaterThan(1.5 * bytes);
});
