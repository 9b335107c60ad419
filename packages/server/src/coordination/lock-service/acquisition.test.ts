import { afterEach, assert, beforeEach, describe, expect, it, vi } from 'vitest';
import { TestLocks } from '../../testing/test-locks.ts';
import { permitFor } from '../../testing/test-permit.ts';
import type { AcquireOutcome } from './acquisition.ts';
import { entryPrefixOf, ID_IN_USE, isRepeat } from './repeated-acquire.ts';

let locks: TestLocks;
beforeEach(() => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'performance'] });
  // At time 0, a wrong sign of the arrival time would go unnoticed.
  vi.advanceTimersByTime(5_000);
  locks = new TestLocks();
});
afterEach(() => void vi.useRealTimers());

/** The outcome or the error of a call after this time, or `'waiting'`. */
async function after(ms: number, call: Promise<AcquireOutcome>): Promise<unknown> {
  const timeout = vi.advanceTimersByTimeAsync(ms).then(() => 'waiting');
  const outcome = await Promise.race([call.catch((error: unknown) => error), timeout]);
  await timeout;
  return outcome;
}

const acquire = (...args: Parameters<TestLocks['acquire']>) => after(0, locks.acquire(...args));

it('grants a free lock, and reports its holder to the next caller after a read barrier', async () => {
  const data = Uint8Array.of(7);
  const holder = await locks.acquire('a', { data });
  assert(holder.acquired);
  expect(holder.validMs).toBe(950);
  expect(await acquire('b')).toEqual({ acquired: false, holder: { token: holder.token, data } });
  expect(locks.steps).toEqual(['sessionOpen', 'join', 'barrier']);
});

it('does not grant a lock that another caller took just before the join', async () => {
  locks.before('join', () => locks.acquire('b'));
  expect(await acquire('a')).toMatchObject({ acquired: false });
  expect([locks.entries.length, locks.tree.state.sessionCount]).toEqual([1, 1]);
});

it("joins again if the lock's empty znode is deleted just before the join", async () => {
  locks.tree.create('/l');
  locks.before('join', () => locks.tree.delete('/l'));
  expect(await acquire('a')).toMatchObject({ acquired: true });
});

it('reports any other error of the join at once, and closes its session', async () => {
  await acquire('a');
  const outcome = await acquire('b', { path: '/l/lock-0000000000/a/b' });
  expect(outcome).toMatchObject({ failure: { code: 'NO_CHILDREN_FOR_EPHEMERALS' } });
  expect(locks.steps.slice(2)).toEqual(['sessionOpen', 'join', 'sessionClose']);
});

describe('a waiter', () => {
  beforeEach(() => locks.acquire('holder').then(() => undefined));

  it('gets the lock in its turn, valid for less than a TTL after its last heartbeat', async () => {
    const waiter = locks.acquire('a', { waitMs: 5_000 });
    expect(await after(2_100, waiter)).toBe('waiting');
    locks.deleteEntry(0);
    expect(await after(0, waiter)).toMatchObject({ acquired: true, validMs: 0.95 * (2_000 + 1_000) });
  });

  it.each([false, true])('stays in the queue after its wait only with keepPlace: %s', async (keepPlace) => {
    expect(await after(100, locks.acquire('a', { waitMs: 100, keepPlace }))).toMatchObject({ acquired: false });
    const count = keepPlace ? 2 : 1;
    expect([locks.entries.length, locks.tree.state.sessionCount]).toEqual([count, count]);
  });

  it('waits for at most 100 TTLs, which bounds the drift of the clocks', async () => {
    expect(await after(100_000, locks.acquire('a', { waitMs: 200_000 }))).toMatchObject({ acquired: false });
  });

  it('does not withdraw an entry that a repeat has been granted meanwhile', async () => {
    let repeat: AcquireOutcome | undefined;
    locks.before('withdraw', async () => {
      locks.deleteEntry(0);
      repeat = await locks.acquire('a');
    });
    await after(100, locks.acquire('a', { waitMs: 100 }));
    expect(repeat?.acquired).toBe(true);
    expect(locks.entries).toEqual(['lock-0000000001']);
  });

  it('is not granted the lock if the leader has refused its heartbeat', async () => {
    const { lease } = await locks.acquire('a', { keepPlace: true });
    const waiter = locks.acquire('a', { waitMs: 5_000, keepPlace: true });
    await after(0, waiter);
    locks.ending.add(lease!.session.counter);
    locks.before('heartbeat', () => locks.deleteEntry(0));
    expect(await after(250, waiter)).toMatchObject({ acquired: false, lease: undefined });
  });

  it('is not granted an entry that was deleted during its last heartbeat', async () => {
    // The slow join makes a heartbeat due when the entry is already the first.
    locks.before('join', () => {
      locks.deleteEntry(0);
      vi.advanceTimersByTime(300);
    });
    locks.before('heartbeat', () => locks.deleteEntry(0));
    expect(await acquire('a', { keepPlace: true })).toMatchObject({ acquired: false });
  });

  it('joins again if its entry is deleted', async () => {
    const waiter = locks.acquire('a', { waitMs: 5_000 });
    await after(0, waiter);
    locks.deleteEntry(1);
    expect(await after(0, waiter)).toBe('waiting');
    expect(locks.entries).toEqual(['lock-0000000000', 'lock-0000000002']);
  });

  it('learns nothing about the holder without a grant', async () => {
    const call = locks.call(permitFor('/other').permit);
    expect(await acquire('a', {}, call)).toMatchObject({ failure: { code: 'NO_AUTH' } });
  });
});

describe('a repeated request', () => {
  it('gets the same lease, after a heartbeat and a read barrier', async () => {
    const first = await acquire('a');
    expect(await acquire('a')).toEqual(first);
    expect(locks.steps.slice(2)).toEqual(['heartbeat', 'barrier']);
  });

  it('shares one entry with a first call that it overtakes', async () => {
    let repeat: AcquireOutcome | undefined;
    locks.before('join', async () => (repeat = await locks.acquire('a')));
    expect(await acquire('a')).toEqual(repeat);
    expect([locks.entries.length, locks.tree.state.sessionCount]).toEqual([1, 1]);
    expect(locks.steps).not.toContain('withdraw');
  });

  it.each([false, true])('keeps its entry if the first call joins later (cancelled: %s)', async (isCancelled) => {
    const call = locks.call();
    locks.before('join', async () => {
      // The join's condition names only the next entry, which is gone again.
      await locks.acquire('b');
      locks.deleteEntry(0);
      await locks.acquire('a');
      if (isCancelled) call.cancel();
    });
    await acquire('a', {}, call);
    expect([locks.entries, locks.tree.state.sessionCount]).toEqual([['lock-0000000001'], 2]);
  });

  it('has the only entry by the time that a cancelled first call ends', async () => {
    const call = locks.call();
    locks.before('join', async () => {
      await locks.acquire('b');
      locks.deleteEntry(0);
      await locks.acquire('a');
      call.cancel();
    });
    locks.before('withdraw', () => new Promise((resolve) => setTimeout(resolve, 100)));
    const first = locks.acquire('a', {}, call);
    expect(await after(99, first)).toBe('waiting');
    expect(await after(1, first)).toMatchObject({ failure: { code: 'CANCELLED' } });
    expect(locks.entries).toEqual(['lock-0000000001']);
  });

  it('finds the entry of a cancelled call, which it may already have been granted', async () => {
    const call = locks.call();
    locks.before('join', () => call.cancel());
    expect(await acquire('a', {}, call)).toMatchObject({ failure: { code: 'CANCELLED' } });
    expect(locks.entries).toHaveLength(1);
  });

  it('finds the entry of a call whose join had an unknown outcome', async () => {
    locks.losesResponseOf = 'join';
    expect(await acquire('a')).toMatchObject({ failure: { outcome: 'unknown' } });
    expect(locks.entries).toHaveLength(1);
  });

  it('does not get a lease that is ending', async () => {
    const { lease } = await locks.acquire('a');
    locks.ending.add(lease!.session.counter);
    expect(await acquire('a')).toMatchObject({ acquired: false });
  });

  it('is refused if it has other data, unless the entry is gone after a read barrier', async () => {
    const parameters = { data: Uint8Array.of(1) };
    await acquire('a');
    expect(await acquire('a', parameters)).toMatchObject({ failure: ID_IN_USE });
    locks.before('barrier', () => locks.deleteEntry(0));
    expect(await acquire('a', parameters)).toMatchObject({ acquired: true });
  });

  it.each([
    ['ann', 'ann', true],
    ['ann', 'bob', false],
    ['ann', '', true],
    ['', 'ann', true],
  ])('by %j matches the entry of %j: %s', (caller, owner, matches) => {
    const request = { prefix: entryPrefixOf('/l', caller), data: new Uint8Array() };
    expect(isRepeat(request, { name: `${entryPrefixOf('/l', owner)}0000000000`, data: null })).toBe(matches);
  });
});

it('joins without a condition after it has lost three races', async () => {
  const parameters = { keepPlace: true };
  const overtake = (): void =>
    locks.before('join', async () => {
      await locks.acquire(`rival-${locks.entries.length}`, parameters);
      overtake();
    });
  overtake();
  expect(await acquire('a', parameters)).toMatchObject({ acquired: false });
  expect(locks.entries).toHaveLength(5);
});

it('opens another session if its first expires before the join', async () => {
  locks.before('join', () => locks.tree.apply({ kind: 'sessionsExpire', sessions: [locks.tree.zxid] }));
  expect(await acquire('a')).toMatchObject({ acquired: true });
  expect(locks.steps).toEqual(['sessionOpen', 'join', 'sessionOpen', 'join']);
});
