import { expect, it } from 'vitest';
import { BatchingDelay } from './batching-delay.js';

it('holds a frame for twice the gap between frequent writes, and otherwise for 1 ms', () => {
  const delay = new BatchingDelay();
  expect(delay.waitMs).toBe(1);
  delay.onUrgentWrite(1_000);
  expect(delay.waitMs).toBe(1);
  delay.onUrgentWrite(1_003);
  expect(delay.waitMs).toBe(6);
  delay.onUrgentWrite(1_008);
  expect(delay.waitMs).toBe(10);
  delay.onUrgentWrite(1_014);
  expect(delay.waitMs).toBe(1);
});
