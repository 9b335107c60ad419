/** An application's shutdown: what stops at once, what may finish, and what limits it. */
import { once } from 'node:events';
import { createServer, get, type IncomingMessage } from 'node:http';
import type { AddressInfo } from 'node:net';
import { Injectable, Module, type ModuleMetadata } from '@nestjs/common';
import { HttpAdapterHost, NestFactory } from '@nestjs/core';
import { Schedules, withLock, type Client, type ScheduledRun } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { ZKL_CLIENT } from './client-injection.ts';
import { currentLock, Locked, OnlyOne, Scheduled, WhileLeading, ZklModule, type ZklModuleOptions } from './index.ts';

const RARELY = '0 0 29 2 *';
let cluster: TestCluster;
let client: Client;
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
  client = cluster.client({ timeoutMs: 60_000, drainTimeoutMs: 600_000 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

function start(options: ZklModuleOptions, { imports = [], providers = [] }: ModuleMetadata) {
  @Module({ imports: [ZklModule.forRoot(options), ...imports], providers })
  class App {}
  return NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
}

function gate() {
  let open!: () => void;
  const opened = new Promise<void>((resolve) => (open = resolve));
  return { open, pass: vi.fn(() => opened) };
}

async function runNow(name: string): Promise<void> {
  await expect.poll(() => client.exists(`/schedules/${name}`)).toBeDefined();
  await new Schedules(client).runNow(name);
}

@Injectable()
class Payments {
  @Locked((name: string) => name)
  async pay(name: string): Promise<string> {
    return name;
  }
}

/** Delays the shutdown until a request has finished, as Nest's HTTP server does. */
const serverOf = (request: () => unknown) => ({ provide: 'server', useValue: { beforeApplicationShutdown: request } });

it('stops all new work when the first provider is destroyed, in whichever module', async () => {
  const [slow, report] = [gate(), vi.fn()];
  let term: AbortSignal | undefined;
  @Injectable()
  class Jobs {
    @Scheduled(RARELY, { name: 'first' })
    job(): void {}

    @OnlyOne('first', { quietMs: 1 })
    async report(): Promise<void> {
      report();
    }

    @WhileLeading('first')
    lead(signal: AbortSignal): void {
      term = signal;
    }
  }
  @Module({ providers: [Jobs] })
  class Inner {}
  const providers = [{ provide: 'slow', useValue: { onModuleDestroy: slow.pass } }];
  const app = await start({ client }, { imports: [Inner], providers });
  const instances = async () => (await client.exists('/schedules/first/instances'))?.numChildren;
  await expect.poll(async () => [await instances(), term?.aborted]).toEqual([1, false]);
  const closing = app.close();
  await expect.poll(() => slow.pass).toHaveBeenCalled();
  await app.get(Jobs).report();
  expect([await instances(), term?.aborted, report.mock.calls.length]).toEqual([0, true, 0]);
  slow.open();
  await closing;
});

it('destroys no provider under a running job, and records its success', async () => {
  const [work, closePool] = [gate(), vi.fn()];
  @Injectable()
  class Jobs {
    @Scheduled(RARELY, { name: 'running' })
    async job(): Promise<void> {
      await work.pass();
      await this.inner();
    }

    @OnlyOne('inner', { quietMs: 60_000 })
    async inner(): Promise<void> {}
  }
  const app = await start(
    { client },
    { providers: [Jobs, { provide: 'pool', useValue: { onModuleDestroy: closePool } }] },
  );
  await runNow('running');
  await expect.poll(() => work.pass).toHaveBeenCalled();
  const closing = app.close();
  await expect.poll(async () => (await client.get('/schedules/running')).text()).toContain('isStopping');
  expect(closePool).not.toHaveBeenCalled();
  work.open();
  await closing;
  expect(closePool).toHaveBeenCalledOnce();
  expect(await client.exists('/only-one/inner')).toBeDefined();
  expect((await new Schedules(client).get('running')).runs).toMatchObject([{ outcome: 'succeeded' }]);
});

it('does not wait for a job beyond drainTimeoutMs', async () => {
  const work = gate();
  @Injectable()
  class Jobs {
    @Scheduled(RARELY, { name: 'late' })
    job(): Promise<void> {
      return work.pass();
    }
  }
  const warn = vi.fn();
  const own = cluster.client({ drainTimeoutMs: 10, logger: { info: vi.fn(), warn } });
  const app = await start({ client: own }, { providers: [Jobs] });
  await runNow('late');
  await expect.poll(() => work.pass).toHaveBeenCalled();
  await app.close();
  await expect
    .poll(() => warn)
    .toHaveBeenCalledWith(expect.anything(), expect.stringContaining('The job late is still'));
  work.open();
});

it('lets an accepted request wait for its lock', async () => {
  const [holder, server] = [gate(), gate()];
  const holding = withLock(client, '/locks/accepted', holder.pass);
  await expect.poll(() => holder.pass).toHaveBeenCalled();
  const app = await start({ client }, { providers: [Payments, serverOf(server.pass)] });
  const request = app.get(Payments).pay('accepted');
  const closing = app.close();
  await expect.poll(() => server.pass).toHaveBeenCalled();
  holder.open();
  expect([await request, await app.get(Payments).pay('later')]).toEqual(['accepted', 'later']);
  server.open();
  await Promise.all([closing, holding]);
});

it('lets a call wait beyond drainTimeoutMs while zkl responds', async () => {
  const holder = gate();
  const holding = withLock(client, '/locks/patient', holder.pass);
  await expect.poll(() => holder.pass).toHaveBeenCalled();
  const own = cluster.client({ drainTimeoutMs: 10 });
  // A response without I/O, so that a busy machine is not taken for an outage.
  const probe = vi.spyOn(own, 'exists').mockResolvedValue(await own.exists('/'));
  const app = await start({ client: own }, { providers: [Payments, serverOf(() => request)] });
  const request = app.get(Payments).pay('patient');
  const closing = app.close();
  await Promise.race([request, vi.waitUntil(() => probe.mock.calls.length > 12, 60_000)]);
  holder.open();
  expect(await request).toBe('patient');
  await Promise.all([closing, holding]);
});

it.each([[[1, 2]], [[1, 2, 3]]])('ends without the servers %j, and leaves a given client open', async (ids) => {
  await using failing = await startTestCluster({ servers: 3, timeoutMs: 60_000 });
  const own = failing.client({ timeoutMs: 60_000, drainTimeoutMs: 10 });
  const app = await start({ client: own }, { providers: [Payments, serverOf(() => request)] });
  await own.exists('/');
  for (const id of ids) await failing.server(id).kill();
  const request = app
    .get(Payments)
    .pay('never')
    .catch((error: unknown) => error);
  await app.close();
  expect(await request).toMatchObject({ code: 'CLIENT_CLOSED' });
  expect(own.state).not.toBe('closed');
});

it("waits for a leader's method that needs its provider's hook, before it destroys imports", async () => {
  const [consumer, events] = [gate(), [] as string[]];
  const pool = { provide: 'pool', useValue: { onModuleDestroy: () => events.push('pool closed') } };
  @Module({ providers: [pool], exports: ['pool'] })
  class Database {}
  class Consumer {
    @WhileLeading('consumer')
    async consume(): Promise<void> {
      await consumer.pass();
      await client.exists('/');
      events.push('returned');
    }

    onModuleDestroy(): void {
      consumer.open();
    }
  }
  const providers = [{ provide: Consumer, inject: ['pool'], useFactory: () => new Consumer() }];
  const app = await start({ client }, { imports: [Database], providers });
  await expect.poll(() => consumer.pass).toHaveBeenCalled();
  await app.close();
  expect(events).toEqual(['returned', 'pool closed']);
});

it('ends without a server, although a request waits in a recipe of the injected client', async () => {
  const connect = (): never => {
    throw new Error('down');
  };
  const options = { endpoints: ['server:1'], connect, timeoutMs: 50 };
  const app = await start(options, { providers: [serverOf(() => request)] });
  const request = withLock(app.get<Client>(ZKL_CLIENT), '/locks/never', () => 'ran').catch((error: unknown) => error);
  await app.close();
  expect(await request).toMatchObject({ code: 'CLIENT_CLOSED' });
});

it('ends without a server, although requests wait for locks', async () => {
  @Injectable()
  class Jobs {
    @Scheduled(RARELY)
    job(): void {}

    @WhileLeading('nobody')
    lead(): void {}
  }
  const pay = () =>
    app
      .get(Payments)
      .pay('never')
      .catch((error: unknown) => error);
  const outcomes: unknown[] = [];
  const server = serverOf(async () => outcomes.push(await request, await pay()));
  const connect = (): never => {
    throw new Error('down');
  };
  const options = { endpoints: ['server:1'], connect, drainTimeoutMs: 20 };
  const app = await start(options, { providers: [Jobs, Payments, server] });
  const request = pay();
  await app.close();
  expect(outcomes).toMatchObject([{ code: 'CLIENT_CLOSED' }, { code: 'CLIENT_CLOSED' }]);
});

it('ends a keep-alive connection that is still in use', async () => {
  const server = createServer((_, response) => response.end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const connectionHeader = async () => {
    const { port } = server.address() as AddressInfo;
    const [response] = (await once(get({ host: '127.0.0.1', port }), 'response')) as [IncomingMessage];
    return response.resume().headers.connection;
  };
  const app = await start({ client }, {});
  app.get(HttpAdapterHost).httpAdapter = { getHttpServer: () => server } as never;
  const before = await connectionHeader();
  await app.close();
  const after = await connectionHeader();
  server.close();
  expect([before, after]).toEqual(['keep-alive', 'close']);
});

it('with graceMs, destroys no provider until running jobs and lock holders have finished', async () => {
  const [forJob, forLock, destroyed] = [gate(), gate(), vi.fn()];
  @Injectable()
  class Tasks {
    @Scheduled(RARELY, { name: 'long' })
    async job({ signal }: ScheduledRun): Promise<void> {
      await forJob.pass();
      signal.throwIfAborted();
    }

    @Locked('long')
    async locked(): Promise<void> {
      await forLock.pass();
      currentLock()!.signal.throwIfAborted();
    }

    onModuleDestroy = destroyed;
  }
  const shared = cluster.client({ timeoutMs: 60_000, drainTimeoutMs: 0 });
  const app = await start({ client: shared, graceMs: 600_000 }, { providers: [Tasks] });
  const call = app.get(Tasks).locked();
  await runNow('long');
  for (const { pass } of [forJob, forLock]) await expect.poll(() => pass).toHaveBeenCalled();
  const closed = app.close();
  await expect.poll(async () => (await client.get('/schedules/long')).text()).toContain('isStopping');
  forJob.open();
  await expect.poll(async () => (await new Schedules(client).get('long')).instances).toEqual([]);
  expect(destroyed).not.toHaveBeenCalled();
  forLock.open();
  await Promise.all([call, closed]);
  expect((await new Schedules(client).get('long')).runs).toMatchObject([{ outcome: 'succeeded' }]);
});

it.each([true, false])('a call that starts in the shutdown has the rest of graceMs, own client: %s', async (isOwn) => {
  const started = gate();
  let call: Promise<unknown> | undefined;
  @Injectable()
  class Tasks {
    @Locked('late')
    async locked(): Promise<void> {
      started.open();
      await once(currentLock()!.signal, 'abort');
    }
  }
  const request = (): Promise<void> => {
    call = app.get(Tasks).locked().catch(vi.fn());
    return started.pass();
  };
  const connect = () => cluster.network.connect(cluster.network.addClient(), cluster.endpoints[0]!);
  const options = isOwn ? { endpoints: cluster.endpoints, connect, timeoutMs: 60_000 } : { client };
  const app = await start({ ...options, graceMs: 1_000 }, { providers: [Tasks, serverOf(request)] });
  const startMs = performance.now();
  await app.close();
  await call;
  expect(performance.now() - startMs).toBeGreaterThan(900);
});
