// The adapters with their real libraries, under faults of their processes.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { Module } from '@nestjs/common';
import { NestFactory } from '@nestjs/core';
import { currentLock, Locked, WhileLeading, ZklModule } from '@zkl/nestjs';
import { zklCoordinator } from '@zkl/node-cron';
import { ExecutionError, Redlock } from '@zkl/redlock';
import cron from 'node-cron';
import { expectFault, FencedCounter, increment, repeat, startAll, survive, type Scenarios } from './support.ts';

const ignore = (): void => undefined;

export const ADAPTERS: Scenarios = {
  async NestJS(sim) {
    const [counter, leaders] = [new FencedCounter(), new Set<string>()];
    startAll(sim, async (p) => {
      class Jobs {
        @Locked('pay')
        pay(): Promise<void> {
          return increment(p, counter, currentLock()!.token);
        }

        @WhileLeading('mailer')
        async lead(signal: AbortSignal): Promise<void> {
          for (; !signal.aborted; await sleep(1_000)) leaders.add(p.name);
        }
      }
      @Module({ imports: [ZklModule.forRoot({ client: p.client() })], providers: [Jobs] })
      class App {}
      const app = await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
      await repeat(p, () => app.get(Jobs).pay(), 3_000);
      await app.close();
    });
    await survive(sim, () => counter.value);
    leaders.clear();
    await sim.sleep(2_000);
    assert.equal(leaders.size, 1);
  },

  async 'node-cron'(sim) {
    const slots = new Set<number>();
    const run = (slot: number): void => {
      assert.ok(!slots.has(slot), `${slot} ran twice`);
      slots.add(slot);
    };
    startAll(sim, async (p) => {
      const logger = { info: ignore, warn: ignore, error: ignore, debug: ignore };
      const options = { name: 'report', distributed: true, runCoordinator: zklCoordinator(p.client()), logger };
      const task = cron.schedule(
        '*/5 * * * * *',
        ({ date }) => p.remote(run)(date.getTime()).catch(expectFault),
        options,
      );
      await once(p.signal, 'abort');
      await task.destroy();
    });
    await survive(sim, () => slots.size, 40_000);
  },

  async Redlock(sim) {
    const counter = new FencedCounter();
    startAll(sim, (p) => {
      const locks = new Redlock([p.client()]);
      const work = async (): Promise<void> => {
        const lock = await locks.acquire(['counter'], 5_000);
        await increment(p, counter, BigInt(lock.value)).finally(() => lock.release());
      };
      const unlessRefused = (error: unknown): void => void (error instanceof ExecutionError || expectFault(error));
      return repeat(p, () => work().catch(unlessRefused), 4_000);
    });
    await survive(sim, () => counter.value);
  },
};
