import { expect, it } from 'vitest';
import { DEFAULT_TIMING } from './options.ts';
import { LongWritePause } from './long-write-pause.ts';

function excusedMs(pause: LongWritePause): number {
  let ms = 0;
  while (pause.onTick()) ms += DEFAULT_TIMING.tickMs;
  return ms;
}

it.each([
  [[], 0],
  [[10], 0],
  [[300], 300],
  [[300, 100, 300], 300],
  [[60_000], 2_000],
])('after long writes of %j ms, the peers get %i ms', (durationsMs, expectedMs) => {
  const pause = new LongWritePause(DEFAULT_TIMING);
  for (const durationMs of durationsMs) pause.onLongWrite(durationMs);
  expect(excusedMs(pause)).toBe(expectedMs);
});

it('the time does not carry over to the next leader', () => {
  const pause = new LongWritePause(DEFAULT_TIMING);
  pause.onLongWrite(1_000);
  pause.end();
  expect(excusedMs(pause)).toBe(0);
});
