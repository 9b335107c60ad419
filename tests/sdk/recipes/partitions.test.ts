import { setTimeout as delay } from 'node:timers/promises';
import type { Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { withPartitions } from '@zkl/client-sdk/recipes/partitions';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { Cluster } from '../../support/cluster.ts';
import { NEVER_MS, PATIENCE_MS, until } from '../../support/until.ts';
import { expectWarning } from '../../support/warnings.ts';
import { TestWorkers, untilRevoked, type Owned, type TestWorker } from './partition-workers.ts';

let cluster: Cluster;
let client: Client;

beforeAll(async () => {
  cluster = await Cluster.start(3);
  client = cluster.client({ timeoutMs: PATIENCE_MS });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const childrenOf = async (path: string): Promise<number> => (await client.exists(path))?.numChildren ?? 0;

describe('rebalancing', () => {
  it('rebalancing moves only the partitions that a joining or leaving worker requires', { tags: 'slow' }, async () => {
    await using group = new TestWorkers('/moves/orders');
    const first = group.start(client, 12);
    await group.untilCounts(12);
    expect(new Set(first.owned.keys())).toEqual(new Set(Array(12).keys()));
    group.start(client, 12);
    await group.untilCounts(6, 6);
    group.start(client, 12);
    await group.untilCounts(4, 4, 4);
    // The first worker is also the one that computes the assignment.
    await first.stop();
    await group.untilCounts(0, 6, 6);
    expect(group.calls).toHaveLength(12 + 6 + 4 + 4);
  });

  it('workers in excess of the partitions wait as standbys', { tags: 'slow' }, async () => {
    await using group = new TestWorkers('/standby');
    const first = group.start(client, ['only']);
    await group.untilCounts(1);
    const standby = group.start(client, ['only']);
    await until(async () => (await childrenOf('/standby/workers')) === 2);
    await first.stop();
    await until(() => standby.owned.has('only'));
    expect(group.calls).toHaveLength(2);
  });

  it('withPartitions spreads many groups of one partition over the clients', { tags: 'slow' }, async () => {
    const groups = Array.from({ length: 9 }, (_, at) => new TestWorkers(`/spread/${at}`));
    await using cleanup = new Cleanup();
    for (const group of groups) cleanup.use(group);
    const workers: TestWorker[][] = [];
    const counts = (): number[] => workers.map((own) => own.filter(({ owned }) => owned.size > 0).length);
    for (let at = 0; at < 3; at += 1) {
      const own = cluster.client({ timeoutMs: PATIENCE_MS });
      workers.push(groups.map((group) => group.start(own, 1)));
      await until(() => counts().reduce((sum, count) => sum + count) === 9 && counts().every((count) => count > 0));
    }
    await until(() => Math.max(...counts()) <= 5);
  });

  it(
    'withPartitions moves the partitions of a failing worker to healthy ones, and back when it recovers',
    { tags: 'slow' },
    async () => {
      await using group = new TestWorkers('/failing');
      let isBroken = true;
      const handler = (own: Owned) => (isBroken ? Promise.reject(new Error('no database')) : untilRevoked(own));
      group.start(client, 6, { handler, onError: () => undefined, retryDelayMs: 20 });
      await until('a worker that is alone to keep trying', () => group.calls.length > 6 * 4);
      group.start(client, 6);
      group.start(client, 6);
      await group.untilCounts(0, 3, 3);
      isBroken = false;
      await group.untilCounts(2, 2, 2);
    },
  );

  it('during a rolling deploy every listed partition runs on a worker that lists it', { tags: 'slow' }, async () => {
    await using group = new TestWorkers('/deploy');
    const old = group.start(client, ['a', 'b', 'removed']);
    await group.untilCounts(3);
    const next = group.start(client, ['a', 'b', 'c', 'd', '__proto__']);
    await group.untilCounts(3, 3);
    expect([...next.owned.keys()].sort()).toEqual(['__proto__', 'c', 'd']);
    await old.stop();
    await group.untilCounts(0, 5);
    expect(group.calls).toHaveLength(8);
  });
});

describe('a partition handler', () => {
  it(
    'a slow partition handler delays only its own handover, and appears in the list of locks',
    { tags: 'slow' },
    async () => {
      await using group = new TestWorkers('/slow');
      const finish = Promise.withResolvers<void>();
      const handler = (owned: Owned) => (owned.partition === 0 ? finish.promise : untilRevoked(owned));
      const old = group.start(client, 2, { handler, data: 'old' });
      await group.untilCounts(2);
      let hasStopped = false;
      void old.stop().then(() => (hasStopped = true));
      const next = group.start(client, 2, { data: 'next' });
      await until(async () => next.owned.has(1) && (await childrenOf('/slow/partitions/0')) === 2);
      const { locks } = await new Inspector(client).listLocks('/slow');
      const shown = locks.map(({ path, holders, waiters }) => [
        path,
        ...[...holders, ...waiters].map(({ data }) => new TextDecoder().decode(data)),
      ]);
      expect([hasStopped, next.owned.has(0)]).toEqual([false, false]);
      finish.resolve();
      expect(shown).toEqual([
        ['/slow/partitions/0', 'old', 'next'],
        ['/slow/partitions/1', 'next'],
      ]);
      await until(() => hasStopped && next.owned.has(0));
    },
  );

  it('a partition handler that returns early keeps its partition, and is not called again', async () => {
    await using group = new TestWorkers('/early');
    group.start(client, 2, { handler: () => undefined });
    await group.untilCounts(2);
    group.start(client, 2);
    await group.untilCounts(1, 1);
    expect(group.calls).toHaveLength(3);
  });

  it('a partition handler that throws stops its worker after the other handlers have finished', async () => {
    await using group = new TestWorkers('/throws');
    const [failure, fail] = [new Error('no database'), Promise.withResolvers<void>()];
    let hasFinished = false;
    const handler = async (owned: Owned): Promise<void> => {
      if (owned.partition === 0) return fail.promise;
      await untilRevoked(owned);
      await client.exists('/');
      hasFinished = true;
    };
    const worker = group.start(client, 2, { handler });
    await group.untilCounts(2);
    fail.reject(failure);
    await expect(worker.finished).rejects.toBe(failure);
    expect([hasFinished, await childrenOf('/throws/workers')]).toEqual([true, 0]);
  });

  it('a partition handler that throws is called again if onError is set, and onError receives no aborts', async () => {
    await using group = new TestWorkers('/retry');
    const failures = [new Error('first'), new Error('second')];
    const errors: unknown[] = [];
    const handler = ({ partition, signal }: Owned): Promise<void> => {
      if (partition === 0 && errors.length < 2) throw failures[errors.length]!;
      return delay(NEVER_MS, undefined, { signal });
    };
    const worker = group.start(client, 2, { handler, onError: (...args) => void errors.push(args) });
    await until(() => group.calls.length === 4 && worker.owned.size === 2);
    await worker.stop();
    expect(errors).toEqual(failures.map((failure) => [failure, 0]));
  });

  it(
    'a partition handler that throws after an abort does not stop its worker, unless onError throws',
    { tags: 'slow' },
    async () => {
      using _warning = expectWarning('ZKL_CALLBACK_FAILED');
      await using group = new TestWorkers('/late');
      const failure = new Error('flush failed');
      const handler = (owned: Owned) => untilRevoked(owned).then(() => Promise.reject(failure));
      const onError = (error: unknown): never => {
        throw error;
      };
      group.start(client, 2, { handler });
      await group.untilCounts(2);
      const strict = group.start(client, 2, { handler, onError });
      await group.untilCounts(1, 1);
      await expect(strict.stop()).rejects.toBe(failure);
      await group.untilCounts(2, 0);
    },
  );

  it.each(['works', 'stops'])(
    'a partition worker stops if an async onError rejects while the worker %s',
    async (when) => {
      const stop = new AbortController();
      const failure = new Error('the report was not sent');
      const path = `/async-error/${when}`;
      const handler = (): Promise<void> => Promise.reject(new Error('failed'));
      const onError = async (): Promise<void> => {
        if (when === 'stops') {
          stop.abort();
          await until(async () => (await childrenOf(`${path}/partitions/0`)) === 0);
        }
        throw failure;
      };
      await expect(withPartitions(client, path, 1, handler, { onError, signal: stop.signal })).rejects.toBe(failure);
      expect(await childrenOf(`${path}/workers`)).toBe(0);
    },
  );
});

describe('a partition worker', () => {
  it(
    'a worker loses its partitions when its session expires, and rejoins when its handlers have finished',
    { tags: 'slow' },
    async () => {
      await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
      await using cutOff = cluster.client({ endpoints: [proxy.address], discover: false });
      await using group = new TestWorkers('/expiry');
      const finish = Promise.withResolvers<void>();
      const errors: unknown[] = [];
      const handler = (owned: Owned) => finish.promise.then(() => untilRevoked(owned));
      group.start(cutOff, 2, { sessionTimeoutMs: 1_500, handler, onError: (error) => void errors.push(error) });
      await group.untilCounts(2);
      proxy.muted = true;
      group.start(client, 2);
      await group.untilCounts(0, 2);
      proxy.cut();
      await until(() => errors.length === 2);
      const workers = await childrenOf('/expiry/workers');
      finish.resolve();
      expect(workers).toBe(1);
      expect(errors[0]).toMatchObject({ name: 'TimeoutError', message: expect.stringContaining('/expiry') as string });
      await group.untilCounts(1, 1);
    },
  );

  it('a partition worker finishes when its client is closed', { tags: 'slow' }, async () => {
    await using group = new TestWorkers('/closed');
    const own = cluster.client();
    const worker = group.start(own, 2);
    await group.untilCounts(2);
    group.start(client, 2);
    await group.untilCounts(1, 1);
    await own.close();
    await worker.finished;
    await group.untilCounts(0, 2);
  });

  it('a partition worker recovers when another client overwrites or deletes its znodes', { tags: 'slow' }, async () => {
    using _warning = expectWarning('ZKL_INVALID_DATA');
    await using group = new TestWorkers('/damaged');
    const worker = group.start(client, 2);
    await group.untilCounts(2);
    await client.create('/damaged/workers/note', 'not a worker');
    await client.set('/damaged/workers', '{"assignment":7}');
    await until(async () => (await client.get('/damaged/workers')).text().includes('worker-'));
    await client.deleteRecursive('/damaged/partitions/0');
    await until(() => group.calls.length === 3 && worker.owned.size === 2);
    await client.deleteRecursive('/damaged');
    await until(() => group.calls.length >= 5 && worker.owned.size === 2);
  });

  it('no partition moves when another client overwrites the assignment with garbage', { tags: 'slow' }, async () => {
    using _warning = expectWarning('ZKL_INVALID_DATA');
    await using group = new TestWorkers('/garbage');
    group.start(client, 6);
    await group.untilCounts(6);
    group.start(client, 6);
    await group.untilCounts(3, 3);
    const assignment = async (): Promise<string> => (await client.get('/garbage/workers')).text();
    const before = await assignment();
    await client.set('/garbage/workers', Uint8Array.of(0xff));
    await until(async () => (await assignment()).includes('worker-'));
    expect(await assignment()).toBe(before);
  });

  it('a worker rejoins when another client overwrites its list of partitions', { tags: 'slow' }, async () => {
    await using group = new TestWorkers('/overwritten');
    const worker = group.start(client, 2);
    await group.untilCounts(2);
    const { children } = await client.listChildren('/overwritten/workers');
    await client.set(children[0]!.path, 'garbage');
    await until(() => group.calls.length === 4 && worker.owned.size === 2);
  });

  it('an unrelated znode under `workers` is not mistaken for a partition worker', async () => {
    await using group = new TestWorkers('/foreign');
    await client.put('/foreign/workers/backup-0000000000', '{"partitions":["0","1"]}');
    group.start(client, 2);
    await group.untilCounts(2);
  });

  it(
    'withPartitions keeps its partitions if only the watches of their locks are refused',
    { tags: 'slow' },
    async () => {
      await using limited = await Cluster.start(1, { limits: { watchesPerStreamMax: 5 } });
      await using group = new TestWorkers('/watches');
      group.start(limited.client(), 2);
      await group.untilCounts(2);
    },
  );

  // The limits are reached by the worker's watch and by the coordinator's watch.
  it.each([1, 3])(
    'withPartitions rejects if the server allows only %i watches',
    { tags: 'slow' },
    async (watchesPerStreamMax) => {
      await using limited = await Cluster.start(1, { limits: { watchesPerStreamMax } });
      await using group = new TestWorkers('/watches');
      await expect(group.start(limited.client(), 2).finished).rejects.toMatchObject({ code: 'TOO_MANY_WATCHES' });
    },
  );

  it('a partition worker rejects and leaves the group on an error that a retry cannot resolve', async () => {
    await using group = new TestWorkers('/quota');
    await client.create('/quota');
    await client.setQuota('/quota', { countHard: 6 });
    await expect(group.start(client, 8).finished).rejects.toMatchObject({ code: 'QUOTA_EXCEEDED' });
    expect(await childrenOf('/quota/workers')).toBe(0);
  });

  it('a partition worker is not interrupted when the leader fails', { tags: 'slow' }, async () => {
    await using group = new TestWorkers('/failover');
    group.start(client, 4);
    await group.untilCounts(4);
    const leader = await cluster.untilLeader();
    await cluster.kill([leader]);
    group.start(client, 4);
    await group.untilCounts(2, 2);
    expect(group.calls).toHaveLength(6);
    await cluster.serve([leader]);
  });
});

it.each<[message: string, path: unknown, partitions: unknown, handler?: unknown, options?: unknown]>([
  ['Invalid path: "/"', '/', 1],
  ['ends with /', '/invalid/', 1],
  ['Invalid partitions: 0', '/invalid', 0],
  ['Invalid partitions: 4097', '/invalid', 4_097],
  ['Invalid partitions: "8"', '/invalid', '8'],
  ['Invalid partitions: an array of length 0', '/invalid', []],
  ['Invalid partition name: 1', '/invalid', [1]],
  ['Invalid partition name: "a/b"', '/invalid', ['a/b']],
  ['Invalid partition name: ".."', '/invalid', ['..']],
  ['Invalid partition name: "é', '/invalid', ['é'.repeat(61)]],
  ['"a" is listed twice', '/invalid', ['a', 'a']],
  ['Invalid handler: an object', '/invalid', 1, {}],
  ['must be an object', '/invalid', 1, undefined, null],
  ['Invalid onError', '/invalid', 1, undefined, { onError: true }],
  ['Invalid data', '/invalid', 1, undefined, { data: 1 }],
  ['Invalid sessionTimeoutMs', '/invalid', 1, undefined, { sessionTimeoutMs: 0 }],
  ['Invalid retryDelayMs', '/invalid', 1, undefined, { retryDelayMs: -1 }],
])(
  'withPartitions rejects invalid arguments: %s',
  async (message, path, partitions, handler = untilRevoked, options = {}) => {
    const call = withPartitions as (...args: unknown[]) => Promise<void>;
    await expect(call(client, path, partitions, handler, options)).rejects.toMatchObject({
      code: 'BAD_ARGUMENTS',
      message: expect.stringContaining(message) as string,
    });
  },
);
