import { createClient, type Client, type Session } from '@zkl/client-sdk';
import { Barrier } from '@zkl/client-sdk/recipes/barrier';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock, type AcquireOptions, type Holding } from '@zkl/client-sdk/recipes/lock';
import { PersistentEphemeral } from '@zkl/client-sdk/recipes/persistent-ephemeral';
import { enqueue, Queue } from '@zkl/client-sdk/recipes/queue';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { runOnce } from '@zkl/client-sdk/recipes/run-once';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { AsyncLocalStorage, createHook } from 'node:async_hooks';
import { getEventListeners } from 'node:events';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { abandonHandles } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { failure } from '../support.ts';

let cluster: Cluster;
let client: Client;
let a: Session;
let b: Session;
let c: Session;

beforeAll(async () => {
  cluster = await Cluster.start(3);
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

async function childrenOf(path: string): Promise<readonly string[]> {
  const names: string[] = [];
  for await (const { name } of client.children(path)) names.push(name);
  return names;
}

/** Returns the path of the znode that represents a held lock, permit or queue item. */
async function heldAt(path: string, { token }: Holding): Promise<string | undefined> {
  for await (const event of client.watch(path, { scope: 'subtree', snapshot: true }))
    if (event.type === 'reset') return event.nodes.find(({ stat }) => stat.czxid === token)?.path;
  return undefined;
}

/** Functions that each acquire something exclusive at a path, one for each recipe. */
const takers: readonly (readonly [
  string,
  (session: Session, path: string, options: AcquireOptions) => Promise<Holding>,
])[] = [
  ['a lock', (session, path, options) => new Lock(session, path).acquire(options)],
  ['a write lock', (session, path, options) => new ReadWriteLock(session, path).acquireWrite(options)],
  ['a semaphore', (session, path, options) => new Semaphore(session, path, 1).acquire(options)],
  ['a leadership', (session, path, options) => new LeaderElection(session, path).lead(options)],
  [
    'an item of a queue',
    async (session, path, options) => {
      if ((await client.exists(`${path}/items`)) === undefined) await enqueue(client, path, 'the only one');
      return new Queue(session, path).take(options);
    },
  ],
];

describe("manual deletion of a recipe's znodes", () => {
  it.each(takers)(
    'releasing %s after its znodes were deleted does not affect the next holder',
    { tags: 'slow' },
    async (what, take) => {
      const path = `/removed/${what.replaceAll(' ', '-')}`;
      const first = await take(a, path, {});
      const place = await heldAt(path, first);
      expect(place).toBeDefined();
      await client.deleteRecursive(path);
      const second = await take(b, path, {});
      expect(await heldAt(path, second)).toBe(place);
      await first.release();
      await expect(take(c, path, { timeoutMs: 500 })).rejects.toMatchObject({ name: 'TimeoutError' });
      expect(second.signal.aborted).toBe(false);
      await until(() => first.signal.aborted);
      await second.release();
      await (await take(c, path, {})).release();
    },
  );

  it("a late acknowledgement of a deleted queue item does not remove the next consumer's item", async () => {
    await enqueue(client, '/acknowledged', 'x');
    const late = await new Queue(a, '/acknowledged').take();
    await client.deleteRecursive('/acknowledged');
    await enqueue(client, '/acknowledged', 'y');
    const next = await new Queue(b, '/acknowledged').take();
    expect(await failure(late.acknowledge())).toMatchObject({ code: 'NO_NODE' });
    await next.acknowledge();
  });

  it("a lock waiter joins the queue again after the lock's znodes are deleted", async () => {
    const held = await new Lock(a, '/queues-again').acquire();
    const waiting = new Lock(b, '/queues-again').acquire();
    await until(async () => (await childrenOf('/queues-again')).length === 2);
    await client.deleteRecursive('/queues-again');
    expect((await waiting).token).toBeGreaterThan(held.token);
    await until(() => held.signal.aborted);
  });

  it('a client that raised a since deleted barrier does not lift the one that another client raised', async () => {
    const [first, second] = [new Barrier(a, '/raised'), new Barrier(b, '/raised')];
    await first.raise();
    await client.delete('/raised');
    await second.raise();
    expect(await first.lift()).toBe(false);
    expect(await client.exists('/raised')).toBeDefined();
    // A client that never raised the barrier may lift it.
    expect(await new Barrier(client, '/raised').lift()).toBe(true);
  });

  it('PersistentEphemeral does not overwrite a znode that another client has created at its path', async () => {
    await using there = new PersistentEphemeral(client, '/own/me', 'one');
    await there.ready;
    await client.transaction().delete('/own/me').create('/own/me', 'theirs').commit();
    await there.set('two');
    expect((await client.get('/own/me')).text()).toBe('theirs');
    await client.delete('/own/me');
    await until(async () => (await client.exists('/own/me')) !== undefined);
    expect((await client.get('/own/me')).text()).toBe('two');
  });

  it.each(['persistent', 'ephemeral'] as const)(
    "PersistentEphemeral waits for another client's %s znode, and does not replace it",
    async (mode) => {
      const path = `/occupied-${mode}`;
      await a.create(path, 'theirs', { mode });
      const { stat } = await client.get(path);
      await using waiting = new PersistentEphemeral(client, path, 'mine');
      // These take the same steps later, so `waiting` has had its turn when they are ready.
      for (const name of ['first', 'second']) {
        await using later = new PersistentEphemeral(client, `${path}-${name}`, '');
        await later.ready;
      }
      expect((await client.get(path)).stat).toEqual(stat);
      await a.delete(path);
      await waiting.ready;
      expect((await client.get(path)).text()).toBe('mine');
    },
  );

  it('runOnce does not record a job as done if its lock was deleted while it ran', { tags: 'slow' }, async () => {
    const lost = runOnce(a, 'taken', 1, () => client.deleteRecursive('/run-once/taken'), { keepMs: 86_400_000 });
    await expect(lost).rejects.toThrow();
    expect((await runOnce(b, 'taken', 1, () => 'again', { keepMs: 86_400_000 })).ran).toBe(true);
  });
});

describe('a lock queue that is longer than one page of children', () => {
  it(
    'a long lock queue grants the lock once to each remaining waiter when waiters in the middle give up',
    { tags: 'slow' },
    async () => {
      const path = '/long';
      const gate = await new Lock(a, path).acquire();
      const served: number[] = [];
      const given: Promise<unknown>[] = [];
      const aborts = new Map<number, AbortController>();
      for (let place = 1; place <= 300; place += 1) {
        const abort = new AbortController();
        aborts.set(place, abort);
        const session = place % 2 === 0 ? b : c;
        const waiting = new Lock(session, path).acquire({ signal: abort.signal }).then(async (held) => {
          served.push(place);
          await held.release();
        });
        given.push(waiting.catch((error: unknown) => error));
        // Wait for the queue entries to exist, so that their order is known.
        if (place % 50 === 0) await until(async () => (await childrenOf(path)).length === place + 1);
      }
      const gone = [...aborts.keys()].filter((place) => (place > 40 && place < 180) || place % 7 === 0);
      for (const place of gone) aborts.get(place)!.abort(new Error('gave up'));
      await until(async () => (await childrenOf(path)).length === 301 - gone.length);
      expect(served).toEqual([]);
      await gate.release();
      await Promise.all(given);
      expect(served).toHaveLength(300 - gone.length);
      expect(new Set(served).size).toBe(served.length);
      expect(served.filter((place) => gone.includes(place))).toEqual([]);
      expect(await client.exists(path).then((stat) => stat?.numChildren ?? 0)).toBe(0);
    },
  );

  it(
    'a read-write lock admits 150 queued readers together, and then the writer behind them',
    { tags: 'slow' },
    async () => {
      const path = '/long-rw';
      const gate = await new Lock(a, path).acquire();
      const log: string[] = [];
      const join = async (what: string, acquire: () => Promise<Holding>): Promise<void> => {
        const held = await acquire();
        log.push(what);
        await until(() => what === 'write' || log.length >= 150);
        await held.release();
      };
      const readers = Array.from({ length: 150 }, () => join('read', () => new ReadWriteLock(b, path).acquireRead()));
      await until(async () => (await childrenOf(path)).length === 151);
      const writer = join('write', () => new ReadWriteLock(c, path).acquireWrite());
      await until(async () => (await childrenOf(path)).length === 152);
      const late = join('late', () => new ReadWriteLock(b, path).acquireRead());
      await until(async () => (await childrenOf(path)).length === 153);
      // A plain Lock on the same path also excludes readers.
      expect(log).toEqual([]);
      await gate.release();
      await Promise.all([...readers, writer, late]);
      expect(log.slice(0, 150)).toEqual(readers.map(() => 'read'));
      expect(log.slice(150)).toEqual(['write', 'late']);
    },
  );
});

it('a long queue of mixed lock types has one holder at a time while leaders are killed', { tags: 'slow' }, async () => {
  await using own = await Cluster.start(3);
  const clients = Array.from({ length: 3 }, () => createClient({ endpoints: own.endpoints }));
  const sessions = await Promise.all(clients.map((each) => each.session({ timeoutMs: 60_000 })));
  const path = '/killed';
  let holders = 0;
  let most = 0;
  const tokens: bigint[] = [];
  const work = async ({ signal, token }: Pick<Holding, 'signal' | 'token'>): Promise<void> => {
    most = Math.max(most, (holders += 1));
    tokens.push(token);
    await clients[0]!.exists(path);
    if (signal.aborted) throw new Error('It was lost');
    holders -= 1;
  };
  const hold = async (holding: Holding): Promise<void> => {
    await work(holding);
    await holding.release();
  };
  try {
    const gate = await new Lock(sessions[0]!, path).acquire();
    const waiting = Array.from({ length: 120 }, (_, i) => {
      const session = sessions[i % 3]!;
      if (i % 4 === 0) return withLock(clients[i % 3]!, path, work);
      return (i % 4 === 1 ? new ReadWriteLock(session, path).acquireWrite() : new Lock(session, path).acquire()).then(
        hold,
      );
    });
    const all = Promise.all(waiting);
    await until(async () => (await clients[0]!.exists(path))!.numChildren === 121);
    await gate.release();
    for (const served of [30, 80]) {
      await until(() => tokens.length >= served);
      const leader = await own.untilLeader();
      await own.kill([leader]);
      await (
        await own.start(leader)
      ).ready;
    }
    await all;
  } finally {
    await Promise.all(clients.map((each) => each.close()));
  }
  expect([most, tokens.length]).toEqual([1, 120]);
  expect(tokens).toEqual([...tokens].sort((x, y) => Number(x - y)));
});

it(
  'many locks that share a signal and a session leak no listeners and cause no warning',
  { tags: 'slow' },
  async () => {
    const warnings: Error[] = [];
    const onWarning = (warning: Error): void => void warnings.push(warning);
    process.on('warning', onWarning);
    try {
      const { signal } = new AbortController();
      const held = await Promise.all(
        Array.from({ length: 40 }, (_, i) => new Lock(a, `/many/${i}`).acquire({ signal })),
      );
      const waiting = held.map((_, i) => new Lock(a, `/many/${i}`).acquire({ signal, timeoutMs: 60_000 }));
      for (const one of held) await one.release();
      await Promise.all((await Promise.all(waiting)).map((one) => one.release()));
      expect(getEventListeners(signal, 'abort')).toEqual([]);
      expect(getEventListeners(a.signal, 'abort').length).toBeLessThanOrEqual(1);
      await new Promise((resolve) => setImmediate(resolve));
      expect(warnings).toEqual([]);
    } finally {
      process.off('warning', onWarning);
    }
  },
);

describe('withLock', () => {
  it(
    'withLock holds the lock while the function runs, and uses one session for all calls of a client',
    { tags: 'slow' },
    async () => {
      await using own = createClient({ endpoints: cluster.endpoints });
      const owners = new Set<bigint>();
      let inside = 0;
      const results = await Promise.all(
        Array.from({ length: 8 }, (_, i) =>
          withLock(own, `/with/${i % 2}`, async ({ signal, token }) => {
            inside += 1;
            expect(inside).toBeLessThanOrEqual(2);
            for (const name of await childrenOf(`/with/${i % 2}`)) {
              const stat = await client.exists(`/with/${i % 2}/${name}`);
              if (stat !== undefined) owners.add(stat.ephemeralOwner);
            }
            inside -= 1;
            return [i, signal.aborted, typeof token] as const;
          }),
        ),
      );
      expect(results).toEqual(results.map((_, i) => [i, false, 'bigint']));
      expect(owners.size).toBe(1);
      expect(await new Lock(a, '/with/0').tryAcquire()).toBeDefined();
    },
  );

  it('withLock releases the lock if the function throws, and stops waiting on a timeout or an abort', async () => {
    const failing = withLock(client, '/with/failing', () => {
      throw new Error('no');
    });
    await expect(failing).rejects.toThrow('no');
    await using _held = await new Lock(a, '/with/failing').acquire();
    const never = (): never => {
      throw new Error('called');
    };
    const late = withLock(client, '/with/failing', never, { timeoutMs: 100 });
    await expect(late).rejects.toMatchObject({ name: 'TimeoutError' });
    const abort = new AbortController();
    const aborted = withLock(client, '/with/failing', never, { signal: abort.signal });
    abort.abort(new Error('enough'));
    await expect(aborted).rejects.toThrow('enough');
    expect(await failure(withLock(client, '/with/nothing', undefined as never))).toMatchObject({
      code: 'BAD_ARGUMENTS',
    });
  });

  it('withLock rejects with LOCK_LOST after the function ends if the lock was lost while it ran', async () => {
    let hasEnded = false;
    const losing = withLock(client, '/with/lost', async ({ signal }) => {
      await client.deleteRecursive('/with/lost');
      await until(() => signal.aborted);
      hasEnded = true;
      return 'done';
    });
    expect(await failure(losing)).toMatchObject({ code: 'LOCK_LOST', path: '/with/lost', outcome: 'rejected' });
    expect(hasEnded).toBe(true);
    const cause = new Error('stopped by the signal');
    const throwing = withLock(client, '/with/lost', async ({ signal }) => {
      await client.deleteRecursive('/with/lost');
      await until(() => signal.aborted);
      throw cause;
    });
    expect(await failure(throwing)).toMatchObject({ code: 'LOCK_LOST', cause });
  });
});

describe('the cost of withLock', () => {
  it('is at most 40 promises for a free lock', { tags: 'slow' }, async () => {
    const counts: number[] = [];
    // The servers run in this process too, so only the async context of a call counts.
    const calls = new AsyncLocalStorage<{ promises: number }>();
    const hook = createHook({
      init(_, type) {
        const call = calls.getStore();
        if (call !== undefined && type === 'PROMISE') call.promises += 1;
      },
    }).enable();
    onTestFinished(() => void hook.disable());
    while (counts.length < 10) {
      const call = { promises: 0 };
      await calls.run(call, () => withLock(client, '/counted', () => undefined));
      counts.push(call.promises);
    }
    // Some calls also open the session, or send a heartbeat.
    expect(Math.min(...counts)).toSatisfy((count: number) => count > 0 && count <= 40);
  });

  it('includes signal methods that work without their receiver', async () => {
    const heard: string[] = [];
    const check = await withLock(client, '/destructured', ({ signal }) => {
      // eslint-disable-next-line typescript/unbound-method -- released programs do this
      const { addEventListener, throwIfAborted } = signal;
      addEventListener('abort', () => heard.push('abort'));
      throwIfAborted();
      return throwIfAborted;
    });
    expect(heard).toEqual(['abort']);
    expect(check).toThrow('Ownership was released');
  });
});

it('withLock does not overtake earlier calls that waited for the session to open', { tags: 'slow' }, async () => {
  for (let ticks = 0; ticks < 10; ticks += 1) {
    const order: string[] = [];
    let late: Promise<unknown> | undefined;
    const take = (name: string): Promise<unknown> => withLock(wrapper, '/overtaken', () => order.push(name));
    const takeLater = async (): Promise<unknown> => {
      for (let left = ticks; left > 0; left -= 1) await Promise.resolve();
      return await take('late');
    };
    const wrapper: Pick<Client, 'session'> = {
      session: async (options) => {
        const session = await client.session(options);
        late = takeLater().finally(() => session.close());
        return session;
      },
    };
    await Promise.all([take('first'), take('second')]);
    await late;
    expect(order).toEqual(['first', 'second', 'late']);
  }
});

it.each([0, 1, 20])('a try from inside the function finds the lock held, before %i further awaits', async (count) => {
  const take = (fn: () => unknown): Promise<unknown> => withLock(client, '/again', fn, { ifAvailable: true });
  let next: Promise<unknown> | undefined;
  await take(async () => {
    next = take(() => 'ran');
    for (let step = 0; step < count; step += 1) await Promise.resolve();
  });
  expect([await next, await take(() => 'ran')]).toEqual([undefined, 'ran']);
});

it('close ends the wait of a withLock that a finished function has left behind', async () => {
  await using closing = createClient({ endpoints: cluster.endpoints });
  await using _ = await new Lock(a, '/left-behind').acquire();
  let waiting: Promise<unknown> | undefined;
  await withLock(closing, '/leaving', () => void (waiting = failure(withLock(closing, '/left-behind', () => 0))));
  await until(async () => (await childrenOf('/left-behind')).length === 2);
  await closing.close();
  expect(await waiting).toMatchObject({ code: 'CLIENT_CLOSED' });
});
