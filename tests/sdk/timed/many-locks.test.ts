import { withLock, type NodeClientOptions } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { startTestCluster } from '@zkl/testing';
import { describe, expect, it as plainIt, vi } from 'vitest';
import { ZklWatch } from '../../../packages/client-sdk/src/client/watch/zkl-watch.ts';
import { hashSynchronously, stopClock } from '../races/stopped-clock.ts';
import {
  Clients,
  overflowHistory,
  refusal,
  settle,
  SHORT_HISTORY,
  sleep,
  timedTests,
  withTimers,
} from './timed-test.ts';

const WATCHES_MAX = 4;
/** Beyond the limit, these locks need two multi-reads. */
const COUNT = 140;
const LAST = COUNT - 1;
const LIMITS = { watchesPerStreamMax: WATCHES_MAX };
/** One round of the poll. */
const ROUND_MS = 1_000;

const roomOf = (index: number): string => `/rooms/${index}`;

interface HoldOptions {
  readonly pathOf?: (index: number) => string;
  readonly count?: number;
  readonly client?: Partial<NodeClientOptions>;
  /** The watches that the application first opens, on the session and on the client. */
  readonly ownWatches?: number;
}

/** Holds the locks in one session. Resolves between two rounds, once each has been read. */
async function hold(clients: Clients, { pathOf = roomOf, count = COUNT, ownWatches = 0, ...rest }: HoldOptions = {}) {
  const client = clients.client(rest.client);
  const session = await client.session();
  const own = [session, client].flatMap((via) => Array.from({ length: ownWatches }, (_, at) => via.watch(`/w${at}`)));
  await Promise.all(own.map((watch) => watch.ready()));
  const held = await Promise.all(Array.from({ length: count }, (_, at) => new Lock(session, pathOf(at)).acquire()));
  await sleep(1.5 * ROUND_MS);
  const [reads, watches] = [vi.spyOn(session, 'multiRead'), vi.spyOn(session, 'watch')];
  const queries = vi.spyOn(ZklWatch.prototype, 'steps');
  return {
    client,
    session,
    own,
    held,
    reads,
    lost: () => held.flatMap(({ signal }, index) => (signal.aborted ? [index] : [])),
    entryOf: async (index: number) => `${pathOf(index)}/${(await clients.childrenOf(pathOf(index)))[0]}`,
    /** Calls `step` before each round, and counts the requests of the rounds. */
    rounds: async (roundCount: number, step?: () => Promise<unknown>) => {
      for (const spy of [reads, watches, queries]) spy.mockClear();
      for (let round = 0; round < roundCount; round++) await Promise.all([step?.(), sleep(ROUND_MS)]);
      const znodesRead = reads.mock.calls.reduce((sum, [items]) => sum + items.length, 0);
      return { znodesRead, watches: watches.mock.calls.length, queries: queries.mock.calls.length };
    },
  };
}

describe('locks beyond the limit on watches', () => {
  const it = timedTests({ limits: LIMITS });

  for (const count of [COUNT, 3 * COUNT]) {
    it(
      `cost two reads and one watch a second if there are ${count}, and are logged once`,
      { tags: 'slow' },
      async (clients) => {
        const { rounds, lost } = await hold(clients, { count });
        expect(await rounds(3)).toEqual({ znodesRead: 6, watches: 3, queries: 0 });
        expect(await rounds(3, () => clients.admin.put('/rooms/busy', ''))).toEqual({
          znodesRead: 6,
          watches: 3,
          queries: 3,
        });
        expect([lost(), clients.logged('watch_limit_reached')]).toEqual([[], 1]);
      },
    );
  }

  const situations: Record<string, HoldOptions> = {
    'under one parent': {},
    'under unrelated parents': { pathOf: (index) => `/${'r'.repeat(1 + (index % 3))}/${index}` },
    'whose watches the application has used up': { ownWatches: WATCHES_MAX },
    'with long paths': { pathOf: (index) => `/${'long'.repeat(200)}/${index}` },
  };
  for (const [name, options] of Object.entries(situations)) {
    it(
      `${name} notice each kind of deletion in one round, and read only those znodes`,
      { tags: 'slow' },
      async (clients) => {
        const { admin } = clients;
        const { rounds, lost, entryOf, own } = await hold(clients, options);
        const [deleted, replaced, orphaned] = await Promise.all([50, 51, LAST].map(entryOf));
        await admin.delete(deleted!);
        await admin.transaction().delete(replaced!).create(replaced!, null).commit();
        await admin.deleteRecursive(orphaned!.slice(0, orphaned!.lastIndexOf('/')));
        expect(await rounds(1)).toEqual({ znodesRead: 2 + 3, watches: 1, queries: 1 });
        expect(lost()).toEqual([50, 51, LAST]);
        expect(own.every((watch) => watch.isCurrent)).toBe(true);
      },
    );
  }

  it('do the same without a stream, where they rarely ask for a watch', async (clients) => {
    const { rounds, lost } = await hold(clients, { client: { stream: false } });
    const requests = await rounds(1, () => clients.admin.deleteRecursive(roomOf(LAST)));
    expect([requests, lost()]).toEqual([{ znodesRead: 2, watches: 0, queries: 1 }, [LAST]]);
  });

  it('notice the deletion of an ancestor of their common parent', { tags: 'slow' }, async (clients) => {
    const { rounds, lost } = await hold(clients, { pathOf: (index) => `/top/rooms/${index}` });
    await rounds(1, () => clients.admin.deleteRecursive('/top'));
    expect(lost()).toHaveLength(COUNT);
    expect(await rounds(2)).toEqual({ znodesRead: 0, watches: 0, queries: 0 });
  });

  it('notice a deletion before their first round', { tags: 'slow' }, async (clients) => {
    const { session, rounds } = await hold(clients);
    const late = await new Lock(session, '/elsewhere').acquire();
    await sleep(100);
    await rounds(1, () => clients.admin.deleteRecursive('/elsewhere'));
    expect(late.signal.aborted).toBe(true);
  });

  it(
    'notice the deletion of a later lock outside the common parent of the earlier ones',
    { tags: 'slow' },
    async (clients) => {
      const { session, rounds } = await hold(clients);
      await rounds(2, () => clients.admin.put('/rooms/busy', ''));
      const late = await new Lock(session, '/elsewhere').acquire();
      await rounds(2);
      await rounds(1, () => clients.admin.deleteRecursive('/elsewhere'));
      expect(late.signal.aborted).toBe(true);
    },
  );

  it(
    'are all read, and ever fewer events are requested, while their subtree has many deletions',
    { tags: 'slow' },
    async (clients) => {
      const { admin } = clients;
      const { rounds, lost } = await hold(clients);
      const churn = async (): Promise<void> => {
        await Promise.all(Array.from({ length: COUNT }, (_, index) => admin.put(`/rooms/other/${index}`, '')));
        await admin.deleteRecursive('/rooms/other');
      };
      await rounds(1, () => churn().then(() => admin.deleteRecursive(roomOf(LAST))));
      expect(lost()).toEqual([LAST]);
      expect((await rounds(4, churn)).queries).toBe(1);
    },
  );

  it('ask only once for the deletions in a subtree that the caller may not read', { tags: 'slow' }, async (clients) => {
    const { rounds, lost } = await hold(clients);
    vi.spyOn(ZklWatch.prototype, 'steps').mockImplementation(() => {
      throw refusal('NO_AUTH');
    });
    expect((await rounds(4, () => clients.admin.put('/busy', ''))).queries).toBe(1);
    await rounds(1, () => clients.admin.deleteRecursive(roomOf(LAST)));
    expect(lost()).toEqual([LAST]);
  });

  it('are read again after a retryable error, although nothing has changed since', async (clients) => {
    const { rounds, lost, reads } = await hold(clients);
    await clients.admin.deleteRecursive(roomOf(LAST));
    reads.mockRejectedValue(refusal('THROTTLED', true));
    await rounds(1);
    expect(lost()).toEqual([]);
    reads.mockReset();
    await rounds(1);
    expect(lost()).toEqual([LAST]);
  });

  for (const stream of [true, false]) {
    it(
      `stay held, and notice a deletion, while their client closes (stream: ${stream})`,
      { tags: 'slow' },
      async (clients) => {
        const { admin } = clients;
        const client = clients.client({ stream, drainTimeoutMs: 60_000 });
        const saved = Promise.withResolvers<void>();
        const outcomes = Promise.allSettled(
          Array.from({ length: COUNT }, (_, index) => withLock(client, roomOf(index), () => saved.promise)),
        );
        await sleep(2.5 * ROUND_MS);
        const closing = client.close();
        await Promise.all([admin.put('/rooms/busy', ''), sleep(ROUND_MS)]);
        await Promise.all([admin.deleteRecursive(roomOf(LAST)), sleep(ROUND_MS)]);
        saved.resolve();
        const lost = (await outcomes).flatMap(({ status }, index) => (status === 'rejected' ? [index] : []));
        expect(lost).toEqual([LAST]);
        await closing;
      },
    );
  }

  it('get their watches in one round when there is space, and then notice a deletion at once', async (clients) => {
    const { rounds, held } = await hold(clients);
    await Promise.all(held.slice(0, -WATCHES_MAX).map((holding) => holding.release()));
    expect((await rounds(1)).watches).toBe(WATCHES_MAX);
    expect(await rounds(2)).toEqual({ znodesRead: 0, watches: 0, queries: 0 });
    await clients.admin.deleteRecursive(roomOf(LAST));
    await settle();
    expect(held[LAST]!.signal.aborted).toBe(true);
  });
});

describe('locks beyond the limit on watches, without a usable change history,', () => {
  describe('because it is too short,', () => {
    const it = timedTests({ limits: { ...LIMITS, ...SHORT_HISTORY.limits } });

    it('notice a deletion in one round', { tags: 'slow' }, async (clients) => {
      const { rounds, lost } = await hold(clients);
      await rounds(1, () => clients.admin.deleteRecursive(roomOf(LAST)).then(() => overflowHistory(clients.admin)));
      expect(lost()).toEqual([LAST]);
    });
  });

  describe('because the server has no watch left,', () => {
    const it = timedTests({ limits: { watchesMax: WATCHES_MAX } });

    it('notice a deletion in one round, and are not read while the cluster is idle', async (clients) => {
      const { rounds, lost } = await hold(clients);
      await rounds(1, () => clients.admin.deleteRecursive(roomOf(50)));
      expect(lost()).toEqual([50]);
      expect(await rounds(2)).toEqual({ znodesRead: 4, watches: 2, queries: 0 });
    });
  });
});

describe('locks beyond the limit on watches, on three servers,', () => {
  function it(name: string, test: (clients: Clients) => Promise<void>): void {
    plainIt(name, { tags: 'slow' }, async () => {
      if (vi.isFakeTimers()) hashSynchronously();
      else stopClock();
      const timing = { tickMs: 50, heartbeatMs: 200, electionTimeoutMs: 1_000 };
      const cluster = await withTimers(startTestCluster({ servers: 3, server: { timing, limits: LIMITS } }));
      const clients = new Clients(cluster, '/');
      await withTimers(test(clients)).finally(() => withTimers(clients.close().then(() => cluster.close())));
    });
  }

  it('notice a deletion that happened while the client was cut off', async (clients) => {
    const { client, session, rounds, lost } = await hold(clients);
    await rounds(1, () => clients.admin.put('/busy', ''));
    clients.cluster.isolate(client);
    await rounds(2, () => clients.admin.deleteRecursive(roomOf(LAST)).catch(() => undefined));
    clients.cluster.heal();
    await session.exists('/');
    await rounds(1);
    expect(lost()).toEqual([LAST]);
  });

  it('notice a deletion just before the leader dies, and keep the others', async (clients) => {
    const { session, rounds, lost } = await hold(clients);
    await rounds(1, () => clients.admin.put('/busy', ''));
    await clients.admin.deleteRecursive(roomOf(LAST));
    await clients.cluster.killLeader();
    await session.exists('/');
    await rounds(1);
    expect(lost()).toEqual([LAST]);
  });

  it('notice a deletion half a second later if the query of the change history gets no response', async (clients) => {
    const { rounds, lost } = await hold(clients);
    vi.spyOn(ZklWatch.prototype, 'onBatch').mockReturnValue();
    await rounds(1, () => clients.admin.deleteRecursive(roomOf(LAST)));
    await sleep(ROUND_MS / 2);
    expect(lost()).toEqual([LAST]);
  });
});
