import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Session } from '../../client/api/session.js';
import { closedError } from '../../engine/work/drain.js';
import { beginTask, inTask } from '../../engine/work/tasks.js';
import { RELEASED, SessionHolding } from './holding.js';
import { drainOf } from './lasting.js';
import type { OnLoss } from './removal.js';

it('what goes with its session was not taken away by somebody, whichever is heard of first', async () => {
  const session = new AbortController();
  const told: (() => void)[] = [];
  const holding = new SessionHolding(
    { signal: session.signal } as Session,
    1n,
    () => Promise.resolve(),
    (callback) => {
      told.push(callback);
      return () => undefined;
    },
  );
  await expect.poll(() => told.length).toBe(1);
  const reason = new Error('the session was closed');
  session.abort(reason);
  told[0]!();
  expect(holding.signal.reason).toBe(reason);
});

/** A holding whose session, like a real one, notices its expiry when its signal is read. */
function hold() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const [expiry, stop] = [new AbortController(), new AbortController()];
  const session = {
    drain: drainOf({}),
    isOverdue: false,
    get signal(): AbortSignal {
      if (this.isOverdue) expiry.abort();
      return expiry.signal;
    },
  };
  const giveBack = vi.fn(() => Promise.resolve());
  let follower: OnLoss | undefined;
  const follow = (callback: OnLoss) => {
    follower = callback;
    return () => (follower = undefined);
  };
  const holding = new SessionHolding(session as unknown as Session, 1n, giveBack, follow, stop.signal);
  vi.runOnlyPendingTimers();
  return { holding, session, expiry, stop, giveBack, onLoss: () => follower?.() };
}

describe.each<[string, (held: ReturnType<typeof hold>) => unknown]>([
  ['an expiry', ({ expiry }) => expiry.abort()],
  ['an expiry whose timer is late', ({ session }) => (session.isOverdue = true)],
  ['the deletion of the znode', ({ onLoss }) => onLoss()],
])('%s', (_, lose) => {
  it('aborts the signal, whether it is taken before or after', () => {
    const [before, after] = [hold(), hold()];
    const { signal } = before.holding;
    expect(signal.aborted).toBe(false);
    lose(before);
    lose(after);
    expect([signal.aborted, after.holding.signal.aborted]).toEqual([true, true]);
  });

  it('fails even a function that never took the signal', () => {
    const held = hold();
    held.holding.createTask({ name: 'A task' });
    lose(held);
    expect(held.holding.finishTask()?.reason).toBeDefined();
  });
});

it('an expiry reaches the listeners of the signal', () => {
  const { holding, expiry } = hold();
  const listener = vi.fn();
  holding.signal.addEventListener('abort', listener);
  expiry.abort();
  expect(listener).toHaveBeenCalled();
});

it('an earlier listener of the session already finds the signal aborted', () => {
  const { holding, expiry } = hold();
  const listener = vi.fn(() => holding.signal.aborted);
  expiry.signal.addEventListener('abort', listener);
  void holding.signal;
  expiry.abort();
  expect(listener).toHaveReturnedWith(true);
});

it('a release aborts the signal before it deletes the znode', async () => {
  const { holding, giveBack } = hold();
  giveBack.mockImplementation(() => Promise.resolve(expect(holding.signal.reason).toBe(RELEASED)));
  await holding[Symbol.asyncDispose]();
  expect(giveBack).toHaveBeenCalledOnce();
});

it.each([true, false])('a shutdown fails a function only if it took the signal: %s', (hasTaken) => {
  const { holding, stop } = hold();
  onTestFinished(beginTask(holding.createTask({ name: 'A task' })));
  if (hasTaken) void holding.signal;
  stop.abort(closedError());
  expect(holding.finishTask() !== undefined).toBe(hasTaken);
});

it.each([true, false])('a function inside an interrupted one fails only if it is a job: %s', async (isJob) => {
  const { holding, session } = hold();
  const outer = { name: 'The outer task', interruption: { reason: closedError() } };
  onTestFinished(beginTask(outer));
  holding.createTask({ name: 'A task', isJob });
  await session.drain.close();
  expect(inTask(outer, () => holding.finishTask()) !== undefined).toBe(isJob);
});

it('a task cannot be created after the signal was taken, because it could miss the abort', () => {
  const { holding } = hold();
  void holding.signal;
  expect(() => holding.createTask({ name: 'A task' })).toThrow('before its task');
});
