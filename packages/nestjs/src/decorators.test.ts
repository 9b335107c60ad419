/** The decorators at their edges: nested calls, provider scopes, and application shutdown. */
import { Injectable, Module, type INestApplicationContext, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Interval } from '@nestjs/schedule';
import type { Client } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { OnlyOne, ZklModule } from './index.js';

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
