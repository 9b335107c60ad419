/** The failures of single steps: joining a queue, reading it, waiting, and releasing a lock. */
import {
  acquireLease,
  claim,
  fencedSet,
  Group,
  LeaderElection,
  Lock,
  MultiLock,
  ReadWriteLock,
  releaseLease,
  Semaphore,
  withLock,
  ZklError,
  type HeldLease,
  type Session,
} from '@zkl/client-sdk';
import { describe, expect, vi } from 'vitest';
import { sleep } from '../races/stopped-clock.ts';
import {
  BUSY,
  DENIED,
  denyMultiRead,
  entriesBelow,
  expire,
  failTransactions,
  RETRY_MS,
  settle,
  stateOf,
  useScenes,
} from './scene.ts';

const test = useScenes();

describe('a join', () => {
  for (const [outcome, state] of [
    ['unknown', 'closed'],
    ['rejected', 'connected'],
  ] as const) {
    test(`whose outcome is ${outcome} leaves its session ${state}`, async ({ other, path }) => {
      await using session = await other.session();
      await other.create(path);
      const lock = new Lock(session, `${path}/lock`);
      for (let count = 0; count < 2; count++) await (await lock.acquire()).release();
      const error = new ZklError({ code: 'TIMEOUT', message: 'No reply', outcome });
      failTransactions(session, [error]);
      await expect(lock.acquire()).rejects.toBe(error);
      expect(session.state).toBe(state);
    });
  }

  for (const below of ['', '/deep/lock']) {
    test(`recreates the deleted znodes of a lock at depth ${below.split('/').length}`, async ({
      other,
      otherSession,
      path,
    }) => {
      const lock = new Lock(otherSession, path + below);
      for (const uses of [1, 2, 1]) {
        for (let count = 0; count < uses; count++) await (await lock.acquire()).release();
        expect(await other.exists(lock.path)).toBeDefined();
        await other.deleteRecursive(path);
      }
    });
  }

  test('does not create a missing chroot', async ({ join, other, path }) => {
    const { client } = join({ chroot: path });
    for (const lock of ['/lock', '/deep/lock']) {
      expect(await stateOf(withLock(client, lock, vi.fn()))).toBe('NO_NODE');
      expect(await stateOf(acquireLease(client, lock, { ttlMs: 1_000 }))).toBe('NO_NODE');
      expect(await stateOf(claim(client, lock, { keepMs: 3_600_000 }))).toBe('NO_NODE');
    }
    expect(await other.exists(path)).toBeUndefined();
  });

  test('of a try succeeds although other children change after each read', async ({ other, path }) => {
    await using session = await other.session();
    await other.create(path);
    const list = session.listChildren.bind(session);
    vi.spyOn(session, 'listChildren').mockImplementation((...args) =>
      list(...args).finally(() => other.transaction().create(`${path}/note`).delete(`${path}/note`).commit()),
    );
    expect(await new Lock(session, path).tryAcquire()).toBeDefined();
  });

  test('of a try succeeds if a holder comes and goes after its read', async ({ other, path }) => {
    await using session = await other.session();
    const list = session.listChildren.bind(session);
    vi.spyOn(session, 'listChildren').mockImplementationOnce((...args) =>
      list(...args).finally(() => withLock(other, path, vi.fn())),
    );
    expect(await new Lock(session, path).tryAcquire()).toBeDefined();
  });
});

describe('a refused read is not taken for a free lock', () => {
  const deny = (method: 'exists' | 'listChildren') => (session: Session) =>
    vi.spyOn(session, method).mockImplementation(() => {
      throw DENIED;
    });
  type Call = (session: Session, path: string) => Promise<unknown>;
  const write: Call = (session, path) => new ReadWriteLock(session, path).acquireWrite();
  const permit: Call = (session, path) => new Semaphore(session, path, 1).acquire();
  const rows: readonly [name: string, hold: Call, call: Call, refuse: (session: Session) => unknown][] = [
    ['a try', write, (session, path) => new Lock(session, path).tryAcquire(), deny('listChildren')],
    ['leader()', write, (session, path) => new LeaderElection(session, path).leader(), deny('listChildren')],
    ['a reader', write, (session, path) => new ReadWriteLock(session, path).acquireRead(), denyMultiRead],
    ['a writer', write, write, deny('exists')],
    ['a semaphore', permit, permit, denyMultiRead],
    ['fencedSet', write, (session, path) => fencedSet(session, path, '', 1n), denyMultiRead],
  ];
  for (const [name, hold, call, refuse] of rows) {
    test(`by ${name}`, async ({ other, otherSession, path }) => {
      await hold(otherSession, path);
      await using session = await other.session();
      refuse(session);
      await expect(call(session, path)).rejects.toBe(DENIED);
      await settle();
      expect(await entriesBelow(other, path)).toHaveLength(1);
    });
  }
});

describe('a release', () => {
  test('that is refused is reported once, and repeated until it succeeds', async ({ join, other, path }) => {
    const { client, warnings } = join();
    const session = await client.session();
    const held = await new Lock(session, path).acquire();
    failTransactions(session, [DENIED, DENIED]);
    await expect(held.release()).rejects.toBe(DENIED);
    await withLock(other, path, vi.fn());
    expect(warnings).toEqual(['recipe_failed']);
  });

  test('after a wait succeeds although its first transaction is refused', async ({ other, path }) => {
    await using session = await other.session();
    const lock = new ReadWriteLock(session, path);
    const [first, waiting] = [await lock.acquireWrite(), lock.acquireWrite()];
    await settle();
    await first.release();
    const second = await waiting;
    failTransactions(session, [DENIED]);
    await second.release();
    expect(await entriesBelow(other, path)).toEqual([]);
  });

  for (const [end, losses] of [
    ['deletion', 1],
    ['expiry', 1],
    ['close of the session', 0],
    ['close of the client', 0],
  ] as const) {
    test(`succeeds after the ${end}, for which ${losses} losses are logged`, async ({ cluster, join, other, path }) => {
      const { client, warnings } = join();
      const session = await client.session();
      const held = await new Lock(session, path).acquire();
      if (end === 'deletion') await other.deleteRecursive(path);
      else if (end === 'expiry') await expire(cluster, session);
      else if (end === 'close of the client') await Promise.all([client.close(), held.release()]);
      else await session.close();
      await settle();
      const logged = (): string[] => warnings.filter((event) => event === 'lock_lost' || event === 'recipe_failed');
      expect(logged()).toHaveLength(losses);
      await held.release();
      expect(logged()).toEqual(Array(losses).fill('lock_lost'));
    });
  }

  test('of a lease that is granted during the close is completed', async ({ join, other, path }) => {
    const own = join();
    await acquireLease(own.client, `${path}-connected`, { ttlMs: 60_000 });
    const acquiring = stateOf(acquireLease(own.client, path, { ttlMs: 60_000 }));
    own.hold();
    await sleep(1);
    const closing = own.client.close();
    own.release();
    expect([await acquiring, await stateOf(closing)]).toEqual(['CLIENT_CLOSED', 'ok']);
    await settle();
    expect(await entriesBelow(other, path)).toEqual([]);
  });

  test('of a lease is completed by a closing client', async ({ join, other, path }) => {
    const { lease } = (await acquireLease(other, path, { ttlMs: 60_000 })) as HeldLease;
    const { client } = join();
    await Promise.all([releaseLease(client, lease), client.close()]);
    expect(await entriesBelow(other, path)).toEqual([]);
  });
});

describe('a lock', () => {
  test('is not entered again after its loss, but after the next acquisition', async ({ other, otherSession, path }) => {
    const lock = new Lock(otherSession, path, { reentrant: true });
    const lost = await lock.acquire();
    await other.deleteRecursive(path);
    await settle();
    const next = await lock.acquire();
    expect(next.token).toBeGreaterThan(lost.token);
    await lost.release();
    expect((await lock.tryAcquire())?.token).toBe(next.token);
    expect(await stateOf(lock.acquire({ timeout: 1 } as object))).toBe('BAD_ARGUMENTS');
    expect(await new Lock(otherSession, path, { reentrant: true }).tryAcquire()).toBeUndefined();
  });

  test('is not re-entrant by default', async ({ otherSession, path }) => {
    const lock = new Lock(otherSession, path);
    await using _ = await lock.acquire();
    expect(await lock.tryAcquire()).toBeUndefined();
  });

  test('is not granted to a session that ends while its watches lag', async ({ join, other, path }) => {
    const { client, sockets } = join();
    await client.mirror(path);
    const session = await client.session();
    await session.exists('/');
    sockets[0]!.pause();
    await other.create(path);
    const acquiring = new Lock(session, path).acquire();
    expect(await stateOf(acquiring)).toBe('blocked');
    await session.close();
    sockets[0]!.resume();
    expect(await stateOf(acquiring)).toBe('SESSION_EXPIRED');
  });

  test('that times out behind a holder has no cause', async ({ other, otherSession, path }) => {
    await new Lock(otherSession, path).acquire();
    const waiting = withLock(other, path, vi.fn(), { timeoutMs: 0 });
    await expect(waiting).rejects.toHaveProperty('name', 'TimeoutError');
    await expect(waiting).rejects.not.toHaveProperty('cause');
  });

  test('that times out during retries has their error as its cause', async ({ join, path }) => {
    const { client } = join();
    const open = vi.spyOn(client, 'session').mockRejectedValue(BUSY);
    await expect(withLock(client, path, vi.fn(), { timeoutMs: 10 })).rejects.toHaveProperty('cause', BUSY);
    // The attempts would keep the process alive.
    await sleep(1_500);
    open.mockClear();
    await sleep(RETRY_MS);
    expect(open).not.toHaveBeenCalled();
  });
});

test('a MultiLock is lost with any lock, and reports a refused release', async ({ other, path }) => {
  await using session = await other.session();
  const held = await new MultiLock(session, [`${path}/a`, `${path}/b`]).acquire();
  await other.deleteRecursive(`${path}/b`);
  await settle();
  expect(held.signal.aborted).toBe(true);
  failTransactions(session, [DENIED]);
  await expect(held.release()).rejects.toBe(DENIED);
});

describe('a view that cannot be opened', () => {
  const full = new ZklError({ code: 'TOO_MANY_WATCHES', message: 'Full', outcome: 'rejected', retryable: true });
  for (const error of [DENIED, full]) {
    test(`is retried after a pause, but not after ${error.code}`, async ({ other, path }) => {
      vi.spyOn(other, 'mirror').mockRejectedValueOnce(BUSY).mockRejectedValueOnce(error);
      const following = new Group(other, path).follow();
      expect(await stateOf(following)).toBe('blocked');
      await expect(following).rejects.toBe(error);
    });
  }

  test('is given up when the client closes', async ({ join, path }) => {
    const { client } = join();
    vi.spyOn(client, 'mirror').mockRejectedValueOnce(BUSY).mockRejectedValue(DENIED);
    const following = new Group(client, path).follow();
    await stateOf(following);
    await client.close();
    expect(await stateOf(following)).toBe('CLIENT_CLOSED');
  });
});

describe('a wait behind a handle of the same client', () => {
  const timeoutMs = 200;

  test("is reported after the client's timeout, once for each holder", async ({ join, path }) => {
    const { client, warnings } = join({ timeoutMs });
    const lock = new Lock(await client.session(), path);
    await lock.acquire();
    await stateOf(lock.acquire({ timeoutMs: timeoutMs / 2 }));
    await stateOf(lock.acquire());
    await sleep(timeoutMs - 60);
    expect(warnings).toEqual([]);
    await sleep(timeoutMs);
    expect(warnings).toEqual(['waits_for_itself']);
    await stateOf(lock.acquire());
    await sleep(2 * timeoutMs);
    expect(warnings).toHaveLength(1);
  });

  test('is reported although an earlier wait has ended', async ({ join, path }) => {
    const { client, warnings } = join({ timeoutMs });
    const lock = new Lock(await client.session(), path);
    await lock.acquire();
    await stateOf(lock.acquire({ timeoutMs: 10 }));
    await stateOf(lock.acquire());
    await sleep(timeoutMs);
    expect(warnings).toEqual(['waits_for_itself']);
  });

  test('is not reported if it began before the acquisition', async ({ join, path }) => {
    const { client, warnings } = join({ timeoutMs });
    const lock = new Lock(await client.session(), path);
    const first = await lock.acquire();
    await Promise.all([stateOf(lock.acquire()), stateOf(lock.acquire())]);
    await first.release();
    await sleep(3 * timeoutMs);
    expect(warnings).toEqual([]);
  });

  test('is not reported for the candidates of an election', async ({ join, path }) => {
    const { client, warnings } = join({ timeoutMs });
    const election = new LeaderElection(await client.session(), path);
    await election.lead();
    await stateOf(election.lead());
    await sleep(timeoutMs);
    expect(warnings).toEqual([]);
  });
});
