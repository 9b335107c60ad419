import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Session } from '../../client/api/session.js';
import { SessionUse } from './shared-session.js';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp() {
  const { signal } = new AbortController();
  const close = vi.fn<Session['close']>().mockResolvedValue();
  const session = { signal, close, remainingMs: 10_000, timeoutMs: 10_000, setIdle: () => undefined };
  const client = { session: () => Promise.resolve(session as unknown as Session) };
  const useOnce = async (): Promise<void> => {
    const use = new SessionUse(client, '/lock', false);
    await use.retry(signal, () => Promise.resolve());
    use.leave();
  };
  return { close, useOnce };
}

it('closes the session a minute after its last use', async () => {
  const { close, useOnce } = setUp();
  for (let call = 0; call < 2; call += 1) {
    await useOnce();
    await vi.advanceTimersByTimeAsync(59_999);
  }
  expect(close).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(close).toHaveBeenCalledOnce();
});

it('closes an idle session when the process is about to exit', async () => {
  const { close, useOnce } = setUp();
  await useOnce();
  process.emit('beforeExit', 0);
  await vi.advanceTimersByTimeAsync(0);
  expect(close).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});
