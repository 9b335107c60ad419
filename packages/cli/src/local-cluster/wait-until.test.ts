import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { isUnmetInTime, waitUntil } from './wait-until.ts';

beforeEach(() => vi.useFakeTimers());
afterEach(() => vi.useRealTimers());

const hang = (): Promise<never> => new Promise(() => undefined);
const after = (ms: number) => (): Promise<string> => new Promise((resolve) => setTimeout(resolve, ms, 'found'));

it('a poll that hangs is abandoned after the deadline, and the error says so', async () => {
  const failure = waitUntil(hang, { what: 'a leader', timeoutMs: 10_000 }).catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(15_000);
  expect(await failure).toHaveProperty('code', 'DEADLINE_EXCEEDED');
  expect(String(await failure)).toContain('file call');
  expect(isUnmetInTime(await failure)).toBe(false);
});

it('a poll that hangs is abandoned after an abort', async () => {
  const stop = new AbortController();
  const waiting = waitUntil(hang, { what: 'a leader', timeoutMs: Number.POSITIVE_INFINITY, signal: stop.signal });
  const failure = waiting.catch((error: unknown) => error);
  await vi.advanceTimersByTimeAsync(60_000);
  stop.abort();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(await failure).toBe(stop.signal.reason);
  expect(vi.getTimerCount()).toBe(0);
});

it('a poll that ends soon after the deadline counts, and leaves no timer', async () => {
  const waiting = waitUntil(after(2_000), { what: 'a leader', timeoutMs: 0 });
  await vi.advanceTimersByTimeAsync(2_000);
  expect(await waiting).toBe('found');
  expect(vi.getTimerCount()).toBe(0);
});

it('polls that find nothing are not taken for one that hangs', async () => {
  expect(await waitUntil(() => undefined, { what: 'a leader', timeoutMs: 0 }).catch(isUnmetInTime)).toBe(true);
});
