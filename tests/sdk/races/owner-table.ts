/** Races for something that only one client may have, and at barriers. */
import {
  Barrier,
  claim,
  Counter,
  DoubleBarrier,
  enqueue,
  Lock,
  onlyOne,
  PersistentEphemeral,
  Queue,
  runOnce,
  type Client,
  type Session,
} from '@zkl/client-sdk';
import { resultOf, type Race } from './race.ts';
import { sleep } from './stopped-clock.ts';

const ONE_WINNER = ['true | false', 'false | true'];
const KEEP_MS = 10;

async function untilExpired(client: Client, path: string): Promise<void> {
  while (await client.exists(path)) await sleep(100);
}

/** Finds a holder's znode, whose deletion takes its ownership away but leaves it its session. */
export async function findEphemeral(client: Client, path: string): Promise<string | undefined> {
  if ((await client.get(path)).stat.ephemeralOwner !== 0n) return path;
  for await (const { name } of client.children(path)) {
    const found = await findEphemeral(client, `${path}/${name}`);
    if (found !== undefined) return found;
  }
  return undefined;
}

const CLAIM_RACES: readonly Race[] = [
  ...['missing', 'existing', 'expired'].map((state): Race => ({
    name: `claim twice, claim ${state}`,
    outcomes: state === 'existing' ? ['false | false'] : ONE_WINNER,
    async start({ a, b, path }) {
      const slot = `${path}/slot`;
      if (state !== 'missing') await claim(a, slot, { keepMs: state === 'expired' ? KEEP_MS : 3_600_000 });
      if (state === 'expired') await untilExpired(a, slot);
      return { a: () => claim(a, slot, { keepMs: 3_600_000 }), b: () => claim(b, slot, { keepMs: 3_600_000 }) };
    },
  })),
  ...['missing', 'overdue'].map((state): Race => ({
    name: `onlyOne twice, claim ${state}`,
    outcomes: ['ran | ok', 'ok | ran'],
    async start({ a, b, path }) {
      const jobOf = (client: Client) => onlyOne(client, 'job', { path, quietMs: KEEP_MS }, () => 'ran');
      const jobs = { a: jobOf(a), b: jobOf(b) };
      if (state === 'overdue') {
        // This claim outlasts `quietMs`, like one that the cluster deletes late.
        await onlyOne(a, 'job', { path, quietMs: 3_600_000 }, () => undefined)();
        await Promise.all([jobs.a(), jobs.b()]);
        await sleep(KEEP_MS);
      }
      return jobs;
    },
  })),
  {
    name: 'tryAcquire fails only while the lock has a holder',
    preemptions: 3,
    isSlow: true,
    outcomes: ONE_WINNER,
    async start({ a, sessions, path }) {
      await a.create(path);
      const lock = new Lock(sessions.a, path);
      return {
        async a() {
          await (await lock.tryAcquire())?.release();
          return (await lock.tryAcquire()) !== undefined;
        },
        b: async () => (await new Lock(sessions.b, path).tryAcquire()) !== undefined,
      };
    },
  },
  {
    name: 'PersistentEphemeral.set of a znode that is recreated',
    outcomes: ['ok | true | other'],
    async start({ a, b, path }) {
      const znode = new PersistentEphemeral(a, path);
      await znode.ready;
      return {
        a: () => znode.set('own'),
        b: async () => (await b.transaction().delete(path).create(path, 'other').commit()).committed,
        end: () => znode.close().then(async () => (await b.get(path)).text()),
      };
    },
  },
];

const take = async (session: Session, path: string): Promise<string> => (await new Queue(session, path).take()).text();

async function fill(client: Client, path: string): Promise<void> {
  for (const item of ['first', 'second']) await enqueue(client, path, item);
}

const QUEUE_RACES: readonly Race[] = [
  {
    name: 'Queue.take twice',
    outcomes: ['first | second', 'second | first'],
    async start({ a, sessions, path }) {
      await fill(a, path);
      return { a: () => take(sessions.a, path), b: () => take(sessions.b, path) };
    },
  },
  {
    name: 'Queue.take and enqueue, queue missing',
    isSlow: true,
    outcomes: ['item | ok'],
    start: ({ b, sessions, path }) => ({ a: () => take(sessions.a, path), b: () => enqueue(b, path, 'item') }),
  },
  {
    name: 'Queue.take and the release of the only item',
    outcomes: ['item | ok'],
    async start({ b, sessions, path }) {
      await enqueue(b, path, 'item');
      const item = await new Queue(sessions.b, path).take();
      return { a: () => take(sessions.a, path), b: () => item.release() };
    },
  },
  {
    name: 'acknowledge of an item whose claim is deleted',
    outcomes: ['ok | second', 'NO_NODE | first'],
    async start({ b, sessions, path }) {
      await fill(b, path);
      const item = await new Queue(sessions.a, path).take();
      const claimed = await findEphemeral(b, path);
      return {
        a: () => item.acknowledge(),
        b: () => resultOf(() => b.delete(claimed!)).then(() => take(sessions.b, path)),
      };
    },
  },
  {
    name: 'acknowledge of an item whose session expires',
    isSlow: true,
    outcomes: ['ok | second', 'SESSION_EXPIRED | first'],
    async start({ a, b, sessions, cluster, path }) {
      await fill(b, path);
      const session = await a.session();
      const item = await new Queue(session, path).take();
      return {
        a: () => item.acknowledge(),
        async b() {
          // The expiry is no request, so this read takes its turn.
          await b.exists(path);
          await cluster.expireSession(session);
          return take(sessions.b, path);
        },
      };
    },
  },
];

async function runSlot(session: Session, path: string, fn: () => unknown = () => undefined): Promise<boolean> {
  return (await runOnce(session, 'job', 'slot', fn, { keepMs: 86_400_000, path })).ran;
}

/** Resolves when the slot's function has started. The result lets it continue with `rest`. */
async function startSlot(session: Session, path: string, rest?: () => void): Promise<() => Promise<boolean>> {
  const [started, resumed] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = runSlot(session, path, () => {
    started.resolve();
    return resumed.promise.then(rest);
  });
  await started.promise;
  return () => {
    resumed.resolve();
    return running;
  };
}

const RUN_ONCE_RACES: readonly Race[] = [
  {
    name: 'runOnce twice',
    outcomes: ONE_WINNER,
    start: ({ sessions, path }) => ({ a: () => runSlot(sessions.a, path), b: () => runSlot(sessions.b, path) }),
  },
  {
    name: 'runOnce after one that fails while it writes',
    outcomes: ['Error: failed | 1'],
    async start({ a, b, sessions, path }) {
      const finish = await startSlot(sessions.a, path, () => {
        void new Counter(a, `${path}/count`).add().catch(() => undefined);
        throw new Error('failed');
      });
      const next = runOnce(sessions.b, 'job', 'slot', () => new Counter(b, `${path}/count`).get(), {
        keepMs: 86_400_000,
        path,
      });
      return { a: finish, b: () => next.then((result) => result.ran && result.value) };
    },
  },
  {
    name: 'runOnce whose lock is deleted',
    isSlow: true,
    outcomes: ['true | false', 'LOCK_LOST | true'],
    async start({ b, sessions, path }) {
      const finish = await startSlot(sessions.a, path);
      const entry = await findEphemeral(b, path);
      return {
        a: finish,
        b: () => resultOf(() => b.delete(entry!)).then(() => runSlot(sessions.b, path)),
      };
    },
  },
];

const BARRIER_RACES: readonly Race[] = [
  {
    name: 'Barrier.raise twice',
    outcomes: ONE_WINNER,
    start: ({ a, b, path }) => ({ a: () => new Barrier(a, path).raise(), b: () => new Barrier(b, path).raise() }),
  },
  {
    name: 'Barrier.lift of a barrier that is lifted and raised again',
    outcomes: ['true | false,true', 'false | true,true'],
    async start({ a, b, path }) {
      const [own, other] = [new Barrier(a, path), new Barrier(b, path)];
      await own.raise();
      return { a: () => own.lift(), b: async () => [await other.lift(), await other.raise()] };
    },
  },
  {
    name: 'Barrier.wait and lift',
    outcomes: ['ok | true'],
    async start({ a, b, path }) {
      const barrier = new Barrier(b, path);
      await barrier.raise();
      return { a: () => new Barrier(a, path).wait(), b: () => barrier.lift() };
    },
  },
  ...[['enter'] as const, ['leave', 'enter'] as const].map((calls): Race => ({
    name: `DoubleBarrier: both participants ${calls.join(' and ')}`,
    isSlow: calls.length > 1,
    outcomes: ['ok | ok'],
    async start({ sessions, path }) {
      const [own, other] = [new DoubleBarrier(sessions.a, path, 2), new DoubleBarrier(sessions.b, path, 2)];
      if (calls[0] === 'leave') await Promise.all([own.enter(), other.enter()]);
      const callers = { enter: 0, leave: 0 };
      const participate = async (barrier: DoubleBarrier): Promise<void> => {
        for (const call of calls) {
          callers[call] += 1;
          await barrier[call]();
          if (callers[call] < 2) throw new Error(`${call} did not wait`);
        }
      };
      return {
        a: () => participate(own),
        // The read lets this participant make its first call late.
        b: () => sessions.b.exists(path).then(() => participate(other)),
      };
    },
  })),
];

export const OWNER_RACES: readonly Race[] = [...CLAIM_RACES, ...QUEUE_RACES, ...RUN_ONCE_RACES, ...BARRIER_RACES];
