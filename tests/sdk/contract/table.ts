/** Every recipe and adapter against every rule. A row's name starts with its file or package. */
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import {
  jsonCodec,
  leaderTerms,
  liveValue,
  onlyOne,
  runOnce,
  ServiceDirectory,
  withLock,
  withPartitions,
  type Client,
} from '@zkl/client-sdk';
import { Barrier } from '@zkl/client-sdk/recipes/barrier';
import { claim } from '@zkl/client-sdk/recipes/claim';
import { AtomicValue, Counter } from '@zkl/client-sdk/recipes/counter';
import { DoubleBarrier } from '@zkl/client-sdk/recipes/double-barrier';
import { fencedSet } from '@zkl/client-sdk/recipes/fencing';
import { Group } from '@zkl/client-sdk/recipes/group';
import { LeaderElection } from '@zkl/client-sdk/recipes/leader-election';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { MultiLock } from '@zkl/client-sdk/recipes/multi-lock';
import { PersistentEphemeral } from '@zkl/client-sdk/recipes/persistent-ephemeral';
import { Queue } from '@zkl/client-sdk/recipes/queue';
import { ReadWriteLock } from '@zkl/client-sdk/recipes/read-write-lock';
import { Semaphore } from '@zkl/client-sdk/recipes/semaphore';
import { currentLock, Locked, OnlyOne, WhileLeading, ZklModule } from '@zkl/nestjs';
import { zklCoordinator } from '@zkl/node-cron';
import { Redlock } from '@zkl/redlock';
import { Redlock as Redlock4 } from '@zkl/redlock/v4';
import { expect } from 'vitest';
import { z } from 'zod';
import { NEVER_MS, until } from '../../support/until.js';
import { withResolvers } from './fixture.js';
import {
  followsZnodes,
  makesCalls,
  NO_SESSION,
  reports,
  returnsHandle,
  runsFunction,
  startBlocked,
  usesClientTimeout,
  type Row,
  type Run,
} from './rules.js';

export const locked: Run = (client, fn) => withLock(client, '/a', ({ signal }) => fn(signal));
export const once: Run = (client, fn) => runOnce(client, 'a', 1, ({ signal }) => fn(signal));
const job: Run = (client, fn) => onlyOne(client, 'a', { quietMs: 1 }, fn)();
export const leading: Run = async (client, fn) => {
  for await (const term of leaderTerms(client, '/a')) return await fn(term.signal);
};
export const partitioned: Run = (client, fn) => {
  const stop = new AbortController();
  const options = { signal: stop.signal, rebalanceDelayMs: 0 };
  return withPartitions(client, '/a', 1, ({ signal }) => fn(signal).then(() => stop.abort()), options);
};

/** Runs a Nest application with one decorated method, until `use` has finished. */
async function inNest(
  client: Client,
  decorator: MethodDecorator,
  method: (signal?: AbortSignal) => unknown,
  use: (call: () => unknown) => unknown = (call) => call(),
): Promise<void> {
  class Provider {
    run(signal?: AbortSignal): unknown {
      return method(signal);
    }
  }
  const descriptor = Object.getOwnPropertyDescriptor(Provider.prototype, 'run')!;
  decorator(Provider.prototype, 'run', descriptor);
  Object.defineProperty(Provider.prototype, 'run', descriptor);
  // Nest creates a module's class like a provider.
  Module({ imports: [ZklModule.forRoot({ client })] })(Provider);
  const app = await NestFactory.createApplicationContext(Provider, { logger: false, abortOnError: false });
  try {
    await use(() => app.get(Provider).run());
  } finally {
    await app.close();
  }
}

const whileLeading: Run = (client, fn) => {
  const done = withResolvers<void>();
  const method = (signal?: AbortSignal) => Promise.resolve(signal).then(fn).then(done.resolve, done.reject);
  if (client.state === 'closed') done.resolve();
  return inNest(client, WhileLeading('a'), method, () => done.promise);
};

async function keepBriefly(znode: PersistentEphemeral): Promise<void> {
  await znode.ready.finally(() => znode.close());
}

async function passBarrier(client: Client): Promise<void> {
  await using session = await client.session();
  const barrier = new DoubleBarrier(session, '/a', 1);
  await barrier.enter();
  await barrier.leave();
}

const ephemeral = (client: Client) => keepBriefly(new PersistentEphemeral(client, '/a'));
const live = (client: Client) => liveValue(client, '/a', { schema: z.number(), default: 0 });
const services = (client: Client) => new ServiceDirectory(client, '/a', z.number().positive());

export const TABLE: Readonly<Record<string, Row>> = {
  'with-lock': runsFunction(locked),
  'run-once': runsFunction(once),
  'only-one': { ...runsFunction(job, 0), sessionTimeout: NO_SESSION },
  'leader-election terms': runsFunction(leading),
  partitions: runsFunction(partitioned),

  lock: returnsHandle((session) => new Lock(session, '/a').acquire(), job),
  'leader-election class': returnsHandle((session) => new LeaderElection(session, '/a').lead(), job),
  'multi-lock': returnsHandle((session) => new MultiLock(session, ['/a', '/b']).acquire(), job),
  'read-write-lock': returnsHandle((session) => new ReadWriteLock(session, '/a').acquireWrite(), job),
  semaphore: returnsHandle((session) => new Semaphore(session, '/a', 1).acquire(), job),
  queue: returnsHandle(async (session) => {
    const queue = new Queue(session, '/a');
    await queue.put('x');
    return queue.take();
  }, job),

  'live-value': {
    ...followsZnodes(live, '/a'),
    failures: reports('live_value_failed', '/a', (client) => live(client).then(() => client.put('/a', 'text'))),
  },
  group: {
    ...followsZnodes((client) => new Group(client, '/a').follow(), '/a/b'),
    failures: reports('recipe_failed', '/a/', (client) => new Group(client, '/a').stay(client, '')),
    sessionTimeout: usesClientTimeout((client) => keepBriefly(new Group(client, '/a').stay(client, 'b'))),
  },
  'service-discovery': {
    ...followsZnodes((client) => services(client).follow('b'), '/a/b/c'),
    async failures(fixture) {
      const directory = services(fixture.client());
      await directory.announce('b', 'c', -1).ready;
      expect((await directory.follow('b')).instances()).toEqual([]);
      expect(fixture.lines.filter(({ event }) => event === 'invalid_data')).toMatchObject([
        { path: '/a/b/c' },
        { path: '/a/b/c' },
      ]);
    },
    sessionTimeout: usesClientTimeout((client) => keepBriefly(services(client).announce('b', 'c', 1))),
  },
  'persistent-ephemeral': {
    ...makesCalls(ephemeral),
    // An announcement is withdrawn at once, so that no new request arrives during the drain.
    async lateShutdown(fixture) {
      const client = fixture.client();
      await new PersistentEphemeral(client, '/a').ready;
      await startBlocked(fixture, job, client);
      void client.close();
      await until(async () => (await client.exists('/a')) === undefined);
    },
    failures: reports('recipe_failed', '/a', (client) => new PersistentEphemeral(client, '/a', {} as never)),
    sessionTimeout: usesClientTimeout(ephemeral),
  },

  barrier: makesCalls((client) => new Barrier(client, '/a').raise()),
  'double-barrier': { ...makesCalls(passBarrier), sessionTimeout: usesClientTimeout(passBarrier) },
  claim: makesCalls((client) => claim(client, '/a/b')),
  fencing: {
    ...makesCalls((client) => client.put('/a', '').then(() => fencedSet(client, '/a', 'x', 1n))),
    failures: (fixture) => expect(fencedSet(fixture.client(), '/a', 'x', 1n)).rejects.toThrow('NO_NODE'),
  },
  counter: {
    ...makesCalls((client) => new Counter(client, '/a').add()),
    async callbacks(fixture) {
      const client = fixture.client();
      const broken = { ...jsonCodec<number>(), encode: (): never => expect.fail('broken codec') };
      await expect(new AtomicValue(client, '/a', broken).update(() => 1)).rejects.toThrow('broken codec');
      expect(await new Counter(client, '/a').add()).toBe(1n);
    },
  },

  'nestjs @Locked': runsFunction((client, fn) => inNest(client, Locked('a'), () => fn(currentLock()!.signal))),
  'nestjs @WhileLeading': runsFunction(whileLeading),
  'nestjs @OnlyOne': {
    ...runsFunction((client, fn) => inNest(client, OnlyOne('a', { quietMs: 1 }), fn), 0),
    sessionTimeout: NO_SESSION,
  },
  'node-cron': {
    ...makesCalls(async (client) => zklCoordinator(client).shouldRun('a', 1)),
    async lateShutdown(fixture) {
      const client = fixture.client();
      await startBlocked(fixture, job, client);
      void client.close();
      await expect(zklCoordinator(client).shouldRun('a', 1)).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    },
  },
  'redlock using': {
    ...runsFunction((client, fn) => new Redlock(client).using(['a'], NEVER_MS, fn)),
    sessionTimeout: NO_SESSION,
  },
  'redlock v4': {
    ...makesCalls((client) => new Redlock4(client).lock('a', NEVER_MS)),
    async callbacks(fixture) {
      const redlock = new Redlock4(fixture.client({ chroot: '/missing' }));
      redlock.on('clientError', () => JSON.stringify(1n));
      await expect(redlock.lock('a', NEVER_MS)).rejects.toBeInstanceOf(Redlock4.LockError);
      await fixture.logged('callback_failed');
    },
  },
};
