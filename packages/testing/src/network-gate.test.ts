import { expect, it } from 'vitest';
import { NetworkGate } from './network-gate.ts';

it.each([Number.POSITIVE_INFINITY, 2 ** 31])('lets nothing pass that is delayed by %s ms', async (delayMs) => {
  const slow = new NetworkGate();
  const quick = new NetworkGate();
  const passed: string[] = [];
  slow.delay(delayMs);
  slow.pass(() => passed.push('slow'));
  // A timer that overflows would have ended long before this one.
  quick.delay(20);
  await new Promise<void>((resolve) => quick.pass(resolve));
  expect(passed).toEqual([]);
  slow.clear();
  slow.delay(0);
  await new Promise<void>((resolve) => slow.pass(resolve));
});
