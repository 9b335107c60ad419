import { createClient, type Client, type Session, type WatchEvent } from '@zkl/client-sdk';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock, type Holding } from '@zkl/client-sdk/recipes/lock';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { setTimeout as delay } from 'node:timers/promises';
import { seedRange } from '@zkl/dev-tools/seeds';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { abandonHandles } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';

let cluster: Cluster;
let client: Client;
let a: Session;
let b: Session;
let c: Session;

beforeAll(async () => {
  // Keep empty containers: deleting a lock's empty parent would add a write in the middle of a
  // test.
  const timing = { emptyContainerMs: NEVER_MS };
  // These tests cover waiting with watches; `lock-turns.test.ts` covers `awaitTurn`.
  cluster = await Cluster.start(3, { timing, dependencies: { bounds: { supportsAwaitTurn: false } } });
  client = createClient({ endpoints: cluster.endpoints });
});

afterAll(async () => {
  abandonHandles(client);
  await client.close();
  await cluster[Symbol.asyncDispose]();
});

beforeEach(async () => {
  [a, b, c] = await Promise.all([client.session(), client.session(), client.session()]);
});

afterEach(async () => {
  await Promise.all([a.close(), b.close(), c.close()]);
});

async function placesOf(path: string): Promise<readonly string[]> {
  const { children } = await client.listChildren(path);
  return children.map(({ name }) => `${path}/${name}`);
}

async function untilPlaces(path: string, count: number): Promise<void> {
  await until(async () => ((await client.exists(path))?.numChildren ?? 0) === count);
}

/** Wraps a session to count the reads of a lock queue that are made through it. */
function counted(session: Session) {
  let looks = 0;
  let lists = 0;
  const counting = new Proxy(session, {
    get(target, name) {
      if (name === 'multiRead') lists += 1;
      if (name === 'multiRead' || name === 'exists') looks += 1;
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === 'function' ? (value.bind(target) as unknown) : value;
    },
  });
  return { session: counting, looks: () => looks, lists: () => lists };
}

describe('passing a lock to the next waiter', () => {
  it('each lock waiter reads the queue only once, however many waiters are ahead of it', async () => {
    const gate = await new Lock(a, '/hand-over').acquire();
    const waiting = [b, c, a, b, c].map(counted);
    const held: Promise<Holding>[] = [];
    for (const [index, { session }] of waiting.entries()) {
      held.push(new Lock(session, '/hand-over').acquire());
      await untilPlaces('/hand-over', index + 2);
    }
    await until(() => waiting.every(({ looks }) => looks() === 1));
    await gate.release();
    for (const next of held) await (await next).release();
    expect(waiting.map(({ looks }) => looks())).toEqual([1, 1, 1, 1, 1]);
    expect(waiting.map(({ lists }) => lists())).toEqual([0, 0, 0, 0, 0]);
  });

  it('a lock waiter waits for the holder if the queue entry directly before its own is missing', async () => {
    const path = '/gap';
    const first = await new Lock(a, path).acquire();
    await b.delete((await b.create(`${path}/lock-`, null, { mode: 'ephemeralSequential' })).path);
    const looking = counted(c);
    let isHeld = false;
    const third = new Lock(looking.session, path).acquire().finally(() => (isHeld = true));
    await until(() => looking.lists() === 1);
    await c.create('/after', null, { ifAbsent: true });
    expect(isHeld).toBe(false);
    await first.release();
    await (await third).release();
  });

  it('acquiring a free lock needs no read of the queue', async () => {
    const free = counted(a);
    const held = await new Lock(free.session, '/free').acquire();
    await held.release();
    expect((await new Lock(free.session, '/free').tryAcquire())?.signal.aborted).toBe(false);
    expect(free.looks()).toBe(0);
  });

  it('a lock waiter does not get the lock when its predecessor gives up while still waiting', async () => {
    const path = '/not-first';
    const first = await new Lock(a, path).acquire();
    const abort = new AbortController();
    const second = new Lock(b, path).acquire({ signal: abort.signal });
    await untilPlaces(path, 2);
    let isHeld = false;
    const third = new Lock(c, path).acquire().finally(() => (isHeld = true));
    await untilPlaces(path, 3);
    abort.abort(new Error('gave up'));
    await expect(second).rejects.toThrow('gave up');
    await untilPlaces(path, 2);
    // Write in the same session, so that all earlier watch events are delivered before the check.
    await c.create('/after', null, { ifAbsent: true });
    expect(isHeld).toBe(false);
    await first.release();
    await (await third).release();
  });

  it('a lock waiter reads the queue again if its predecessor is deleted without having marked itself as the holder', async () => {
    const path = '/by-hand';
    const first = await new Lock(a, path).acquire();
    const second = new Lock(b, path).acquire();
    await untilPlaces(path, 2);
    const looking = counted(c);
    const third = new Lock(looking.session, path).acquire();
    await untilPlaces(path, 3);
    await until(() => looking.looks() === 1);
    await first.release();
    const [place] = await second.then(() => placesOf(path));
    // Delete the queue entry without marking it as the holder's, as releases before 0.2 do.
    await client.delete(place!);
    await (await third).release();
    expect(looking.looks()).toBe(2);
  });

  it('a lock waiter whose queue entry was deleted is skipped and joins the queue again', async () => {
    const path = '/passed-by';
    const first = await new Lock(a, path).acquire();
    const second = new Lock(b, path).acquire();
    await untilPlaces(path, 2);
    const third = new Lock(c, path).acquire();
    await untilPlaces(path, 3);
    const places = (await placesOf(path)).toSorted();
    await client.delete(places[1]!);
    await first.release();
    const next = await third;
    await untilPlaces(path, 2);
    expect(next.signal.aborted).toBe(false);
    await next.release();
    expect((await second).token).toBeGreaterThan(next.token);
    await (await second).release();
  });

  it('a read-write lock admits consecutive readers together, and then the writer behind them', async () => {
    const path = '/readers';
    const writer = await new ReadWriteLock(a, path).acquireWrite();
    const readers = [b, c].map((session) => new ReadWriteLock(session, path).acquireRead());
    await untilPlaces(path, 3);
    let isWriting = false;
    const next = new ReadWriteLock(a, path).acquireWrite().finally(() => (isWriting = true));
    await untilPlaces(path, 4);
    await writer.release();
    const [one, other] = await Promise.all(readers);
    await other!.release();
    await a.create('/after', null, { ifAbsent: true });
    expect(isWriting).toBe(false);
    await one!.release();
    await (await next).release();
  });
});

describe('the number of writes that a recipe needs', () => {
  /** Counts the log entries that `work` causes, including those that it does not wait for. */
  async function writesOf(work: () => Promise<void>): Promise<bigint> {
    const { zxid: before } = await client.create('/counted', null, { ifAbsent: true });
    await work();
    return (await client.create('/counted', null, { ifAbsent: true })).zxid - before - 1n;
  }

  it.each<readonly [string, bigint, (path: string) => Promise<Holding>]>([
    ['a lock', 2n, (path) => new Lock(a, path).acquire()],
    ['a read lock', 2n, (path) => new ReadWriteLock(a, path).acquireRead()],
    ['a leadership', 2n, (path) => new LeaderElection(a, path).lead()],
    ['a permit', 3n, (path) => new Semaphore(a, path, 2).acquire()],
  ])('acquiring and releasing %s takes %i writes, even if its parent znodes are new', async (what, count, acquire) => {
    const path = `/writes/of/${what.replaceAll(' ', '-')}`;
    for (const _ of ['first', 'again']) {
      const writes = await writesOf(async () => (await acquire(path)).release());
      expect(writes).toBe(count);
    }
  });
});

describe('the parent znodes of a lock', () => {
  it('a lock checks its parent znodes once, and recreates them if they are deleted', async () => {
    // Until a session has its stream, its client reads the parents, which `counted` would not see.
    await a.transaction().create('/above').create('/above/it').commit();
    const asking = counted(a);
    for (const name of ['one', 'other'])
      await (await new Lock(asking.session, `/above/it/${name}`).acquire()).release();
    expect(asking.looks()).toBe(2);
    await client.deleteRecursive('/above');
    await using _held = await new Lock(asking.session, '/above/it/one').acquire();
    expect(await placesOf('/above/it/one')).toHaveLength(1);
  });

  it('a lock recreates its parent znodes if they are deleted right after it was used', async () => {
    const lock = new Lock(await client.session(), '/recent/lock');
    for (const removed of ['/recent/lock', '/recent']) {
      for (let turn = 0; turn < 3; turn += 1) await (await lock.acquire()).release();
      await client.deleteRecursive(removed);
      await using held = await lock.acquire();
      expect(await client.exists('/recent/lock')).toMatchObject({ czxid: held.token, numChildren: 1 });
    }
  });

  it("a lock does not create the client's missing chroot", async () => {
    await using rooted = createClient({ endpoints: cluster.endpoints, chroot: '/not-there' });
    const lock = new Lock(await rooted.session(), '/locks/one');
    await expect(lock.acquire()).rejects.toMatchObject({ code: 'NO_NODE' });
  });
});

describe('closing a watch', () => {
  it('closing a watch resolves forEach and stops the events', async () => {
    const events: WatchEvent[] = [];
    const watch = a.watch('/closed');
    const over = watch.forEach((event) => void events.push(event));
    await watch.ready();
    await a.create('/closed');
    watch.close();
    await a.delete('/closed');
    await over;
    expect(events.map(({ type }) => type)).toEqual(['created']);
  });
});

describe('the signal of a held lock', () => {
  it('the signal of a held lock reports why ownership ended, even if it is first read afterwards', async () => {
    const held = await new Lock(a, '/signal').acquire();
    await held.release();
    expect(held.signal.reason).toMatchObject({ message: 'Ownership was released by the holder' });
    const taken = await new Lock(a, '/signal').acquire();
    for (const place of await placesOf('/signal')) await client.delete(place);
    await until(() => taken.signal.aborted);
    expect(taken.signal.reason).toMatchObject({ message: "Ownership was lost: the holder's znode was deleted" });
    const lost = await new Lock(b, '/signal').acquire();
    await b.close();
    expect(lost.signal.aborted).toBe(true);
    await lost.release();
  });
});

/** Returns a seeded generator of pseudo-random numbers in [0, 1). */
function randomOf(seed: number): () => number {
  let state = seed;
  return () => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) | 0;
    return (state >>> 0) / 2 ** 32;
  };
}

/**
 * Returns the queue entries that were deleted with the holder mark although another entry was ahead
 * of them.
 */
function falseMarks(events: readonly WatchEvent[]): readonly string[] {
  const there = new Set<string>();
  const marks: string[] = [];
  const numberOf = (path: string): string => path.slice(-10);
  for (const event of events) {
    // Ignore the creation and deletion of the lock's parent znode.
    if (event.type === 'reset' || !event.path.includes('/lock-')) continue;
    if (event.type === 'created') there.add(event.path);
    if (event.type !== 'deleted') continue;
    there.delete(event.path);
    const isMarked = event.stat?.mzxid === event.zxid;
    if (isMarked && [...there].some((path) => numberOf(path) < numberOf(event.path))) marks.push(event.path);
  }
  return marks;
}

it.each(seedRange(4))(
  'lock waits aborted at random leave no queue entry, no second holder and no false holder mark (seed %i)',
  async (seed) => {
    const random = randomOf(seed);
    const path = `/random/${seed}`;
    await client.create('/random', null, { ifAbsent: true });
    const events: WatchEvent[] = [];
    const stop = new AbortController();
    const watch = client.watch(path, { scope: 'children', stat: true, signal: stop.signal });
    const watching = watch.forEach((event) => void events.push(event));
    await watch.ready();
    let holders = 0;
    let most = 0;
    const tokens: bigint[] = [];
    const hold = async (held: Holding): Promise<void> => {
      most = Math.max(most, (holders += 1));
      tokens.push(held.token);
      if (random() < 0.3) await delay(random() * 3);
      expect(held.signal.aborted).toBe(false);
      holders -= 1;
      // Some holders delete their queue entry without the holder mark, as clients of release 0.1
      // do.
      if (random() < 0.2) for (const place of await placeWith(path, held.token)) await client.delete(place);
      await held.release();
    };
    const call = async (session: Session): Promise<void> => {
      for (let times = 0; times < 25; times += 1) {
        const abort = new AbortController();
        const impatience = random();
        if (impatience < 0.4) setTimeout(() => abort.abort(), impatience * 20);
        const lock = new Lock(session, path, { data: 'somebody' });
        const acquiring = random() < 0.1 ? lock.tryAcquire() : lock.acquire({ signal: abort.signal });
        const held = await acquiring.catch((error: unknown) => {
          if (!abort.signal.aborted) throw error;
          return undefined;
        });
        if (held !== undefined) await hold(held);
      }
    };
    await Promise.all([a, b, c, a, b, c, a, b].map(call));
    expect(most).toBe(1);
    expect(tokens).toEqual([...tokens].sort((x, y) => Number(x - y)));
    await untilPlaces(path, 0);
    // The watching client has read that the queue is empty, so it has received all deletion events.
    expect(events.some((event) => event.type === 'deleted' && event.stat?.mzxid === event.zxid)).toBe(true);
    expect(falseMarks(events)).toEqual([]);
    stop.abort();
    await expect(watching).rejects.toMatchObject({ code: 'ABORTED' });
  },
);

async function placeWith(path: string, token: bigint): Promise<readonly string[]> {
  const { children } = await client.listChildren(path, { withStat: true });
  return children.filter(({ stat }) => stat?.czxid === token).map(({ name }) => `${path}/${name}`);
}
