import { expect, it } from 'vitest';
import { pingDelayMs } from './ping-delay.ts';

it.each([400, 1_000, 10_000, 10_001])('pings four times in a timeout of %i ms, or a little sooner', (timeoutMs) => {
  for (let wallMs = 1_800_000_000_000; wallMs < 1_800_000_000_050; wallMs += 1) {
    const delayMs = pingDelayMs(timeoutMs, wallMs);
    expect(delayMs).toBeLessThanOrEqual(timeoutMs / 4);
    expect(delayMs).toBeGreaterThan(timeoutMs / 4 - 25);
    expect((wallMs + delayMs) % 25).toBeCloseTo(0, 6);
  }
});

it('leaves short timeouts as they are', () => {
  expect(pingDelayMs(200, 1_800_000_000_013)).toBe(50);
});
