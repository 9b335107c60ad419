/** The decorators at their edges: nested calls, provider scopes, and application shutdown. */
import { Injectable, Logger, Module, Scope, type INestApplicationContext, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Interval } from '@nestjs/schedule';
import type { Client } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { OnlyOne, WhileLeading, ZklModule } from './index.js';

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

  it.each(['REQUEST', 'TRANSIENT'] as const)('is ignored with a warning in scope %s', async (scope) => {
    @Injectable({ scope: Scope[scope] })
    class Scoped {
      @WhileLeading('scoped')
      send(): void {}
    }
    const warn = vi.spyOn(Logger.prototype, 'warn');
    const session = vi.spyOn(client, 'session');
    await (await start(Scoped)).close();
    expect(warn).toHaveBeenCalledWith(expect.stringContaining('@WhileLeading is ignored, because Scoped'));
    expect(session).not.toHaveBeenCalled();
  });
});
