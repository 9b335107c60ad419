/**
 * Tests of turns, where the server notifies a lock waiter that its entry is first, and of the
 * fallback to watches.
 */
import { createClient, type Client, type Session } from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock, type Holding } from '@zkl/client-sdk/recipes/lock';
import { sample } from '@zkl/dev-tools/sample';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { abandonHandles, Cleanup } from '../../support/cleanup.ts';
import { Cluster, startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3);
  client = createClient({ endpoints: cluster.endpoints });
  // A client with a watch stays on the leader. Otherwise its first wait could move its streams.
  await client.watch('/unrelated').ready();
});

afterAll(async () => {
  abandonHandles(client);
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

function roundTrip(session: Session): Promise<unknown> {
  return session.exists('/', { consistency: 'linearizable' });
}

/** Opens a session that records the names of the methods that are called on it. */
async function spiedSession(owner = client, hidden?: string) {
  const target = await owner.session();
  await roundTrip(target);
  const calls: (string | symbol)[] = [];
  // Recipes ask for turns through the session's internals, which bypass the proxy.
  const internals = target as unknown as { awaitTurn(): unknown };
  const awaitTurn = internals.awaitTurn.bind(target);
  internals.awaitTurn = () => (hidden === 'awaitTurn' ? undefined : (calls.push('awaitTurn'), awaitTurn()));
  const session: Session = new Proxy(target, {
    get(_, name) {
      if (name === hidden) return undefined;
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== 'function') return value;
      calls.push(name);
      return value.bind(target) as unknown;
    },
  });
  return { session, count: (name: string) => calls.filter((each) => each === name).length };
}

/** Starts an acquisition, and resolves once the server has processed its join. */
async function enqueue(path: string, acquire?: (session: Session) => Promise<Holding>, owner = client) {
  const { session, count } = await spiedSession(owner);
  const before = (await owner.exists(path))!.numChildren;
  // Counted up to the acquisition, because a holder soon starts to watch its own entry.
  let watchesAndListings: number | undefined;
  const held = (acquire?.(session) ?? new Lock(session, path).acquire()).finally(() => {
    watchesAndListings = count('watch') + count('multiRead');
  });
  await until('the entry to exist', async () => (await session.exists(path))?.numChildren === before + 1);
  // A wrong notification would arrive before the reply, and settle `held` before the second one.
  const isHolding = async (): Promise<boolean> => {
    await roundTrip(session);
    await roundTrip(session);
    return watchesAndListings !== undefined;
  };
  return { session, held, isHolding, count, cost: () => watchesAndListings };
}

async function hold(path: string, owner = client): Promise<Holding> {
  return new Lock(await owner.session(), path).acquire();
}

it.each<[string, (session: Session, path: string) => Promise<Holding>]>([
  ['lock', (session, path) => new Lock(session, path).acquire()],
  ['election', (session, path) => new LeaderElection(session, path).lead()],
])('server notifications hand the %s to the waiters in order, without a watch or a listing', async (name, acquire) => {
  const path = `/${name}`;
  const first = await hold(path);
  const second = await enqueue(path, (session) => acquire(session, path));
  const third = await enqueue(path, (session) => acquire(session, path));
  expect(await second.isHolding()).toBe(false);
  await first.release();
  await second.held;
  expect(await third.isHolding()).toBe(false);
  await second.session.close();
  await (await third.held).release();
  expect([second.cost(), third.cost()]).toEqual([0, 0]);
});

it('a lock waiter keeps waiting when the waiter ahead of it leaves', async () => {
  const first = await hold('/left');
  const second = await enqueue('/left');
  const third = await enqueue('/left');
  await Promise.all([expect(second.held).rejects.toMatchObject({ code: 'SESSION_EXPIRED' }), second.session.close()]);
  expect(await third.isHolding()).toBe(false);
  await first.release();
  await (await third.held).release();
});

it('a lock holder that was notified by the server is aborted when its entry is deleted', async () => {
  const first = await hold('/deleted');
  const second = await enqueue('/deleted');
  await first.release();
  const held = await second.held;
  await client.deleteRecursive('/deleted');
  await until('the signal to be aborted', () => held.signal.aborted);
});

it("a lock waiter joins the queue again if its entry is deleted together with the holder's", async () => {
  await hold('/again');
  const second = await enqueue('/again');
  const { zxid } = await client.deleteRecursive('/again');
  expect((await second.held).token).toBeGreaterThan(zxid);
});

it.each(['_c_1234-lock-', 'lock-1-', 'write-'].slice(0, sample(1, Infinity)))(
  'a lock waiter waits for an earlier entry with the prefix %s',
  async (prefix) => {
    const path = `/foreign${prefix}`;
    const first = await hold(path);
    await using other = await client.session();
    const foreign = await other.create(`${path}/${prefix}`, null, { mode: 'ephemeralSequential' });
    const waiter = await enqueue(path);
    await first.release();
    expect(await waiter.isHolding()).toBe(false);
    await client.delete(foreign.path);
    await (await waiter.held).release();
  },
);

it('a lock keeps its order when another kind of client adds a queue entry between two waiters', async () => {
  const first = await hold('/between');
  const second = await enqueue('/between');
  await using other = await client.session();
  const foreign = await other.create('/between/lock-1-', null, { mode: 'ephemeralSequential' });
  const third = await enqueue('/between');
  await first.release();
  await (await second.held).release();
  expect(await third.isHolding()).toBe(false);
  await client.delete(foreign.path);
  await (await third.held).release();
});

it(
  'a lock has one holder at a time among waiters that use turns and waiters that use watches',
  { tags: 'slow' },
  async () => {
    let holders = 0;
    const tokens: bigint[] = [];
    const contend = async (hidden: string | undefined): Promise<void> => {
      const { session } = await spiedSession(client, hidden);
      for (let times = 0; times < 15; times += 1) {
        const held = await new Lock(session, '/mixed').acquire();
        expect((holders += 1)).toBe(1);
        tokens.push(held.token);
        await roundTrip(session);
        holders -= 1;
        await held.release();
      }
    };
    await Promise.all([undefined, 'awaitTurn', undefined, undefined, 'awaitTurn', 'awaitTurn'].map(contend));
    expect(tokens).toEqual(tokens.toSorted((a, b) => Number(a - b)));
  },
);

it('a waiter is notified even if the earlier locks of its session were free', async () => {
  const { session, count } = await spiedSession();
  const lock = new Lock(session, '/sometimes');
  const first = await lock.acquire();
  const second = lock.acquire();
  await first.release();
  await (await second).release();
  expect(count('awaitTurn')).toBe(2);
});

it('requests for turns do not count against the limits on reads', async () => {
  await using own = createClient({ endpoints: cluster.endpoints, readsInFlightMax: 1, readsQueuedMax: 0 });
  const { session, count } = await spiedSession(own);
  await (await new Lock(session, '/free').acquire()).release();
  const locks = ['/free-1', '/free-2'].map((path) => new Lock(session, path).acquire());
  expect(count('awaitTurn')).toBe(3);
  await Promise.all([roundTrip(session), ...locks]);
  await session.close();
});

it('a lock waiter counts against limits.watchesMax while it waits', { tags: 'slow' }, async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startServer(cleanup, { limits: { watchesMax: 1 } });
  await using own = createClient({ endpoints: [baseUrl] });
  await using holder = await own.session();
  await holder.transaction().create('/limit').create('/limit/lock-', null, { mode: 'ephemeralSequential' }).commit();
  const abort = new AbortController();
  const waiter = await enqueue(
    '/limit',
    (session) => new Lock(session, '/limit').acquire({ signal: abort.signal }),
    own,
  );
  await expect(own.watch('/other').ready()).rejects.toMatchObject({ code: 'TOO_MANY_WATCHES' });
  await expect(hold('/limit', own)).rejects.toMatchObject({ code: 'TOO_MANY_WATCHES' });
  abort.abort(new Error('gave up'));
  await expect(waiter.held).rejects.toThrow('gave up');
  await until('the waiters to leave', async () => (await own.exists('/limit'))?.numChildren === 1);
  await own.watch('/other').ready();
});

it('a lock waiter falls back to watches when its server stops', async () => {
  const first = await hold('/failover');
  const second = await enqueue('/failover');
  await cluster.stop([cluster.leaderId]);
  await until('the waiter to use watches', () => second.count('watch') > 0);
  expect(await second.isHolding()).toBe(false);
  await first.release();
  await (await second.held).release();
});
