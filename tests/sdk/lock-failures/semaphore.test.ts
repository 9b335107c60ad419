/** The rules of a semaphore, and what each of its steps does when something intervenes. */
import { Lock, MultiLock, withLock, withPermit, ZklError, type Session, type Watch } from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { Contender } from '../../../packages/client-sdk/src/recipes/lock-queue/contender.ts';
import { sleep } from '../races/stopped-clock.ts';
import {
  acquire,
  addDead,
  afterCounts,
  afterJoin,
  aroundCommits,
  countOf,
  holdAll,
  nothing,
  stateOfAcquire,
  through,
  times,
  TRY,
} from './permits.ts';
import { readsForRelease } from './release-cost.ts';
import { DENIED, denyMultiRead, expire, failTransactions, settle, stateOf, useScenes } from './scene.ts';

const test = useScenes();

describe('free permits', () => {
  test('take two round trips together, and have tokens in the order of the calls', async ({ join, path }) => {
    const session = await join().client.session();
    const reads = vi.spyOn(session, 'multiRead');
    let [inFlight, roundTrips] = [0, 0];
    aroundCommits(session, (commit) => {
      if (inFlight++ === 0) roundTrips += 1;
      return commit().finally(() => (inFlight -= 1));
    });
    const tokens = (await holdAll(session, path, 10)).map(({ token }) => Number(token));
    expect([roundTrips, reads.mock.calls.length]).toEqual([2, 0]);
    expect(tokens).toEqual([...new Set(tokens)].sort((a, b) => a - b));
  });

  test('need no read beside another entry', async ({ join, otherSession, path }) => {
    await addDead(otherSession, path, 1);
    const session = await join().client.session();
    const reads = vi.spyOn(session, 'multiRead');
    await Promise.all(times(3, () => acquire(session, path, 4)));
    expect(reads).not.toHaveBeenCalled();
  });

  type Rival = (other: Session, path: string) => Promise<unknown>;
  const recreate: Rival = (other, path) => other.deleteRecursive(`${path}/queue`).then(() => addDead(other, path, 1));
  const rivals: readonly [name: string, act: Rival][] = [
    ['takes a permit', (other, path) => acquire(other, path, 3)],
    ['joins', (other, path) => addDead(other, path, 1)],
    ['makes a queue with the same names and cversion', recreate],
  ];
  for (const [name, act] of rivals) {
    test(`are counted again if another session ${name}`, async ({ join, otherSession, path }) => {
      const session = await join().client.session();
      afterJoin(session, () => act(otherSession, path));
      expect(await Promise.all(times(3, () => stateOfAcquire(session, path, 3)))).toEqual(['ok', 'ok', 'blocked']);
    });
  }

  test('are taken one by one beside an older entry', async ({ join, otherSession, path }) => {
    await addDead(otherSession, path, 1);
    const session = await join().client.session();
    // A client of 0.13 creates its permit without a change of the queue.
    const options = { mode: 'ephemeralSequential', parents: true } as const;
    afterJoin(session, () => otherSession.create(`${path}/permits/permit-`, null, options));
    expect(await Promise.all(times(3, () => stateOfAcquire(session, path, 4)))).toEqual(['ok', 'ok', 'blocked']);
  });

  test('are not taken twice after a refused exchange', async ({ join, path }) => {
    const session = await join().client.session();
    let commits = 0;
    aroundCommits(session, (commit) => (++commits === 3 ? Promise.reject(DENIED) : commit()));
    const [owner, ran, finish] = [through(session), [] as string[], Promise.withResolvers<void>()];
    const work = (data: string) => () => (ran.push(data), finish.promise);
    const calls = Promise.allSettled([...'aabb'].map((data) => withPermit(owner, path, 2, work(data), { data })));
    await settle();
    const holders = [...ran];
    finish.resolve();
    await calls;
    expect(holders).toEqual(['a', 'b']);
  });
});

describe('the limit', () => {
  for (const [permits, dead] of [
    [1, 0],
    [5, 0],
    [5, 1],
    [5, 4],
    [5, 5],
    [20, 17],
  ] as const) {
    test(`of ${permits} leaves ${permits - dead} permits beside ${dead} dead waiters`, async (scene) => {
      const { join, otherSession, path } = scene;
      await addDead(otherSession, path, dead);
      const session = await join().client.session();
      const states = await Promise.all(times(permits + 1, () => stateOfAcquire(session, path, permits)));
      expect(states).toEqual([...times(permits - dead, () => 'ok'), ...times(dead + 1, () => 'blocked')]);
    });
  }

  test('counts the entries of all pages', async ({ join, otherSession, path }) => {
    await addDead(otherSession, path, 1_002);
    const session = await join().client.session();
    const states = await Promise.all(times(2, () => stateOfAcquire(session, path, 1_003)));
    expect(states).toEqual(['ok', 'blocked']);
  });

  for (const name of ['a-note', 'readme']) {
    test(`does not count the persistent child ${name}`, async ({ join, other, path }) => {
      await other.put(`${path}/permits/${name}`, '');
      const session = await join().client.session();
      expect(await Promise.all(times(3, () => stateOfAcquire(session, path, 2)))).toEqual(['ok', 'ok', 'blocked']);
    });
  }

  test('is that of each call, if a session lowers it', async ({ join, path }) => {
    const session = await join().client.session();
    const held = await holdAll(session, path, 3);
    const [wide, narrow] = [acquire(session, path, 3), acquire(session, path, 1)];
    await held[0]!.release();
    await held[1]!.release();
    expect([await stateOf(wide.then(nothing)), await stateOf(narrow)]).toEqual(['ok', 'blocked']);
  });

  test('holds if the entry is deleted between its count and its exchange', async (scene) => {
    const { join, other, otherSession, path } = scene;
    const session = await join().client.session();
    // The newer entry gets the same name.
    afterJoin(session, () => other.deleteRecursive(`${path}/queue`).then(() => addDead(otherSession, path, 1)));
    const waiting = acquire(session, path, 1).then(nothing);
    expect(await stateOf(waiting)).toBe('blocked');
    await other.delete(`${path}/queue/lock-0000000000`);
    expect(await stateOf(waiting)).toBe('ok');
  });

  test('is never marked as handed over, which clients of 0.13 would believe', async (scene) => {
    const { join, other, path } = scene;
    const types: string[] = [];
    const watch = other.watch(`${path}/queue`, { scope: 'children' });
    void watch.forEach(({ type }) => void types.push(type));
    await settle();
    await acquire(await join().client.session(), path, 1);
    await settle();
    watch.close();
    expect(types).toContain('deleted');
    expect(types).not.toContain('set');
  });
});

describe('the calls of a session', () => {
  test('share one entry, are served in order, and take turns with other sessions', async (scene) => {
    const { join, other, otherSession, path } = scene;
    const held = await acquire(otherSession, path, 1);
    const order: string[] = [];
    const calls: Promise<unknown>[] = [];
    for (const name of ['a', 'b']) {
      const { client } = join();
      calls.push(...times(3, (at) => withPermit(client, path, 1, () => order.push(name + at))));
      await settle();
    }
    expect(await countOf(other, `${path}/queue`)).toBe(2);
    await Promise.all([held.release(), ...calls]);
    expect(order).toEqual(['a0', 'b0', 'a1', 'b1', 'a2', 'b2']);
    expect(await countOf(other, `${path}/queue`)).toBe(0);
  });

  test('occupy one permit while their process is cut off', async ({ join, otherSession, path }) => {
    const held = await holdAll(otherSession, path, 5);
    const dead = join();
    for (const call of times(20, () => withPermit(dead.client, path, 5, nothing))) call.catch(nothing);
    await settle();
    dead.hold();
    await Promise.all(held.map((permit) => permit.release()));
    const session = await join().client.session();
    const states = await Promise.all(times(5, () => stateOfAcquire(session, path, 5)));
    expect(states).toEqual(['ok', 'ok', 'ok', 'ok', 'blocked']);
  });

  test('keep their place when the oldest gives up', async ({ join, otherSession, path }) => {
    const held = await acquire(otherSession, path, 1);
    const [early, late] = [await join().client.session(), await join().client.session()];
    const [oldest, second] = [acquire(early, path, 1, { timeoutMs: 60 }), acquire(early, path, 1)];
    await settle();
    const behind = acquire(late, path, 1);
    await expect(oldest).rejects.toThrow('Timed out');
    await held.release();
    expect([await stateOf(second.then(nothing)), await stateOf(behind)]).toEqual(['ok', 'blocked']);
  });

  test('get work done although each oldest one times out during its exchange', async ({ join, other, path }) => {
    const session = await join().client.session();
    aroundCommits(session, (commit) => commit().finally(() => sleep(20)));
    const [owner, calls] = [through(session), [] as Promise<unknown>[]];
    const shown = new Map<string, string | undefined>();
    for (let at = 0; at < 80; at++) {
      const data = `call ${at}`;
      const work = async ({ token }: { token: bigint }): Promise<void> => {
        const { children } = await session.listChildren(`${path}/permits`, { withStat: true });
        const own = children.find(({ stat }) => stat!.czxid === token)!;
        shown.set(data, new TextDecoder().decode((await session.get(own.path)).data!));
      };
      calls.push(withPermit(owner, path, 2, work, { timeoutMs: 50, data }).catch(({ name }: Error) => name));
      await sleep(5);
    }
    expect(new Set(await Promise.all(calls))).toEqual(new Set([undefined, 'TimeoutError']));
    // An exchange takes as long as four calls take to arrive.
    expect(shown.size).toBeGreaterThanOrEqual(18);
    expect([...shown.values()]).toEqual([...shown.keys()]);
    await settle();
    expect([await countOf(other, `${path}/queue`), await countOf(other, `${path}/permits`)]).toEqual([0, 0]);
  });

  test('leave nothing behind if all give up during an exchange', async ({ join, other, path }) => {
    const [session, stop] = [await join().client.session(), new AbortController()];
    let commits = 0;
    aroundCommits(session, (commit) => commit().finally(() => ++commits === 2 && stop.abort(DENIED)));
    const states = await Promise.all(times(2, () => stateOfAcquire(session, path, 2, { signal: stop.signal })));
    await settle();
    expect(states).toEqual(['NO_AUTH', 'NO_AUTH']);
    expect(await other.exists(`${path}/permits`)).toMatchObject({ cversion: 4, numChildren: 0 });
    expect(await countOf(other, `${path}/queue`)).toBe(0);
  });

  test('share one join while they time out one after another in an outage', async ({ join, other, path }) => {
    const participant = join();
    const session = await participant.client.session();
    await (await acquire(session, path, 5)).release();
    participant.hold();
    for (let count = 0; count < 4; count++)
      await expect(acquire(session, path, 5, { timeoutMs: 5 })).rejects.toThrow('Timed out');
    participant.release();
    await settle();
    expect(await other.exists(`${path}/queue`)).toMatchObject({ cversion: 4, numChildren: 0 });
  });

  test('all fail after one refused read', async ({ join, other, otherSession, path }) => {
    await holdAll(otherSession, path, 2);
    const session = await join().client.session();
    denyMultiRead(session);
    expect(await Promise.all(times(3, () => stateOfAcquire(session, path, 2)))).toEqual(times(3, () => 'NO_AUTH'));
    expect([vi.spyOn(session, 'multiRead').mock.calls.length, await countOf(other, `${path}/queue`)]).toEqual([1, 0]);
  });

  test('do not fail for the data of another call', async ({ join, path }) => {
    const { client } = join();
    const states = ['x'.repeat(2 ** 21), 'x'].map((data) => stateOf(withPermit(client, path, 1, nothing, { data })));
    expect(await Promise.all(states)).toEqual([expect.not.stringMatching(/^(ok|blocked)$/), 'ok']);
  });

  for (const [permits, next] of [
    [1, 'entry'],
    [2, 'permit'],
  ] as const) {
    test(`get a permit although a quota has no space for their next ${next}`, async ({ join, other, path }) => {
      await other.create(`${path}/permits`, null, { parents: true });
      await other.create(`${path}/queue`);
      await other.setQuota(path, { countHard: 4 });
      const session = await join().client.session();
      const states = await Promise.all(times(2, () => stateOfAcquire(session, path, permits)));
      expect(states).toEqual(['ok', 'QUOTA_EXCEEDED']);
    });
  }

  test('join again if their entry is deleted', async ({ join, other, otherSession, path }) => {
    const held = await acquire(otherSession, path, 1);
    const waiting = acquire(await join().client.session(), path, 1).then(nothing);
    await settle();
    await other.deleteRecursive(`${path}/queue`);
    expect([await stateOf(waiting), await countOf(other, `${path}/queue`)]).toEqual(['blocked', 1]);
    await held.release();
    expect(await stateOf(waiting)).toBe('ok');
  });

  test('close their watches as soon as the last gives up', async ({ join, otherSession, path }) => {
    await addDead(otherSession, path, 1);
    const [session, stop] = [await join().client.session(), new AbortController()];
    const watches = vi.spyOn(session, 'watch');
    expect(await stateOfAcquire(session, path, 1, { signal: stop.signal })).toBe('blocked');
    const closes = watches.mock.results.map(({ value }) => vi.spyOn(value as Watch, 'close'));
    stop.abort();
    await settle();
    expect(closes.map(({ mock }) => mock.calls.length > 0)).toEqual([true]);
  });

  test('close their session if an exchange has an unknown outcome', async ({ join, otherSession, path }) => {
    const held = await acquire(otherSession, path, 1);
    const session = await join().client.session();
    const waiting = acquire(session, path, 1);
    await settle();
    failTransactions(session, [new ZklError({ code: 'TIMEOUT', message: 'No reply', outcome: 'unknown' })]);
    const [state] = await Promise.all([stateOf(waiting), held.release()]);
    expect([state, session.state]).toEqual(['TIMEOUT', 'closed']);
  });
});

describe('a count', () => {
  test('does not take permits that it may not read for none', async ({ join, otherSession, path }) => {
    await acquire(otherSession, path, 1);
    const session = await join().client.session();
    afterCounts(session, (answers) => answers.fill({ kind: 'failed', error: DENIED }, 2));
    expect(await stateOfAcquire(session, path, 1)).toBe('NO_AUTH');
  });

  test('is repeated after a release that precedes the watch', async ({ join, otherSession, path }) => {
    const held = await acquire(otherSession, path, 1);
    const session = await join().client.session();
    afterCounts(session, () => held.release());
    expect(await stateOfAcquire(session, path, 1)).toBe('ok');
  });

  test('is repeated after an entry of its first page has left before its last page', async (scene) => {
    const { join, otherSession, path } = scene;
    await acquire(otherSession, path, 1);
    const dead = await addDead(otherSession, path, 1_002);
    const session = await join().client.session();
    let pages = 0;
    afterCounts(session, () => ++pages === 1 && otherSession.delete(dead[995]!));
    expect(await stateOfAcquire(session, path, 1_003)).toBe('ok');
  });

  test('has each entry of a long queue once', async ({ join, other, otherSession, path }) => {
    await addDead(otherSession, path, 1_002);
    // This child makes the first count too high, so a listing decides.
    await other.put(`${path}/permits/readme`, '');
    expect(await stateOfAcquire(await join().client.session(), path, 1_003)).toBe('ok');
  });
});

test('a permit is released if its call fails before it returns', async ({ join, other, path }) => {
  using _ = vi.spyOn(Contender.prototype, 'untilFree').mockRejectedValueOnce(DENIED);
  expect(await stateOfAcquire(await join().client.session(), path, 1)).toBe('NO_AUTH');
  await settle();
  expect(await countOf(other, `${path}/permits`)).toBe(0);
});

describe('a waiter far from the front', () => {
  for (const permits of [2, 20]) {
    test(`of ${permits} permits wakes although all but one ahead of it are dead`, async (scene) => {
      const { join, otherSession, path } = scene;
      const dead = await addDead(otherSession, path, 3 * permits);
      const waiting = acquire(await join().client.session(), path, permits).then(nothing);
      await settle();
      const deleted = [...dead.slice(0, 2 * permits), dead.at(-2)!];
      await Promise.all(deleted.map((entry) => otherSession.delete(entry)));
      expect(await stateOf(waiting)).toBe('ok');
    });
  }

  test('is not woken by the front, although others have left gaps', async ({ join, otherSession, path }) => {
    const dead = await addDead(otherSession, path, 60);
    await Promise.all(dead.slice(10).map((entry) => otherSession.delete(entry)));
    const session = await join().client.session();
    expect(await stateOfAcquire(session, path, 2)).toBe('blocked');
    const { mock } = vi.spyOn(session, 'multiRead');
    await otherSession.delete(dead[0]!);
    await settle();
    expect(mock.calls).toEqual([]);
  });
});

describe('a release costs no more reads', () => {
  test('with 5,000 waiting calls than with 50', async ({ join, otherSession, path }) => {
    const sessions = await Promise.all(times(3, () => join().client.session()));
    const few = await readsForRelease(otherSession, sessions, `${path}/few`, 50);
    expect(few).toBeGreaterThan(0);
    expect(await readsForRelease(otherSession, sessions, `${path}/many`, 5_000)).toBeLessThanOrEqual(few);
  });

  test('with 24 waiting sessions than with 8', async ({ join, otherSession, path }) => {
    const { client } = join();
    const sessions = await Promise.all(times(24, () => client.session()));
    const few = await readsForRelease(otherSession, sessions.slice(0, 8), `${path}/few`, 8, 2);
    expect(await readsForRelease(otherSession, sessions, `${path}/many`, 24, 2)).toBeLessThanOrEqual(few);
  });
});

describe('a try', () => {
  test('gets each free permit, also beside other tries', async ({ join, path }) => {
    const { client } = join();
    const results = times(7, () => withPermit(client, path, 5, () => sleep(20).then(() => 'ran'), TRY));
    expect(await Promise.all(results)).toEqual([...times(5, () => 'ran'), undefined, undefined]);
  });

  test('that finds none writes nothing, and passes no waiter', async ({ join, other, otherSession, path }) => {
    await acquire(otherSession, path, 2);
    await addDead(otherSession, path, 1);
    const before = await other.exists(`${path}/queue`);
    expect(await withPermit(join().client, path, 2, () => 'ran', TRY)).toBeUndefined();
    expect(await other.exists(`${path}/queue`)).toEqual(before);
  });

  test('does not wait behind a call of its session', async ({ join, otherSession, path }) => {
    const held = await acquire(otherSession, path, 1);
    const { client } = join();
    const waiting = withPermit(client, path, 1, () => 'waited');
    await settle();
    expect(await stateOf(withPermit(client, path, 1, () => 'ran', TRY))).toBe('ok');
    await held.release();
    expect(await waiting).toBe('waited');
  });

  test('is not refused by a count that began before it', async ({ join, otherSession, path }) => {
    const held = await holdAll(otherSession, path, 2);
    const session = await join().client.session();
    const [owner, read, tried] = [through(session), session.multiRead.bind(session), Promise.withResolvers<unknown>()];
    const { mock } = vi.spyOn(session, 'multiRead').mockImplementationOnce(async (...args) => {
      const result = await read(...args);
      await Promise.all(held.map((permit) => permit.release()));
      tried.resolve(withPermit(owner, path, 2, () => 'ran', TRY));
      await settle();
      return result;
    });
    await withPermit(owner, path, 2, nothing);
    expect(await tried.promise).toBe('ran');
    // A local read of another server could miss the releases.
    expect(mock.calls.map(([, options]) => options?.consistency)).toEqual(['local', undefined]);
  });

  test('fails in an outage, although the last count found none', async ({ join, otherSession, path }) => {
    await acquire(otherSession, path, 1);
    const participant = join();
    withPermit(participant.client, path, 1, nothing).catch(nothing);
    await settle();
    participant.hold();
    const tried = withPermit(participant.client, path, 1, nothing, { ...TRY, timeoutMs: 20 });
    await expect(tried).rejects.toThrow('Timed out');
  });
});

describe('withPermit', () => {
  test('nests until the functions around it hold all permits', async ({ join, path }) => {
    const { client } = join();
    const inner = () => Promise.all([{}, TRY].map((options) => stateOf(withPermit(client, path, 2, () => 1, options))));
    const states = await withPermit(client, path, 2, () => withPermit(client, path, 2, inner));
    expect(states).toEqual(['BAD_ARGUMENTS', 'ok']);
  });

  test('keeps its permit at close() until its function ends, and ends the waiting calls', async (scene) => {
    const { join, other, path } = scene;
    const [{ client }, finish] = [join(), Promise.withResolvers<void>()];
    const [running, waiting] = times(2, () => withPermit(client, path, 1, () => finish.promise));
    await settle();
    const closed = client.close();
    expect(await Promise.all([waiting!, closed].map(stateOf))).toEqual(['CLIENT_CLOSED', 'blocked']);
    await settle();
    expect([await countOf(other, `${path}/queue`), await countOf(other, `${path}/permits`)]).toEqual([0, 1]);
    finish.resolve();
    await Promise.all([running, closed]);
    expect(await countOf(other, `${path}/permits`)).toBe(0);
  });

  test('inside a function goes on waiting at close(), behind a call that is ended', async (scene) => {
    const { join, otherSession, path } = scene;
    const held = await acquire(otherSession, path, 1);
    const { client } = join();
    const outside = withPermit(client, path, 1, nothing);
    const inside = withLock(client, `${path}-lock`, () => withPermit(client, path, 1, () => 'ran'));
    await settle();
    const closed = client.close();
    expect(await stateOf(outside)).toBe('CLIENT_CLOSED');
    await held.release();
    expect(await inside).toBe('ran');
    await closed;
  });

  test('reports a lost session to its holder, and queues its waiters in a new one', async (scene) => {
    const { cluster, join, path } = scene;
    const { client, sessions } = join();
    const order: number[] = [];
    const untilLost = ({ signal }: { signal: AbortSignal }) =>
      new Promise((resolve) => signal.addEventListener('abort', resolve));
    const holder = withPermit(client, path, 1, untilLost).catch((error: unknown) => error);
    const waiters = times(3, (at) => withPermit(client, path, 1, () => order.push(at)));
    await settle();
    await expire(cluster, sessions[0]!);
    expect(await holder).toMatchObject({ code: 'LOCK_LOST', message: expect.stringContaining('permit') as string });
    await Promise.all(waiters);
    expect([order, sessions.length]).toEqual([[0, 1, 2], 2]);
  });
});

describe('a wait that has timed out has sent the deletion of its entry', () => {
  const options = { timeoutMs: 60 };
  type Wait = (session: Session, path: string, options?: object) => Promise<unknown>;
  const lock: Wait = (session, path, given) => new Lock(session, path).acquire(given);
  const permit: Wait = (session, path, given) => acquire(session, path, 1, given);
  const rows: readonly [name: string, hold: Wait, wait: Wait, entry: string][] = [
    ['Lock', lock, lock, '/lock-0000000001'],
    ['withLock', lock, (session, path) => withLock(through(session), path, nothing, options), '/lock-0000000001'],
    [
      'MultiLock',
      (session, path) => lock(session, `${path}/b`),
      (session, path) => new MultiLock(session, [`${path}/a`, `${path}/b`]).acquire(options),
      '/a/lock-0000000000',
    ],
    ['Semaphore', permit, permit, '/queue/lock-0000000001'],
    [
      'withPermit',
      permit,
      (session, path) => withPermit(through(session), path, 1, nothing, options),
      '/queue/lock-0000000001',
    ],
  ];
  for (const [name, hold, wait, entry] of rows) {
    test(`of ${name}`, async ({ join, otherSession, path }) => {
      await hold(otherSession, path);
      const participant = join();
      const waiting = wait(await participant.client.session(), path, options);
      await settle();
      const writes = participant.sockets.map((socket) => vi.spyOn(socket, 'write').mock);
      const sent = await waiting.catch(() =>
        writes.flatMap(({ calls }) => calls.map(([chunk]) => chunk as Uint8Array)),
      );
      expect(Buffer.concat(sent as Uint8Array[]).toString('latin1')).toContain(path + entry);
    });
  }
});
