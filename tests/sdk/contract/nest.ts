import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import type { Client, ScheduledJob, ScheduledRun, ScheduleOptions } from '@zkl/client-sdk';
import { Scheduled, ZklModule } from '@zkl/nestjs';
import { until } from '../../support/until.ts';

/** Starts a Nest application with one decorated method, which `call` calls. */
export async function startNest<A extends unknown[]>(
  client: Client,
  decorator: MethodDecorator,
  method: (...values: A) => unknown,
): Promise<AsyncDisposable & { readonly call: (...values: A) => Promise<unknown> }> {
  class Provider {
    run(...values: A): unknown {
      return method(...values);
    }
  }
  const descriptor = Object.getOwnPropertyDescriptor(Provider.prototype, 'run')!;
  decorator(Provider.prototype, 'run', descriptor);
  Object.defineProperty(Provider.prototype, 'run', descriptor);
  // Nest creates a module's class like a provider.
  Module({ imports: [ZklModule.forRoot({ client })] })(Provider);
  const app = await NestFactory.createApplicationContext(Provider, { logger: false, abortOnError: false });
  return {
    call: (...values) => Promise.resolve(app.get(Provider).run(...values)),
    [Symbol.asyncDispose]: () => app.close(),
  };
}

/** Like `schedule`, but by an application with a `@Scheduled` method. */
export function scheduleInNest(
  client: Client,
  name: string,
  { cron, ...options }: ScheduleOptions,
  fn: (run: ScheduledRun) => unknown,
): Omit<ScheduledJob, 'close'> {
  const decorator = Scheduled(cron, { name, timeZone: 'UTC', ...options }) as MethodDecorator;
  const app = startNest(client, decorator, fn);
  const isKnown = async () => {
    if (client.state === 'closed') throw new Error('The client is closed');
    return (await client.exists(`/schedules/${name}`)) !== undefined;
  };
  return {
    ready: app.then(() => until('the job', isKnown)).then(() => undefined),
    [Symbol.asyncDispose]: async () => (await app)[Symbol.asyncDispose](),
  };
}
