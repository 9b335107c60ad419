import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import type { Session } from '../../../client/api/session.ts';
import { INTERNALS } from '../../../client/internals.ts';
import { fakeInternals } from '../../../testing/fake-internals.ts';
import { releaseZnode } from '../ownership/own-znode.ts';
import { SessionUse } from './shared-session.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp() {
  const { signal } = new AbortController();
  const close = vi.fn<Session['close']>().mockResolvedValue();
  const setIdle = vi.fn<(isIdle: boolean) => void>();
  const session = {
    signal,
    close,
    remainingMs: 10_000,
    timeoutMs: 10_000,
    setIdle,
    [INTERNALS]: fakeInternals({ session: { setIdle, refresh: () => undefined, awaitTurn: () => undefined } }),
  };
  const client = { session: () => Promise.resolve(session as unknown as Session) };
  const useOnce = async (): Promise<void> => {
    const use = new SessionUse(client);
    await use.retry(signal, () => Promise.resolve());
    use.leave();
  };
  return { client, session, close, useOnce };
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

it('forgets a call that gives up while the session opens, and serves the others in order', async () => {
  setFlagsFromString('--expose-gc');
  const { session } = setUp();
  const opening = Promise.withResolvers<Session>();
  const client = { session: () => opening.promise };
  const served: string[] = [];
  const call = async (name: string, signal = session.signal): Promise<void> => {
    const use = new SessionUse(client);
    await use.retry(signal, () => Promise.resolve(served.push(name))).finally(use.leave);
  };
  const giveUp = async (): Promise<WeakRef<AbortSignal>> => {
    const controller = new AbortController();
    const calling = call('aborted', controller.signal);
    controller.abort();
    await calling.catch(() => undefined);
    return new WeakRef(controller.signal);
  };
  const calls = [call('first'), call('second')];
  await vi.advanceTimersByTimeAsync(0);
  const signal = await giveUp();
  calls.push(call('third'));
  await vi.advanceTimersByTimeAsync(0);
  runInNewContext('gc()');
  expect(signal.deref()).toBeUndefined();
  opening.resolve(session as unknown as Session);
  await Promise.all(calls);
  expect(served).toEqual(['first', 'second', 'third']);
});

it('closes an idle session when the process is about to exit', async () => {
  const { close, useOnce } = setUp();
  await useOnce();
  process.emit('beforeExit', 0);
  await vi.advanceTimersByTimeAsync(0);
  expect(close).toHaveBeenCalledOnce();
  expect(vi.getTimerCount()).toBe(0);
});

it('lets the process exit if another call comes while a function is overdue', async () => {
  const { client, session } = setUp();
  await new SessionUse(client).retry(session.signal, () => Promise.resolve());
  // A closing client does this when it stops waiting for the function.
  session.setIdle(true);
  new SessionUse(client).leave();
  expect(session.setIdle).toHaveBeenLastCalledWith(true);
});

it('closes the session soon after a refused release, which frees the lock', async () => {
  const { client, session, close } = setUp();
  const transaction = (): never => {
    throw new Error('refused');
  };
  Object.assign(session, { transaction });
  const use = new SessionUse(client);
  const releasing = use.retry(session.signal, (open) => releaseZnode(open, { path: '/lock/lock-1', czxid: 1n }));
  await expect(releasing).rejects.toThrow('refused');
  use.leave();
  await vi.advanceTimersByTimeAsync(1_000);
  expect(close).toHaveBeenCalledOnce();
});

it('keeps one listener of the process for as long as any session is idle', async () => {
  process.emit('beforeExit', 0);
  const before = process.listenerCount('beforeExit');
  const [first, second] = [setUp(), setUp()];
  for (const { useOnce } of [first, first, second, second]) await useOnce();
  expect(process.listenerCount('beforeExit')).toBe(before + 1);
  await vi.advanceTimersByTimeAsync(60_000);
  expect(process.listenerCount('beforeExit')).toBe(before);
});

it('opens no session for a call that was already aborted', async () => {
  const client = { session: vi.fn() };
  await expect(new SessionUse(client).retry(AbortSignal.abort('enough'), vi.fn())).rejects.toBe('enough');
  await vi.advanceTimersByTimeAsync(0);
  expect(client.session).not.toHaveBeenCalled();
});
