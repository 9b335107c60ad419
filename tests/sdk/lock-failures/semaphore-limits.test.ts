/** Limits that change while calls wait, and calls that take several permits. */
import {
  Semaphore,
  withPermit,
  type Client,
  type Permits,
  type WeightOption,
  type WithLockOptions,
} from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { describe, expect, vi } from 'vitest';
import { PermitQueue } from '../../../packages/client-sdk/src/recipes/semaphore/permit-queue.ts';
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
import { DENIED, expire, RETRY_MS, settle, stateOf, useScenes } from './scene.ts';

const test = useScenes();

const TWO = { default: 2 };

/** Calls of `withPermit` that run until the test ends them, or their client closes. */
class Calls {
  readonly #path: string;
  readonly #running = new Map<string, () => void>();

  constructor(path: string) {
    this.#path = path;
  }

  start(client: Client, permits: Permits, names: string, options?: WithLockOptions & WeightOption): void {
    for (const name of names) {
      const work = ({ signal }: { signal: AbortSignal }) =>
        new Promise<void>((end) => {
          this.#running.set(name, end);
          signal.addEventListener('abort', () => end());
        });
      withPermit(client, this.#path, permits, work, options).catch(nothing);
    }
  }

  /** Ends some calls, and returns the names of those that run afterwards. */
  async after(ended = ''): Promise<string> {
    await settle();
    for (const name of ended) {
      this.#running.get(name)!();
      this.#running.delete(name);
    }
    await settle();
    return [...this.#running.keys()].sort().join('');
  }
}

describe('a stored limit', () => {
  test('starts calls at a raise, none after a cut until fewer hold, and none in a pause', async (scene) => {
    const { join, other, path } = scene;
    const calls = new Calls(path);
    calls.start(join().client, TWO, 'abcdefgh');
    expect(await calls.after()).toBe('ab');
    await other.put(path, '4');
    expect(await calls.after()).toBe('abcd');
    await other.put(path, '2');
    expect([await calls.after('ab'), await calls.after('c')]).toEqual(['cd', 'de']);
    await other.put(path, '0');
    expect(await calls.after('de')).toBe('');
    await other.put(path, '');
    expect(await calls.after()).toBe('fg');
  });

  test('wakes the waiters far from the front too', async ({ join, other, otherSession, path }) => {
    await addDead(otherSession, path, 40);
    const waiting = acquire(await join().client.session(), path, TWO).then(nothing);
    expect(await stateOf(waiting)).toBe('blocked');
    await other.put(path, '41');
    expect(await stateOf(waiting)).toBe('ok');
  });

  test('is obeyed if it is cut between a count and its exchange, at no loss of place', async (scene) => {
    const { join, other, otherSession, path } = scene;
    const session = await join().client.session();
    afterJoin(session, () => other.put(path, '0').then(() => addDead(otherSession, path, 1)));
    const waiting = acquire(session, path, TWO).then(nothing);
    expect(await stateOf(waiting)).toBe('blocked');
    await other.put(path, '1');
    expect(await stateOf(waiting)).toBe('ok');
  });

  test('is obeyed by extras', async ({ join, other, path }) => {
    const session = await join().client.session();
    afterJoin(session, () => other.put(path, '1'));
    expect(await Promise.all(times(2, () => stateOfAcquire(session, path, TWO)))).toEqual(['ok', 'blocked']);
  });

  test('is seen if it is raised between a count and its watch', async ({ join, other, path }) => {
    await other.put(path, '0');
    const session = await join().client.session();
    afterCounts(
      session,
      vi.fn().mockImplementationOnce(() => other.put(path, '1')),
    );
    expect(await stateOfAcquire(session, path, TWO)).toBe('ok');
  });

  test('is not replaced by the default if its read fails', async ({ join, other, path }) => {
    await other.put(path, '0');
    const session = await join().client.session();
    afterCounts(session, (answers) => answers.splice(-1, 1, { kind: 'failed', error: DENIED }));
    expect(await stateOfAcquire(session, path, TWO)).toBe('NO_AUTH');
  });

  test('needs no read while it is unchanged', async ({ join, other, path }) => {
    await other.put(path, '3');
    const session = await join().client.session();
    await acquire(session, path, TWO);
    const reads = vi.spyOn(session, 'multiRead');
    await Promise.all(times(2, () => acquire(session, path, TWO)));
    expect(reads).not.toHaveBeenCalled();
  });

  test('outlasts an idle time, after which a path without a value is gone', async ({ join, other, path }) => {
    const { client } = join();
    for (const name of ['set', 'unset']) await withPermit(client, `${path}/${name}`, TWO, nothing);
    await other.put(`${path}/set`, '0');
    await sleep(45_000);
    expect(await other.exists(`${path}/unset`)).toBeUndefined();
    expect(await withPermit(client, `${path}/set`, TWO, () => 'ran', TRY)).toBeUndefined();
    expect(await withPermit(client, `${path}/unset`, TWO, () => 'ran', TRY)).toBe('ran');
  });

  test('gives way to the default if its path is deleted', async ({ join, other, path }) => {
    await other.put(path, '0');
    const calls = new Calls(path);
    calls.start(join().client, TWO, 'abc');
    await settle();
    await other.deleteRecursive(path);
    expect(await calls.after()).toBe('ab');
  });

  test('is ignored by a number, and not because of one', async ({ join, other, path }) => {
    await other.put(path, '0');
    const [{ client }, calls] = [join(), new Calls(path)];
    calls.start(client, TWO, 'a');
    calls.start(client, 5, 'b');
    expect(await calls.after()).toBe('b');
  });

  for (const [text, running] of [
    ['3\r\n', 'abc'],
    ['\uFEFF3', 'abc'],
    [' 003 ', 'abc'],
    ['\n', 'ab'],
    ['10000000000', 'abcd'],
  ] as const) {
    test(`may be written as ${JSON.stringify(text)}`, async ({ join, other, path }) => {
      await other.put(path, text);
      const calls = new Calls(path);
      calls.start(join().client, TWO, 'abcd');
      expect(await calls.after()).toBe(running);
    });
  }
});

describe('an invalid value', () => {
  test('fails the calls of a client that has seen no valid one', async ({ join, other, path }) => {
    const session = await join().client.session();
    for (const text of ['4O', '-1', '1.5', '1e3', '0x10', '"4"', '4 0']) {
      await other.put(path, text);
      expect(await stateOfAcquire(session, path, TWO)).toBe('INVALID_VALUE');
    }
    expect(await countOf(other, `${path}/queue`)).toBe(0);
  });

  test('leaves the last valid limit, also for a new session, with one warning', async (scene) => {
    const { cluster, join, other, path } = scene;
    await other.put(path, '1');
    const [{ client, sessions, warnings }, calls] = [join(), new Calls(path)];
    calls.start(client, TWO, 'abcd');
    await settle();
    await other.put(path, '4O');
    expect([await calls.after(), await calls.after('a')]).toEqual(['a', 'b']);
    await expire(cluster, sessions[0]!);
    await sleep(RETRY_MS);
    expect(await calls.after('b')).toBe('c');
    expect(warnings.filter((event) => event === 'invalid_data')).toHaveLength(1);
  });

  for (const values of [
    ['1', 'x'],
    ['1', 'x', 'y'],
  ]) {
    test(`does not undo a cut that an idle client has missed: ${values.join()}`, async ({ join, other, path }) => {
      await other.put(path, '3');
      const [{ client }, calls] = [join(), new Calls(path)];
      await withPermit(client, path, TWO, nothing);
      for (const value of values) await other.put(path, value);
      calls.start(client, TWO, 'abc');
      expect(await calls.after()).toBe('a');
    });
  }

  test('does not undo a cut that came with a new znode', async ({ join, other, path }) => {
    await other.put(path, '3');
    const [{ client }, calls] = [join(), new Calls(path)];
    await withPermit(client, path, TWO, nothing);
    await other.deleteRecursive(path);
    for (const value of ['1', 'x']) await other.put(path, value);
    calls.start(client, TWO, 'abc');
    expect(await calls.after()).toBe('a');
  });

  test('fails a call if a missed value has left the change history', async ({ join, other, path }) => {
    await other.put(path, '3');
    const session = await join().client.session();
    await acquire(session, path, TWO);
    const watch = session.watch.bind(session);
    vi.spyOn(session, 'watch').mockImplementation((at) => watch(at, { snapshot: true }));
    await other.put(path, 'x');
    expect(await stateOfAcquire(session, path, TWO)).toBe('ok');
    for (const value of ['1', 'y']) await other.put(path, value);
    expect(await stateOfAcquire(session, path, TWO)).toBe('INVALID_VALUE');
  });
});

describe('a raised number', () => {
  test('applies to the waiting calls of its session, in their order', async ({ join, path }) => {
    const [{ client }, calls] = [join(), new Calls(path)];
    calls.start(client, 1, 'abcd');
    await settle();
    calls.start(client, 3, 'e');
    expect(await calls.after()).toBe('abc');
  });

  test('is not withdrawn from the waiting calls by a smaller one', async ({ join, path }) => {
    const [{ client }, calls] = [join(), new Calls(path)];
    calls.start(client, 1, 'ab');
    await settle();
    calls.start(client, 4, 'c');
    calls.start(client, 1, 'd');
    expect([await calls.after(), await calls.after('ab'), await calls.after('c')]).toEqual(['abc', 'c', 'd']);
  });

  for (const [old, raised] of [
    [2, 4],
    [TWO, { default: 4 }],
  ] as const) {
    test(`serves a session with ${JSON.stringify(old)} once another has passed it`, async ({ join, path }) => {
      const [busy, calls] = [join().client, new Calls(path)];
      calls.start(busy, old, 'ab');
      await settle();
      calls.start(join().client, old, 'xy');
      await settle();
      calls.start(busy, raised, 'cd');
      expect(await calls.after()).toBe('abcx');
    });
  }

  test('does not let a session pass a stored limit', async ({ join, other, path }) => {
    await other.put(path, '1');
    const [busy, calls] = [join().client, new Calls(path)];
    calls.start(busy, 4, 'a');
    await settle();
    calls.start(join().client, TWO, 'x');
    await settle();
    calls.start(busy, 4, 'b');
    expect(await calls.after()).toBe('ab');
  });

  test("is not assumed because the session's own exchange has passed one that failed", async (scene) => {
    const { join, other, otherSession, path } = scene;
    await acquire(otherSession, path, 3);
    const [{ client }, calls, stop] = [join(), new Calls(path), new AbortController()];
    calls.start(client, 3, 'H', { weight: 3, signal: stop.signal });
    calls.start(client, 3, 'a', { data: 'too long'.repeat(500_000) });
    calls.start(client, 3, 'bcd');
    await settle();
    stop.abort();
    expect([(await calls.after()).length, await countOf(other, `${path}/permits`)]).toEqual([2, 3]);
  });

  for (const reason of ['a pause', 'a limit that was stored meanwhile', 'an exchange of its own'])
    test(`is not assumed from a later permit after ${reason}`, async ({ join, other, otherSession, path }) => {
      const given = reason === 'a pause' ? 0 : 1;
      await acquire(otherSession, path, 1);
      const queue = new PermitQueue(await join().client.session(), { call: 'test', path, permits: { default: given } });
      const entries = await queue.join({ count: 2, data: '' });
      const first = (await queue.count(entries, given))!;
      if (reason === 'an exchange of its own')
        await queue.take({ weight: 1, data: undefined, entries: entries.slice(1), isExtra: false }, first);
      else await acquire(otherSession, path, 4);
      if (reason === 'a limit that was stored meanwhile') for (const value of ['4', '']) await other.put(path, value);
      expect((await queue.count(entries.slice(0, 1), given))!.due).toBeLessThan(1);
    });

  test('is not assumed from an older permit with a high number', async ({ join, otherSession, path }) => {
    await otherSession.create(`${path}/permits/permit-0000000099`, null, { mode: 'ephemeral', parents: true });
    const queue = new PermitQueue(await join().client.session(), { call: 'test', path, permits: 1 });
    const entries = await queue.join({ count: 1, data: '' });
    expect([await queue.count(entries, 1), await queue.count(entries, 1)]).toMatchObject([{ due: 0 }, { due: 0 }]);
  });

  test('is not assumed because an entry ahead has got its permit', async ({ join, otherSession, path }) => {
    const held = await holdAll(otherSession, path, 2);
    const calls = new Calls(path);
    for (const name of 'ab') {
      calls.start(join().client, 2, name);
      await settle();
    }
    await held[0]!.release();
    await settle();
    await otherSession.delete((await addDead(otherSession, path, 1))[0]!);
    expect(await calls.after()).toBe('a');
  });
});

describe('a weight', () => {
  test('takes all its permits or none, and is not passed by later calls', async ({ join, other, path }) => {
    const calls = new Calls(path);
    calls.start(join().client, 4, 'abc');
    await settle();
    calls.start(join().client, 4, 'H', { weight: 3 });
    await settle();
    calls.start(join().client, 4, 'x');
    expect([await calls.after(), await calls.after('a')]).toEqual(['abc', 'bc']);
    expect([await countOf(other, `${path}/permits`), await calls.after('b')]).toEqual([2, 'Hc']);
    expect([await calls.after('H'), await countOf(other, `${path}/permits`)]).toEqual(['cx', 2]);
  });

  test('keeps its turn among the calls of its session', async ({ join, path }) => {
    const [{ client }, calls] = [join(), new Calls(path)];
    for (const [name, weight] of Object.entries({ a: 2, b: 1, c: 3, d: 1 })) calls.start(client, 4, name, { weight });
    expect([await calls.after(), await calls.after('a'), await calls.after('b')]).toEqual(['ab', 'bc', 'cd']);
  });

  test('that gives up lets the next call of its session start', async ({ join, otherSession, path }) => {
    await acquire(otherSession, path, 3);
    const [{ client }, calls, stop] = [join(), new Calls(path), new AbortController()];
    calls.start(client, 3, 'H', { weight: 3, signal: stop.signal });
    calls.start(client, 3, 'a');
    expect(await calls.after()).toBe('');
    stop.abort();
    expect(await calls.after()).toBe('a');
  });

  test('counts in full against the spare permits of a burst', async ({ join, other, path }) => {
    const calls = new Calls(path);
    calls.start(join().client, 5, 'abcd', { weight: 2 });
    expect([await calls.after(), await countOf(other, `${path}/permits`)]).toEqual(['ab', 4]);
  });

  for (const [given, wanted] of [
    [1, 3],
    [3, 1],
  ] as const) {
    test(`of ${wanted} is kept if a call of ${given} gives up during its exchange`, async ({ join, other, path }) => {
      const [session, stop] = [await join().client.session(), new AbortController()];
      let commits = 0;
      aroundCommits(session, (commit) => (++commits === 2 ? commit().finally(() => stop.abort()) : commit()));
      acquire(session, path, 3, { weight: given, signal: stop.signal }).catch(nothing);
      const held = await acquire(session, path, 3, { weight: wanted });
      await settle();
      expect(await countOf(other, `${path}/permits`)).toBe(wanted);
      await held.release();
    });
  }

  test('is not taken for the entry of a lighter call', async ({ join, other, otherSession, path }) => {
    const session = await join().client.session();
    const counts: number[] = [];
    aroundCommits(session, (commit) =>
      commit().finally(async () => counts.push(await countOf(other, `${path}/permits`))),
    );
    afterJoin(session, () => acquire(otherSession, path, 4, { weight: 3 }));
    const states = await Promise.all([1, 3].map((weight) => stateOfAcquire(session, path, 4, { weight })));
    expect([states, Math.max(...counts)]).toEqual([['ok', 'blocked'], 4]);
  });

  test('above a cut limit is refused, and blocks nobody', async ({ join, other, path }) => {
    await other.put(path, '3');
    const [{ client }, calls] = [join(), new Calls(path)];
    calls.start(client, TWO, 'a');
    const heavy = withPermit(client, path, TWO, nothing, { weight: 3 });
    calls.start(client, TWO, 'b');
    expect([await stateOf(heavy), await calls.after()]).toEqual(['blocked', 'a']);
    await other.put(path, '2');
    await expect(heavy).rejects.toThrow(/limit is 2/);
    expect(await stateOf(heavy)).toBe('BAD_ARGUMENTS');
    expect(await calls.after()).toBe('ab');
  });

  test('above the default is judged by the stored limit, and waits in a pause', async ({ join, other, path }) => {
    const session = await join().client.session();
    const take = () => acquire(session, path, TWO, { weight: 3 }).then((held) => held.release());
    expect(await stateOf(take())).toBe('BAD_ARGUMENTS');
    await other.put(path, '0');
    const waiting = take();
    expect(await stateOf(waiting)).toBe('blocked');
    await other.put(path, '3');
    expect(await stateOf(waiting)).toBe('ok');
  });

  test('is not refused for a limit that was raised while its client was idle', async ({ join, other, path }) => {
    const { client } = join();
    await other.put(path, '1');
    await withPermit(client, path, TWO, nothing);
    await other.put(path, '3');
    expect(await withPermit(client, path, TWO, () => 'ran', { weight: 3 })).toBe('ran');
  });

  test('of a try is refused without a lighter one', async ({ join, otherSession, path }) => {
    await acquire(otherSession, path, 4);
    const { client } = join();
    const tries = [4, 3].map((weight) => withPermit(client, path, { default: 4 }, () => weight, { ...TRY, weight }));
    expect(await Promise.all(tries)).toEqual([undefined, 3]);
  });

  test('of 100 is one call with one token and its label', async ({ join, other, path }) => {
    const calls = new Calls(path);
    calls.start(join().client, 200, 'abc', { weight: 100, data: 'large' });
    expect([await calls.after(), await calls.after('a')]).toEqual(['ab', 'bc']);
    const { children } = await other.listChildren(`${path}/permits`, { withStat: true, withData: true });
    expect(new Set(children.map(({ stat, data }) => `${stat!.czxid} ${data?.length}`)).size).toBe(2);
  });

  test('is lost with any of its permits', async ({ join, other, path }) => {
    const held = await acquire(await join().client.session(), path, 3, { weight: 3 });
    await other.delete(`${path}/permits/permit-0000000002`);
    await settle();
    expect(held.signal.aborted).toBe(true);
    await held.release();
    expect(await countOf(other, `${path}/permits`)).toBe(0);
  });

  test('joins again if one of its entries is deleted', async ({ join, other, path }) => {
    const session = await join().client.session();
    afterJoin(session, () => other.delete(`${path}/queue/lock-0000000001`));
    expect(await stateOfAcquire(session, path, { default: 3 }, { weight: 3 })).toBe('ok');
    expect(await countOf(other, `${path}/queue`)).toBe(0);
  });

  test('counts when calls are nested', async ({ join, path }) => {
    const { client } = join();
    const inner = (weight: number) => stateOf(withPermit(client, path, 4, nothing, { weight }));
    const states = await withPermit(client, path, 4, async () => [await inner(1), await inner(2)], { weight: 3 });
    expect(states).toEqual(['ok', 'BAD_ARGUMENTS']);
  });

  test('does not multiply the watches of those behind it, or the backlog', async (scene) => {
    const { join, other, otherSession, path } = scene;
    await holdAll(otherSession, path, 20);
    const calls = new Calls(path);
    calls.start(join().client, 20, 'AB', { weight: 20 });
    await sleep(2_100);
    const session = await join().client.session();
    const watches = vi.spyOn(session, 'watch');
    expect([await stateOfAcquire(session, path, 20), watches.mock.calls.length]).toEqual(['blocked', 2]);
    const { locks } = await new Inspector(other).listLocks(path);
    expect(locks).toMatchObject([{ holderCount: 20, limit: 20, waitingCalls: 3 }]);
  });
});

describe('a task that waits for a second permit', () => {
  const TIMEOUT_MS = 1_000;

  for (const [isOtherWaiting, expected] of [
    [true, [expect.stringMatching(/waits for itself .* weight/)]],
    [false, []],
  ] as const) {
    test(`is ${isOtherWaiting ? '' : 'not '}reported if the other holder waits: ${isOtherWaiting}`, async (scene) => {
      const { join, otherSession, path } = scene;
      // These znodes stand for another process, which the tracking of this one does not know.
      await otherSession.create(`${path}/permits/permit-`, null, { mode: 'ephemeralSequential', parents: true });
      const messages: string[] = [];
      const logger = { info: nothing, warn: (_: unknown, message: string) => void messages.push(message) };
      const { client } = join({ timeoutMs: TIMEOUT_MS, logger });
      const semaphore = new Semaphore(await client.session(), path, TWO);
      await semaphore.acquire();
      if (isOtherWaiting) await addDead(otherSession, path, 1);
      await expect(semaphore.acquire({ timeoutMs: 3 * TIMEOUT_MS })).rejects.toThrow('Timed out');
      expect(messages).toEqual(expected);
    });
  }

  test('is not suspected behind one long holder while the other permits change hands', async ({ join, path }) => {
    const { client, warnings } = join({ timeoutMs: TIMEOUT_MS });
    const session = await client.session();
    await acquire(session, path, 2);
    const work = async (): Promise<void> => {
      await using _ = await acquire(session, path, 2);
      await sleep(0.3 * TIMEOUT_MS);
    };
    await Promise.all(times(12, work));
    expect(warnings).toEqual([]);
  });
});

describe('with slow writes', () => {
  test('labelled calls of 2 s use 90 % of what locks would', async ({ join, path }) => {
    const [permits, writeMs, callMs] = [160, 50, 2_000];
    const stop = new AbortController();
    let [running, started] = [0, 0];
    const work = async (): Promise<void> => {
      running += 1;
      await sleep(callMs * (0.5 + ((started++ * 0.618) % 1)));
      running -= 1;
    };
    const loops: Promise<void>[] = [];
    for (const { client } of times(2, () => join())) {
      const session = await client.session();
      aroundCommits(session, (commit) => sleep(writeMs).then(commit));
      const owner = through(session);
      const loop = async (at: number): Promise<void> => {
        for (;;) await withPermit(owner, path, permits, work, { data: `caller ${at}`, signal: stop.signal });
      };
      loops.push(...times(permits, (at) => loop(at).catch(nothing)));
    }
    await sleep(1.5 * callMs);
    const samples: number[] = [];
    while (samples.length < 40) samples.push(await sleep(callMs / 37).then(() => running));
    stop.abort();
    await Promise.all(loops);
    const underLocks = (permits * callMs) / (callMs + writeMs);
    expect(samples.reduce((sum, each) => sum + each) / samples.length).toBeGreaterThan(0.9 * underLocks);
    expect(Math.max(...samples)).toBeLessThanOrEqual(permits);
  });

  test('a burst in many sessions at once costs few writes for the entries that they withdraw', async (scene) => {
    const [sessions, callsEach] = [await Promise.all(times(8, () => scene.join().client.session())), 25];
    let writes = 0;
    const bursts = sessions.map((session) => {
      aroundCommits(session, (commit) => commit().finally(() => (writes += 1)));
      const owner = through(session);
      return times(callsEach, () => withPermit(owner, scene.path, 30, () => sleep(20)));
    });
    await Promise.all(bursts.flat());
    expect(writes / (sessions.length * callsEach)).toBeLessThan(2.4);
  });

  test('a session withdraws its entries for spare permits that another got first', async (scene) => {
    const { join, other, otherSession, path } = scene;
    await addDead(otherSession, path, 1);
    const session = await join().client.session();
    afterJoin(session, () => addDead(otherSession, path, 7));
    const states = await Promise.all(times(9, () => stateOfAcquire(session, path, 10)));
    expect(states).toEqual(['ok', 'ok', ...times(7, () => 'blocked')]);
    expect(await countOf(other, `${path}/queue`)).toBe(8 + 1);
  });
});
