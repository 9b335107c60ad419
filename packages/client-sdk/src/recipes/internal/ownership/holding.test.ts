import { getEventListeners } from 'node:events';
import { inspect } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Session } from '../../../client/api/session.ts';
import { INTERNALS } from '../../../client/internals.ts';
import { Work } from '../../../engine/work/run-user-function.ts';
import { fakeInternals } from '../../../testing/fake-internals.ts';
import { RELEASED_REASON, SessionHolding } from './holding.ts';
import { drainOf } from '../internals-of.ts';
import type { OnLoss } from './deletion-watch.ts';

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
    isOverdue: false,
    get signal(): AbortSignal {
      if (this.isOverdue) expiry.abort();
      return expiry.signal;
    },
  };
  const deleteZnode = vi.fn(() => Promise.resolve());
  let follower: OnLoss | undefined;
  const follow = (callback: OnLoss) => {
    follower = callback;
    return () => (follower = undefined);
  };
  const holding = new SessionHolding(session as unknown as Session, 1n, deleteZnode, follow, stop.signal);
  vi.runOnlyPendingTimers();
  return { holding, session, expiry, stop, deleteZnode, onLoss: () => follower?.() };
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

  it('fails even a function that never took the signal', async () => {
    const held = hold();
    const work = new Work(drainOf(held.session), { name: 'A task' }, held.holding);
    expect(await work.call(() => lose(held))).toMatchObject({ kind: 'interrupted' });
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
  const { holding, deleteZnode } = hold();
  deleteZnode.mockImplementation(() => Promise.resolve(expect(holding.signal.reason).toBe(RELEASED_REASON)));
  await holding[Symbol.asyncDispose]();
  expect(deleteZnode).toHaveBeenCalledOnce();
});

describe.each<[string, (held: ReturnType<typeof hold>) => unknown, string]>([
  ['a release', ({ holding }) => holding.release(), 'released'],
  ['an expiry', ({ expiry }) => expiry.abort(new Error('expired')), 'expired'],
  ['a deletion', ({ onLoss }) => onLoss(), 'deleted'],
  ['a shutdown', ({ stop }) => stop.abort(new Error('closing')), 'closing'],
])('%s', (_, askToStop, message) => {
  it.each(['before', 'after'])('remains the reason of a signal that is first taken %s later events', async (when) => {
    const held = hold();
    const work = new Work(drainOf(held.session), { name: 'A task' }, held.holding);
    const argument = work.argument({});
    await work.run(() => askToStop(held));
    const early = when === 'before' ? argument.signal : undefined;
    held.stop.abort();
    held.expiry.abort();
    await held.holding.release();
    const { signal } = { ...argument };
    expect(signal).toBe(early ?? held.holding.signal);
    expect(() => signal.throwIfAborted()).toThrow(message);
  });

  it('calls the subscribers of onStop once, including late ones', async () => {
    const held = hold();
    const [early, late, unsubscribed] = [vi.fn(), vi.fn(), vi.fn()];
    held.holding.onStop(early);
    held.holding.onStop(unsubscribed)();
    expect(early).not.toHaveBeenCalled();
    askToStop(held);
    expect(early).toHaveBeenCalled();
    held.holding.onStop(late);
    await held.holding.release();
    expect([early, late, unsubscribed].map(({ mock }) => mock.calls.length)).toEqual([1, 1, 0]);
  });
});

it('no signal is created for a function that only prints its argument', async () => {
  const { holding, session } = hold();
  const drain = drainOf(session);
  using abort = vi.spyOn(AbortController.prototype, 'abort');
  const work = new Work(drain, { name: 'A task' }, holding);
  const outcome = await work.run(() => work.call(() => inspect(work.argument({ token: 1n }))));
  await holding.releaseAfter(work);
  expect(outcome).toEqual({ kind: 'succeeded', value: '{ token: 1n }' });
  expect(abort).not.toHaveBeenCalled();
});

it.each([0, 2])('a holding whose signal was read %i times leaves no listener behind', async (reads) => {
  const { holding, expiry, stop } = hold();
  for (let count = 0; count < reads; count++) expect(holding.signal.aborted).toBe(false);
  await holding.release();
  expect(holding.signal.aborted).toBe(true);
  expect([expiry, stop].flatMap(({ signal }) => getEventListeners(signal, 'abort'))).toEqual([]);
});

it.each([
  ['expire release', 1],
  ['return release', 1],
  ['expire return release', 1],
  ['return expire release', 0],
])('after the steps "%s", a holding lets its session be closed %i times', async (order, count) => {
  const [expiry, stopRetaining] = [new AbortController(), vi.fn()];
  const internals = fakeInternals({ session: { deferredClose: { retain: () => stopRetaining } } as never });
  const session = { signal: expiry.signal, [INTERNALS]: internals } as unknown as Session;
  const holding = new SessionHolding(session, 1n, () => Promise.resolve());
  for (const step of order.split(' ')) {
    if (step === 'expire') expiry.abort();
    else if (step === 'return') holding.continueInBackground();
    else await holding.release();
  }
  expect(stopRetaining).toHaveBeenCalledTimes(count);
});

it('an expiry is reported at once, and the release after it is not', async () => {
  const [{ holding, expiry }, onEnd] = [hold(), vi.fn()];
  holding.onEnd(onEnd);
  expiry.abort('expired');
  await holding.release();
  expect(onEnd.mock.calls).toEqual([['expired']]);
});
