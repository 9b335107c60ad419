/** The decorators at their edges: nested calls and application shutdown. */
import { Injectable, Module, type INestApplicationContext, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Interval } from '@nestjs/schedule';
import type { Client } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { currentLock, Locked, OnlyOne, WhileLeading, ZKL_CLIENT, ZklModule } from './index.ts';

let cluster: TestCluster;
let client: Client;
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
  client = cluster.client({ timeoutMs: 60_000 });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => cluster[Symbol.asyncDispose]());

function start(...providers: Provider[]): Promise<INestApplicationContext> {
  @Module({ imports: [ZklModule.forRoot({ client })], providers })
  class App {}
  return NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
}

it('@OnlyOne skips runs for most of an @Interval, in either order of the decorators', async () => {
  @Injectable()
  class Jobs {
    @Interval(60_000)
    @OnlyOne('above', { quietMs: 30_000 })
    async above(): Promise<void> {}

    @OnlyOne('below', { quietMs: 30_000 })
    @Interval(100_000)
    async below(): Promise<void> {}

    @OnlyOne('plain', { quietMs: 30_000 })
    async plain(): Promise<void> {}
  }
  const app = await start(Jobs);
  const create = vi.spyOn(client, 'create');
  for (const [name, ttlMs] of [
    ['above', 54_000],
    ['below', 90_000],
    ['plain', 30_000],
  ] as const) {
    await app.get(Jobs)[name]();
    expect(create).toHaveBeenLastCalledWith(`/only-one/${name}`, null, expect.objectContaining({ ttlMs }));
  }
  await app.close();
});

describe('@WhileLeading', () => {
  it('is aborted before its provider is destroyed', async () => {
    const events: string[] = [];
    @Injectable()
    class Mailer {
      @WhileLeading('destroyed')
      send(signal: AbortSignal): void {
        events.push('started');
        signal.addEventListener('abort', () => events.push('aborted'));
      }

      onModuleDestroy(): void {
        events.push(`destroyed ${this.constructor.name}`);
      }
    }
    const app = await start(Mailer);
    await expect.poll(() => events).toEqual(['started']);
    await app.close();
    expect(events).toEqual(['started', 'aborted', 'destroyed Mailer']);
  });
});

describe('@Locked', () => {
  @Injectable()
  class Guarded {
    @Locked((name: string) => name)
    async run<T>(_name: string, work: () => T): Promise<Awaited<T>> {
      return await work();
    }
  }
  const token = (): bigint => currentLock()!.token;
  const entriesOf = async (name: string): Promise<number> => (await client.exists(`/locks/${name}`))?.numChildren ?? 0;

  /** A method body that runs until `finish` is called. */
  function blocked(signalOf = () => currentLock()!.signal) {
    let finish!: () => void;
    let onStart!: (signal: AbortSignal) => void;
    const finished = new Promise<void>((resolve) => (finish = resolve));
    const started = new Promise<AbortSignal>((resolve) => (onStart = resolve));
    const work = (): Promise<void> => {
      onStart(signalOf());
      return finished;
    };
    return { work, started, finish };
  }

  it('is re-entered by a nested call, also through another lock, but not after it has returned', async () => {
    const guarded = (await start(Guarded)).get(Guarded);
    const timer = blocked();
    const { outer, inner, later } = await guarded.run('a', async () => ({
      outer: token(),
      inner: await guarded.run('b', () => guarded.run('a', token)),
      later: timer.work().then(() => guarded.run('a', token)),
    }));
    timer.finish();
    expect(inner).toBe(outer);
    expect(await later).toBeGreaterThan(outer);
  });

  it('runs nested calls one at a time, and keeps the lock for those that were not awaited', async () => {
    const guarded = (await start(Guarded)).get(Guarded);
    const [first, second] = [blocked(), vi.fn()];
    const outer = guarded.run('c', () => {
      void guarded.run('c', first.work);
      void guarded.run('c', second);
    });
    const signal = await first.started;
    expect([await entriesOf('c'), signal.aborted, second.mock.calls.length]).toEqual([1, false, 0]);
    first.finish();
    await outer;
    expect([await entriesOf('c'), signal.aborted, second.mock.calls.length]).toEqual([0, true, 1]);
  });

  it('works with a client that is provided without the module', async () => {
    @Module({ providers: [Guarded, { provide: ZKL_CLIENT, useValue: client }] })
    class Bare {}
    const app = await NestFactory.createApplicationContext(Bare, { logger: false, abortOnError: false });
    expect(await app.get(Guarded).run('d', token)).toBeGreaterThan(0n);
  });

  it('lets a running call finish at shutdown, and rejects a waiting one', async () => {
    const app = await start(Guarded);
    const guarded = app.get(Guarded);
    const { work, started, finish } = blocked(() => new AbortController().signal);
    const running = guarded.run('e', () => work().then(() => guarded.run('f', () => 'done')));
    await started;
    const waiting = guarded.run('e', token);
    const closing = app.close();
    await expect(waiting).rejects.toMatchObject({ code: 'CLIENT_CLOSED' });
    finish();
    expect(await running).toBe('done');
    await closing;
  });
});
