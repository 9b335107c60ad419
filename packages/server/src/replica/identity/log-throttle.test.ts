import { expect, it } from 'vitest';
import { LogThrottle } from './log-throttle.ts';

it('tells what is found each second once for each change, and then each minute', () => {
  let nowMs = 0;
  const pace = new LogThrottle(60_000, () => nowMs);
  const told: string[] = [];
  for (; nowMs < 130_000; nowMs += 1_000) {
    const words = nowMs < 5_000 ? 'a' : 'b';
    if (pace.isDue(words)) told.push(`${words} ${nowMs / 1_000}`);
  }
  expect(told).toEqual(['a 0', 'b 5', 'b 65', 'b 125']);
});
