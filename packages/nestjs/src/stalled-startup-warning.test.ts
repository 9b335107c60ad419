import { EventEmitter, once } from 'node:events';
import { Logger, Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { startTestCluster } from '@zkl/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { WhileLeading, ZklModule } from './index.ts';

afterEach(() => void vi.useRealTimers().restoreAllMocks());

it.each([
  ['hangs', 1, () => vi.advanceTimersByTime(10_000)],
  ['lets the process exit', 1, () => process.emit('beforeExit', 0)],
  ['finishes in time', 0, () => vi.advanceTimersByTime(9_000)],
])('a start hook that %s causes %i warnings', async (_, count, wait) => {
  await using cluster = await startTestCluster({ servers: 1 });
  const warn = vi.spyOn(Logger.prototype, 'warn');
  const hook = new EventEmitter();
  @Module({ imports: [ZklModule.forRoot({ client: cluster.client() })] })
  class Mailer {
    onModuleInit(): void {
      vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    }

    async onApplicationBootstrap(): Promise<void> {
      hook.emit('entered');
      await once(hook, 'released');
    }

    @WhileLeading('mailer')
    lead(): void {}
  }
  const starting = NestFactory.createApplicationContext(Mailer, { logger: false, abortOnError: false });
  await once(hook, 'entered');
  wait();
  vi.useRealTimers();
  hook.emit('released');
  const app = await starting;
  process.emit('beforeExit', 0);
  await app.close();
  expect(warn.mock.calls.filter(([text]) => String(text).startsWith('Mailer.lead cannot start'))).toHaveLength(count);
});
