/** Three instances of one application, as Nest runs them. */
import { Injectable, Module, type DynamicModule, type INestApplicationContext } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule } from '@nestjs/schedule';
import { HealthCheckService, TerminusModule } from '@nestjs/terminus';
import type { Client } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  ClusterHealth,
  currentLock,
  InjectClient,
  Locked,
  OnlyOne,
  WhileLeading,
  ZKL_CLIENT,
  ZklModule,
} from './index.ts';

const waiting = { timeout: 30_000, interval: 10 };

/** What all instances have done. */
const done = { reports: [] as number[], firings: 0, paying: 0, paid: [] as string[], leaders: new Set<Jobs>() };

@Injectable()
class Jobs {
  readonly client: Client;
  readonly instance: number;
  terms = 0;
  failsToLead = false;

  constructor(@InjectClient() client: Client) {
    this.client = client;
    this.instance = instances.push(this);
  }

  @Cron('* * * * * *')
  async fire(): Promise<void> {
    done.firings += 1;
    await this.report();
  }

  // All firings of this test are within its time.
  @OnlyOne('report', { quietMs: 600_000 })
  async report(): Promise<string> {
    done.reports.push(this.instance);
    return `by ${this.instance}`;
  }

  @Locked((id: string) => `invoice/${id}`, { timeoutMs: 20_000 })
  async pay(id: string): Promise<bigint> {
    done.paying += 1;
    expect(done.paying).toBe(1);
    await this.client.exists('/');
    const { signal, token } = currentLock()!;
    expect(signal.aborted).toBe(false);
    done.paying -= 1;
    done.paid.push(id);
    return token;
  }

  @WhileLeading('mailer')
  async lead(signal: AbortSignal): Promise<void> {
    this.terms += 1;
    if (this.failsToLead) throw new Error('no printer');
    done.leaders.add(this);
    signal.addEventListener('abort', () => done.leaders.delete(this));
  }
}
const instances: Jobs[] = [];

@Module({})
class AppModule {
  static with(client: Client): DynamicModule {
    const imports = [
      ZklModule.forRoot({ client }),
      ScheduleModule.forRoot(),
      TerminusModule.forRoot({ logger: false }),
    ];
    return { module: AppModule, imports, providers: [Jobs] };
  }
}

let cluster: TestCluster;
let applications: INestApplicationContext[];
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 3 });
  const start = () => NestFactory.createApplicationContext(AppModule.with(cluster.client()), { logger: false });
  applications = await Promise.all([start(), start(), start()]);
});
afterAll(async () => {
  await Promise.all(applications.map((application) => application.close()));
  await cluster[Symbol.asyncDispose]();
});

describe('three instances of an application', () => {
  it('run a job once that all of them have in their schedule', async () => {
    await expect.poll(() => done.firings, waiting).toBeGreaterThanOrEqual(3);
    await expect.poll(() => done.reports.length, waiting).toBe(1);
    expect(await Promise.all(instances.map((jobs) => jobs.report()))).toEqual([undefined, undefined, undefined]);
    expect(done.reports).toHaveLength(1);
  });

  it('call a method with a lock one after the other, with tokens that grow', async () => {
    const tokens = await Promise.all(instances.map((jobs) => jobs.pay('7')));
    expect(done.paid).toEqual(['7', '7', '7']);
    expect(new Set(tokens).size).toBe(3);
    expect(currentLock()).toBeUndefined();
  });

  it('have one leader, and another one when that is shut down or fails', async () => {
    await expect.poll(() => done.leaders.size, waiting).toBe(1);
    const [first] = done.leaders;
    const [second] = instances.filter((jobs) => jobs !== first);
    second!.failsToLead = true;
    await applications[first!.instance - 1]!.close();
    await expect.poll(() => [...done.leaders].filter((jobs) => jobs !== first).length, waiting).toBe(1);
    expect(done.leaders.size).toBe(1);
    expect(done.leaders.has(second!)).toBe(false);
    expect(first!.terms).toBe(1);
  });

  it('say whether the cluster answers', async () => {
    const application = await NestFactory.createApplicationContext(AppModule.with(cluster.client()), { logger: false });
    applications.push(application);
    const health = application.get(ClusterHealth);
    const checks = await application.resolve(HealthCheckService);
    const check = () => checks.check([() => health.isHealthy('zkl', { timeoutMs: 500 })]);
    expect(await check()).toMatchObject({ status: 'ok', info: { zkl: { status: 'up' } } });
    await Promise.all([cluster.server(1).kill(), cluster.server(2).kill()]);
    const error = await check().catch((thrown: { getResponse(): unknown }) => thrown.getResponse());
    expect(error).toMatchObject({ status: 'error', error: { zkl: { status: 'down' } } });
  });
});

it('a client that the module has made is closed with the application', async () => {
  const module = ZklModule.forRootAsync({ useFactory: () => ({ endpoints: ['127.0.0.1:1'] }) });
  const application = await NestFactory.createApplicationContext(module, { logger: false });
  const client = application.get<Client>(ZKL_CLIENT);
  expect(client.state).not.toBe('closed');
  await application.close();
  expect(client.state).toBe('closed');
  expect(applications[0]!.get<Client>(ZKL_CLIENT).state).not.toBe('closed');
});

it('what makes no sense is refused when it is written, and a missing module when it is called', async () => {
  expect(() => OnlyOne('a/b', { quietMs: 1 })({ a: work }, 'a', { value: work })).toThrow('a name without a slash');
  expect(() => Locked('a')({}, 'a', {})).toThrow('is not a method');
  await expect(async () => Jobs.prototype.report.call({} as Jobs)).rejects.toThrow('let Nest create the object');
});
const work = (): void => undefined;
