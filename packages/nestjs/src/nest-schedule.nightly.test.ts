/** The same applications with `@Cron` and with `@Scheduled`. The README lists each difference. */
import { Global, Injectable, Logger, Module, Scope, type ModuleMetadata, type Type } from '@nestjs/common';
import { LazyModuleLoader, NestFactory } from '@nestjs/core';
import { Cron, ScheduleModule, SchedulerRegistry } from '@nestjs/schedule';
import { Test } from '@nestjs/testing';
import { Schedules } from '@zkl/client-sdk';
import { startTestCluster, type TestCluster } from '@zkl/testing';
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { Scheduled, WhileLeading, ZklModule } from './index.ts';

const RARELY = '0 0 29 2 *';
let cluster: TestCluster;
beforeAll(async () => {
  cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
});
afterEach(() => vi.restoreAllMocks());
afterAll(() => cluster[Symbol.asyncDispose]());

function moduleOf(metadata: ModuleMetadata, name = 'Feature'): Type {
  @Module(metadata)
  class Feature {}
  return Object.defineProperty(Feature, 'name', { value: name });
}

const STARTS = {
  context: (root: Type) => NestFactory.createApplicationContext(root, { logger: false, abortOnError: false }),
  test: async (root: Type) => (await Test.createTestingModule({ imports: [root] }).compile()).init(),
};

/** One of the two schedulers, with jobs that run only when the test says so. */
function schedulerOf(isZkl: boolean, options: { cronJobs?: boolean } = {}) {
  const path = `/${crypto.randomUUID()}`;
  const client = cluster.client({ timeoutMs: 60_000, logger: new Logger() });
  const schedules = new Schedules(cluster.client({ timeoutMs: 60_000 }), path);
  const session = vi.spyOn(client, 'session');
  const added = vi.spyOn(SchedulerRegistry.prototype, 'addCronJob');
  const warn = vi.spyOn(Logger.prototype, 'warn');
  const ran: string[] = [];
  return {
    ran,
    module: isZkl ? ZklModule.forRoot({ client, ...options }) : ScheduleModule.forRoot(options),
    Job: (given: { name?: string; disabled?: boolean } = {}): MethodDecorator =>
      isZkl ? (Scheduled(RARELY, { ...given, path }) as MethodDecorator) : Cron(RARELY, given),
    warnings: (): string => JSON.stringify(warn.mock.calls),
    async hasStarted(): Promise<boolean> {
      await client.exists('/');
      return (isZkl ? session : added).mock.calls.length > 0;
    },
    /** Runs each job once, and returns what the methods have recorded. */
    async runAll(count: number): Promise<string[]> {
      for (const [, job] of added.mock.calls) if (job.isActive) await job.fireOnTick();
      if (isZkl) await expect.poll(() => schedules.list()).toHaveLength(count);
      for (const { name } of await schedules.list()) await schedules.runNow(name);
      await expect.poll(() => ran).toHaveLength(count);
      return ran.toSorted();
    },
    [Symbol.dispose](): void {
      for (const [, job] of added.mock.calls) void job.stop();
    },
  };
}

/** A new class of the same name for each call. */
function tasksOf({ Job, ran }: ReturnType<typeof schedulerOf>, label: string, options?: Parameters<typeof Job>[0]) {
  class TasksService {
    @Job(options)
    run(): void {
      ran.push(label || this.constructor.name);
    }
  }
  return TasksService;
}

describe.each([
  ['@Cron', 'context'],
  ['@Cron', 'test'],
  ['@Scheduled', 'context'],
  ['@Scheduled', 'test'],
] as const)('%s in a %s', (decorator, kind) => {
  const isZkl = decorator === '@Scheduled';
  async function start(root: Type | ModuleMetadata) {
    const app = await STARTS[kind](typeof root === 'function' ? root : moduleOf(root));
    onTestFinished(() => app.close());
    return app;
  }

  it.each([false, true])('differs: only @Cron starts before slow hooks (global root: %s)', async (isGlobal) => {
    using scheduler = schedulerOf(isZkl);
    const seen = { init: [] as boolean[], bootstrap: [] as boolean[] };
    class Slow {
      async onModuleInit(): Promise<void> {
        seen.init.push(await scheduler.hasStarted());
      }

      async onApplicationBootstrap(): Promise<void> {
        seen.bootstrap.push(await scheduler.hasStarted());
      }

      @WhileLeading('slow')
      lead(): void {}
    }
    const slow = () => moduleOf({ providers: [Slow] });
    const imports = [scheduler.module, { module: slow(), global: true }, moduleOf({ imports: [slow()] })];
    @Module({ imports, providers: [tasksOf(scheduler, 'job')] })
    class Root extends Slow {}
    if (isGlobal) Global()(Root);
    await start(Root);
    expect([seen.init, seen.bootstrap.includes(true)]).toEqual([[false, false, false], !isZkl]);
    expect(await scheduler.hasStarted()).toBe(true);
    expect(await scheduler.runAll(1)).toEqual(['job']);
  });

  it.each([
    ['onModuleInit', false],
    ['onApplicationBootstrap', !isZkl],
  ])('if %s fails, jobs have started: %s', async (hook, hasStarted) => {
    using scheduler = schedulerOf(isZkl);
    const failing = { provide: 'database', useValue: { [hook]: () => Promise.reject(new Error('no database')) } };
    const providers = [failing, tasksOf(scheduler, 'job')];
    await expect(start({ imports: [scheduler.module], providers })).rejects.toThrow('no database');
    expect(await scheduler.hasStarted()).toBe(hasStarted);
  });

  it('runs the jobs of each kind of provider, but not disabled or lazily loaded ones', async () => {
    using scheduler = schedulerOf(isZkl);
    const named = (name: string) => tasksOf(scheduler, name, { name });
    const app = await start({
      imports: [scheduler.module, { module: moduleOf({ providers: [named('global')] }), global: true }],
      controllers: [named('controller')],
      providers: [
        { provide: 'factory', useFactory: async () => new (named('factory'))() },
        { provide: 'value', useValue: new (named('value'))() },
        tasksOf(scheduler, 'disabled', { disabled: true }),
      ],
    });
    const [lazy] = await Promise.allSettled([
      app.get(LazyModuleLoader).load(() => moduleOf({ providers: [named('lazy')] })),
    ]);
    expect(lazy.status).toBe(isZkl ? 'rejected' : 'fulfilled');
    expect(await scheduler.runAll(4)).toEqual(['controller', 'factory', 'global', 'value']);
  });

  it('runs an inherited job for each subclass that does not override it', async () => {
    using scheduler = schedulerOf(isZkl);
    const Base = tasksOf(scheduler, '');
    class Overriding extends Base {
      override run(): void {}
    }
    const providers = [Overriding, class A extends Base {}, class B extends Base {}];
    await start({ imports: [scheduler.module], providers });
    expect(await scheduler.runAll(2)).toEqual(['A', 'B']);
  });

  it('refuses a name that two subclasses inherit', async () => {
    using scheduler = schedulerOf(isZkl);
    const Base = tasksOf(scheduler, '', { name: 'inherited' });
    const providers = [class A extends Base {}, class B extends Base {}];
    await expect(start({ imports: [scheduler.module], providers })).rejects.toThrow('inherited');
  });

  it('differs: only @Cron accepts equal class names', async () => {
    using scheduler = schedulerOf(isZkl);
    const features = ['Billing', 'Mail'].map((name) => moduleOf({ providers: [tasksOf(scheduler, name)] }, name));
    const outcome = await start({ imports: [scheduler.module, ...features] }).then(() => 'started', String);
    expect(outcome).toMatch(isZkl ? /TasksService.run in Billing.*TasksService.run in Mail.*name/ : 'started');
    expect(await scheduler.hasStarted()).toBe(!isZkl);
  });

  it('differs: @Cron has a job for each object of a class, and @Scheduled refuses that', async () => {
    using scheduler = schedulerOf(isZkl);
    const providers = [tasksOf(scheduler, 'job')];
    const imports = [scheduler.module, moduleOf({ providers })];
    const outcome = await start({ imports, providers }).then(() => 'started', String);
    expect(outcome).toMatch(isZkl ? 'providers of one module' : 'started');
    if (isZkl) expect(await scheduler.hasStarted()).toBe(false);
    else await scheduler.runAll(2);
  });

  it.each([{}, { name: 'second' }])('differs: each of two @Scheduled is a job (options: %j)', async (options) => {
    using scheduler = schedulerOf(isZkl);
    const { Job, ran } = scheduler;
    class Twice {
      @Job()
      @Job(options)
      run(): void {
        ran.push('job');
      }
    }
    const outcome = await start({ imports: [scheduler.module], providers: [Twice] }).then(() => 'started', String);
    expect(outcome).toMatch(isZkl && !('name' in options) ? 'are both the job' : 'started');
    if (outcome === 'started') await scheduler.runAll(isZkl ? 2 : 1);
  });

  it('runs no job with cronJobs: false', async () => {
    using scheduler = schedulerOf(isZkl, { cronJobs: false });
    await start({ imports: [scheduler.module], providers: [tasksOf(scheduler, 'job')] });
    expect(await scheduler.hasStarted()).toBe(false);
  });

  it.each(['class', 'factory'])('runs no job of a request-scoped %s', async (form) => {
    using scheduler = schedulerOf(isZkl);
    const Tasks = tasksOf(scheduler, 'job');
    Injectable({ scope: Scope.REQUEST })(Tasks);
    const factory = { provide: Tasks, scope: Scope.REQUEST, useFactory: () => new Tasks() };
    const started = start({ imports: [scheduler.module], providers: [form === 'class' ? Tasks : factory] });
    await (isZkl ? expect(started).rejects.toThrow('would never run TasksService.run') : started);
    expect(await scheduler.hasStarted()).toBe(false);
  });

  it('continues after a provider has called its own onModuleDestroy', async () => {
    using scheduler = schedulerOf(isZkl);
    class Broker extends tasksOf(scheduler, 'job') {
      async onModuleDestroy(): Promise<void> {}
    }
    const broker = (await start({ imports: [scheduler.module], providers: [Broker] })).get(Broker);
    expect(Reflect.ownKeys(broker)).toEqual([]);
    await broker.onModuleDestroy();
    expect(await scheduler.runAll(1)).toEqual(['job']);
  });
});

it.each([{}, { cronJobs: true }])("reports ScheduleModule's switch, unless ours is set: %j", async (options) => {
  using scheduler = schedulerOf(true, options);
  const imports = [scheduler.module, ScheduleModule.forRoot({ cronJobs: false })];
  await (await STARTS.context(moduleOf({ imports, providers: [tasksOf(scheduler, 'job')] }))).close();
  expect(scheduler.warnings().includes('cronJobs')).toBe(!('cronJobs' in options));
});
