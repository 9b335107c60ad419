import { Injectable, Module, type Provider } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { CronExpression } from '@nestjs/schedule';
import { Schedules, type Client } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { currentLock, Locked, OnlyOne, Scheduled, ZklModule, type ScheduledRun } from './index.ts';

const RARELY = '0 0 29 2 *';
let cluster: TestCluster;
let client: Client;
const warn = vi.fn();
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
  client = cluster.client({ timeoutMs: 60_000, logger: { info: vi.fn(), warn } });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => cluster[Symbol.asyncDispose]());

async function start(...providers: Provider[]): Promise<void> {
  @Module({ imports: [ZklModule.forRoot({ client })], providers })
  class App {}
  const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
  onTestFinished(() => app.close());
}

async function statusOf(name: string) {
  await expect.poll(() => client.exists(`/schedules/${name}`)).toBeDefined();
  return await new Schedules(client).get(name);
}

it('retries a method as the job Class.method, also under @Locked in either order', async () => {
  const calls: string[] = [];
  @Injectable()
  class Invoices {
    readonly #label = 'own';

    @Scheduled(RARELY, { retryDelayMs: 0 })
    @Locked('above')
    async above({ attempt }: ScheduledRun): Promise<void> {
      calls.push(`${this.#label} ${attempt} ${typeof currentLock()?.token}`);
      if (attempt === 1) throw new Error('no printer');
    }

    @Locked('below')
    @Scheduled(RARELY)
    async below(): Promise<void> {
      calls.push(`below ${typeof currentLock()?.token}`);
    }
  }
  await start(Invoices);
  for (const name of ['Invoices.above', 'Invoices.below']) {
    await statusOf(name);
    await new Schedules(client).runNow(name);
    await expect.poll(async () => (await statusOf(name)).runs[0]?.outcome).toBe('succeeded');
  }
  expect(calls).toEqual(['own 1 bigint', 'own 2 bigint', 'below bigint']);
});

it.each([
  ['Asia/Tokyo', 'Asia/Tokyo'],
  ['', 'UTC'],
])("takes the options of @Cron, and with TZ='%s' the zone %s", async (tz, timeZone) => {
  vi.stubEnv('TZ', tz);
  @Injectable()
  class Zones {
    @Scheduled(RARELY, { name: 'off', disabled: true })
    @Scheduled(RARELY, { name: `local${tz.length}` })
    @Scheduled(RARELY, { name: 'berlin', timeZone: 'Europe/Berlin' })
    run(): void {}
  }
  await start(Zones);
  expect(await statusOf(`local${tz.length}`)).toMatchObject({ timeZone });
  expect(await statusOf('berlin')).toMatchObject({ timeZone: 'Europe/Berlin' });
  expect(await client.exists('/schedules/off')).toBeUndefined();
});

it('accepts every CronExpression without a warning', async () => {
  class Constants {
    run(): void {}
  }
  const descriptor = Object.getOwnPropertyDescriptor(Constants.prototype, 'run')!;
  for (const [name, cron] of Object.entries(CronExpression))
    Scheduled(cron, { name, path: '/constants', timeZone: 'UTC' })(Constants.prototype, 'run', descriptor);
  warn.mockClear();
  await start(Constants);
  await expect
    .poll(async () => (await client.exists('/constants'))?.numChildren)
    .toBe(Object.keys(CronExpression).length);
  expect(warn.mock.calls).toEqual([]);
});

it('refuses what it cannot run as written', async () => {
  const decorate =
    (...given: Parameters<typeof Scheduled>) =>
    () =>
      Scheduled(...given)({}, 'run', { value: vi.fn() });
  expect(decorate('61 * * * *')).toThrow('61');
  expect(decorate(RARELY, { utcOffset: 2 } as object)).toThrow('utcOffset');
  expect(() => Scheduled(RARELY)(Object, 'keys', { value: vi.fn() })).toThrow('instance method');
  @Injectable()
  class Both {
    @Scheduled(RARELY)
    @OnlyOne('both', { quietMs: 1 })
    run(): void {}

    // @ts-expect-error The argument would be the run, and not the default.
    @Scheduled(RARELY)
    purge(_days = 30): void {}
  }
  await expect(start(Both)).rejects.toThrow('Both.run has both @Scheduled and @OnlyOne');
});
