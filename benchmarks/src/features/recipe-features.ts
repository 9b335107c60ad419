/** The recipes. A row of waiters queues them all at once, and counts the handovers as steps. */
import { basename } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { until } from '../../../tests/support/until.ts';
import {
  childrenHave,
  createChildren,
  HOUR_MS,
  linesOf,
  NEW_VALUE,
  VALUE,
  type Feature,
  type Scene,
} from './feature.ts';

const FREE = { shape: 'concurrent', work: [2, 0] } as const;
const WAITERS = { shape: 'serial', work: [1, 0] } as const;
const RARELY = { cron: '0 0 29 2 *' };
const PROGRAM = ['--', '/bin/echo', 'ran'];

const yes = (): true => true;
const all = async (results: Promise<unknown>[]): Promise<boolean> => !(await Promise.all(results)).includes(false);

/** Whether every waiter got its turn, and never more than `permits` at a time. */
async function contend(
  { paths }: Scene,
  hold: (work: () => Promise<void>, index: number) => Promise<unknown>,
  permits = 1,
): Promise<boolean> {
  let [holders, turns] = [0, 0];
  const work = async (): Promise<void> => {
    if (++holders <= permits) turns++;
    await nextTurn();
    holders--;
  };
  await Promise.all(paths.map((_, index) => hold(work, index)));
  return turns === paths.length;
}

async function whileHeld<T>(acquiring: Promise<AsyncDisposable>, work: () => T): Promise<Awaited<T>> {
  await using _ = await acquiring;
  return await work();
}

/** Registers one job for each unit, until the scene ends. */
function registerJobs({ sdk, admin, root, paths, cleanup }: Scene): Promise<unknown> {
  const jobs = paths.map((path) => sdk.schedule(admin, basename(path), { ...RARELY, path: root }, yes));
  cleanup.defer(() => Promise.all(jobs.map((job) => job.close())));
  return Promise.all(jobs.map((job) => job.ready));
}

export const RECIPE_FEATURES: readonly Feature[] = [
  {
    name: 'withLock',
    ...FREE,
    sdk: ({ client }, { sdk, each }) => each((path) => sdk.withLock(client, path, ({ token }) => token > 0n)),
    zkl: async (zkl, { path }) => (await zkl('lock', path, ...PROGRAM)).includes('ran'),
  },
  {
    name: 'withLock waiters',
    ...WAITERS,
    sdk: ({ client }, scene) => contend(scene, (work) => scene.sdk.withLock(client, scene.path, work)),
  },
  {
    name: 'lockHolder',
    shape: 'concurrent',
    work: [0, 1],
    async prepare({ sdk, admin, each, cleanup }) {
      const session = await admin.session();
      cleanup.defer(() => session.close());
      await each((path) => new sdk.Lock(session, path, { data: VALUE }).acquire());
    },
    sdk: ({ client }, { sdk, each }) => each(async (path) => (await sdk.lockHolder(client, path))?.data === VALUE),
  },
  {
    name: 'lease',
    ...FREE,
    work: [2, 1],
    sdk: ({ client }, { sdk, each }) =>
      each(async (path) => {
        const held = await sdk.acquireLease(client, path, { ttlMs: 30_000 });
        if (held.acquired) await sdk.releaseLease(client, (await sdk.renewLease(client, held.lease)).lease);
        return held.acquired;
      }),
    rpc: ({ lock }, { each }) =>
      each(async (path) => {
        const { lease, acquired } = await lock.acquire({ path, id: crypto.randomUUID(), ttlMs: 30_000 });
        await lock.renew({ lease });
        await lock.release({ lease });
        return acquired === true;
      }),
  },
  {
    name: 'lease waiters',
    ...WAITERS,
    sdk: ({ client }, scene) =>
      contend(scene, async (work) => {
        const held = await scene.sdk.acquireLease(client, scene.path, { ttlMs: 30_000, waitMs: 20_000 });
        if (held.acquired) await work().then(() => scene.sdk.releaseLease(client, held.lease));
      }),
    rpc: ({ lock }, scene) =>
      contend(scene, async (work) => {
        const held = await lock.acquire({ path: scene.path, id: crypto.randomUUID(), ttlMs: 30_000, waitMs: 20_000 });
        if (held.acquired === true) await work().then(() => lock.release({ lease: held.lease }));
      }),
  },
  {
    name: 'Redlock',
    ...FREE,
    sdk({ client }, { sdk, each }) {
      const redlock = new sdk.Redlock(client);
      return each((path) => redlock.using([path], 30_000, ({ aborted }) => Promise.resolve(!aborted)));
    },
  },
  {
    name: 'ReadWriteLock',
    ...WAITERS,
    sdk: ({ session }, scene) =>
      contend(scene, (work, index) => {
        const lock = new scene.sdk.ReadWriteLock(session, scene.path);
        return whileHeld(index % 2 === 0 ? lock.acquireWrite() : lock.acquireRead(), work);
      }),
  },
  {
    name: 'shared readers',
    ...FREE,
    sdk: ({ session }, { sdk, path, each }) =>
      each(() => whileHeld(new sdk.ReadWriteLock(session, path).acquireRead(), yes)),
    zkl: async (zkl, { path }) => (await zkl('lock', '--shared', path, ...PROGRAM)).includes('ran'),
  },
  {
    name: 'MultiLock',
    ...FREE,
    shape: 'bulk',
    size: 10,
    async sdk({ session }, { sdk, paths, size }) {
      await using held = await new sdk.MultiLock(session, paths).acquire();
      return held.tokens.size === size;
    },
  },
  {
    name: 'withPermit',
    ...FREE,
    size: 10,
    sdk: ({ client }, scene) =>
      contend(scene, (work) => scene.sdk.withPermit(client, scene.path, scene.size, work), scene.size),
  },
  {
    name: 'Semaphore waiters',
    ...WAITERS,
    sdk: ({ session }, scene) =>
      contend(scene, (work) => whileHeld(new scene.sdk.Semaphore(session, scene.path, 3).acquire(), work), 3),
  },
  {
    name: 'election',
    ...WAITERS,
    sdk: ({ session }, scene) =>
      contend(scene, (work) => whileHeld(new scene.sdk.LeaderElection(session, scene.path).lead(), work)),
    zkl: async (zkl, { path }) => (await zkl('elect', path, ...PROGRAM)).includes('ran'),
  },
  {
    name: 'leaderTerms',
    ...FREE,
    size: 10,
    sdk: ({ client }, { sdk, each }) =>
      each(async (path) => {
        for await (const { token } of sdk.leaderTerms(client, path)) return token > 0n;
        return false;
      }),
  },
  {
    name: 'Barrier',
    shape: 'concurrent',
    work: [0, 2],
    prepare: ({ sdk, admin, path }) => new sdk.Barrier(admin, path).raise(),
    sdk: ({ client }, { sdk, path, each }) =>
      all([each(() => new sdk.Barrier(client, path).wait()), new sdk.Barrier(client, path).lift()]),
  },
  {
    name: 'DoubleBarrier',
    shape: 'concurrent',
    size: 10,
    work: [2, 2],
    sdk({ session }, { sdk, path, size, each }) {
      let entered = 0;
      return each(async () => {
        const barrier = new sdk.DoubleBarrier(session, path, size);
        await barrier.enter();
        entered++;
        await barrier.leave();
        return entered === size;
      });
    },
  },
  {
    name: 'enqueue',
    shape: 'concurrent',
    work: [1, 0],
    check: async ({ admin, root, size }) => (await admin.count(root)).count >= size,
    sdk: ({ client }, { sdk, root, each }) => each(() => sdk.enqueue(client, root, VALUE)),
  },
  ...(['serial', 'concurrent'] as const).map((shape): Feature => ({
    name: shape === 'serial' ? 'Queue consumer' : 'Queue consumers',
    shape,
    size: 10,
    work: [2, 0],
    prepare: ({ sdk, admin, root, paths }) => all(paths.map(() => sdk.enqueue(admin, root, VALUE))),
    sdk({ session }, { sdk, root, each }) {
      const queue = new sdk.Queue(session, root);
      return each(async () => {
        const item = await queue.take();
        await item.acknowledge();
        return item.text() === VALUE;
      });
    },
  })),
  {
    name: 'Counter',
    shape: 'serial',
    work: [1, 1],
    check: async ({ sdk, admin, path, size }) => (await new sdk.Counter(admin, path).get()) === BigInt(size),
    sdk: ({ client }, { sdk, path, paths }) => all(paths.map(() => new sdk.Counter(client, path).add())),
  },
  {
    name: 'AtomicValue',
    shape: 'concurrent',
    work: [1, 1],
    check: childrenHave(NEW_VALUE),
    sdk: ({ client }, { sdk, each }) =>
      each((path) => new sdk.AtomicValue(client, path, sdk.textCodec).update(() => NEW_VALUE)),
  },
  {
    name: 'fencing',
    ...FREE,
    prepare: createChildren,
    sdk: ({ client }, { sdk, each }) =>
      each(async (path) => {
        await sdk.fencedSet(client, path, NEW_VALUE, 1n);
        return (await sdk.fencedGet(client, path, 2n)).text() === NEW_VALUE;
      }),
  },
  {
    name: 'claim',
    shape: 'concurrent',
    work: [1, 0],
    sdk: ({ client }, { sdk, each }) => each((path) => sdk.claim(client, path, { keepMs: HOUR_MS })),
  },
  {
    name: 'onlyOne',
    ...FREE,
    sdk: ({ client }, { sdk, root, each }) =>
      each(async (path) => (await sdk.onlyOne(client, basename(path), { quietMs: 1_000, path: root }, yes)()) ?? false),
  },
  {
    name: 'runOnce',
    ...FREE,
    work: [4, 0],
    sdk: ({ client }, { sdk, root, each }) =>
      each(async (path) => (await sdk.runOnce(client, basename(path), 1, yes, { keepMs: 86_400_000, path: root })).ran),
  },
  {
    name: 'Group',
    shape: 'concurrent',
    work: [1, 1],
    async sdk({ client, session }, { sdk, root, size, each }) {
      const group = new sdk.Group(client, root);
      await using view = await group.follow();
      const isFull = new Promise((resolve) => view.onChange(({ length }) => length === size && resolve(true)));
      return await all([isFull, each((path) => group.join(session, basename(path), VALUE))]);
    },
  },
  {
    name: 'ServiceDirectory',
    shape: 'concurrent',
    size: 10,
    work: [1, 1],
    async sdk({ client }, { sdk, root, size, each, cleanup }) {
      const directory = new sdk.ServiceDirectory(client, root);
      await using view = await directory.follow('service');
      const isFull = new Promise((resolve) => view.onChange(({ length }) => length === size && resolve(true)));
      const announced = each((path) => {
        const instance = directory.announce('service', basename(path), VALUE);
        cleanup.defer(() => instance.close());
        return instance.ready;
      });
      return await all([isFull, announced]);
    },
  },
  {
    name: 'PersistentEphemeral',
    ...FREE,
    size: 10,
    check: childrenHave(NEW_VALUE),
    sdk: ({ client }, { sdk, each, cleanup }) =>
      each(async (path) => {
        const znode = new sdk.PersistentEphemeral(client, path, VALUE);
        cleanup.defer(() => znode.close());
        await znode.ready;
        await znode.set(NEW_VALUE);
      }),
  },
  {
    name: 'liveValue',
    shape: 'concurrent',
    work: [1, 3],
    sdk: ({ client }, { sdk, each }) =>
      each(async (path) => {
        await using live = await sdk.liveValue(client, path, { schema: sdk.textCodec, default: VALUE });
        await live.update(() => NEW_VALUE);
        return live.value === NEW_VALUE;
      }),
  },
  {
    name: 'withPartitions',
    ...FREE,
    shape: 'bulk',
    size: 100,
    async sdk({ client }, { sdk, path, size }) {
      const [owned, stop] = [new Set<number>(), new AbortController()];
      const options = { signal: stop.signal, rebalanceDelayMs: 0 };
      const own = ({ partition, signal }: { partition: number; signal: AbortSignal }): Promise<unknown> =>
        new Promise((resolve) => {
          signal.addEventListener('abort', resolve);
          if (owned.add(partition).size === size) stop.abort();
        });
      await sdk.withPartitions(client, path, size, own, options);
      return owned.size === size;
    },
  },
  {
    name: 'schedule',
    shape: 'concurrent',
    size: 10,
    work: [4, 2],
    sdk: ({ client }, { sdk, root, each }) =>
      each(async (path) => {
        let onRun: (ran: true) => void;
        const ran = new Promise((resolve) => (onRun = resolve));
        await using job = sdk.schedule(client, basename(path), { ...RARELY, path: root }, () => onRun(true));
        await job.ready;
        await new sdk.Schedules(client, root).runNow(basename(path));
        return await ran;
      }),
  },
  {
    name: 'scheduleEach',
    shape: 'bulk',
    size: 100,
    work: [2, 1],
    async sdk({ client }, { sdk, admin, root, paths, size, cleanup }) {
      const jobs = sdk.scheduleEach(client, 'jobs', { path: root }, yes);
      cleanup.defer(() => jobs.close());
      jobs.set(paths.map((path) => ({ name: basename(path), ...RARELY })));
      return await until(async () => (await admin.exists(`${root}/jobs`))?.numChildren === size);
    },
  },
  {
    name: 'list jobs',
    shape: 'bulk',
    size: 30,
    work: [0, 3],
    prepare: registerJobs,
    sdk: async ({ client }, { sdk, root, size }) => (await new sdk.Schedules(client, root).list()).length === size,
    rpc: async ({ inspect }, { root, size }) => (await inspect.listJobs({ path: root })).paths.length === size,
    zkl: async (zkl, { root, size }) => linesOf(await zkl('schedules', '--path', root)) >= size,
  },
  {
    name: 'pause job',
    shape: 'concurrent',
    size: 10,
    work: [1, 1],
    prepare: registerJobs,
    check: async ({ sdk, admin, root }) => (await new sdk.Schedules(admin, root).list()).every((job) => job.isPaused),
    sdk: ({ client }, { sdk, root, each }) => each((path) => new sdk.Schedules(client, root).pause(basename(path))),
    zkl: (zkl, { root, path }) => zkl('schedules', 'pause', basename(path), '--path', root),
  },
];
