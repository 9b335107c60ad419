import { expect, it, onTestFinished, vi } from 'vitest';
import { RefusedCredentials } from './refused-credentials.ts';

it('counts the refusals of the last 10 minutes, and names the last one', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const refused = new RefusedCredentials();
  expect(refused.recent).toBeUndefined();
  for (let count = 0; count < 60; count++) {
    refused.add(`10.0.0.${count}`);
    vi.advanceTimersByTime(30_000);
  }
  expect(refused.recent).toEqual({ count: 18, lastAddress: '10.0.0.59', lastAgoMs: 30_000 });
  vi.advanceTimersByTime(600_000);
  expect(refused.recent).toBeUndefined();
});
