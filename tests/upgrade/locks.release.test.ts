import { setTimeout as delay } from 'node:timers/promises';
import { createClient, Semaphore, withLock } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { contend, faultsOf, LockPrograms, type Held } from './lock-trial.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { leaderOf, startRelease, type ServerProgram } from './release-servers.ts';
import { BuiltRelease, thisRelease } from './programs.ts';
import { isInHistory, PREVIOUS_RELEASE } from './release-source.ts';

const TIMEOUT_MS = 600_000;

describe.skipIf(!isInHistory(PREVIOUS_RELEASE.commit))('clients of the previous release and of this one', () => {
  let last: BuiltRelease;
  let now: ServerProgram;
  let programs: LockPrograms;

  beforeAll(async () => {
    [last, programs] = await Promise.all([BuiltRelease.build(PREVIOUS_RELEASE), LockPrograms.build()]);
    now = thisRelease(process.env['ZKL_SERVER_PROGRAM'] as string);
  });
  afterAll(async () => {
    await last.remove();
    await programs[Symbol.asyncDispose]();
  });

  it(
    'old and new clients never hold a lock at the same time while leaders and holders are killed',
    async () => {
      await using cleanup = new Cleanup();
      const cluster = await startRelease(cleanup, now);
      const sdks = [last.sdkModule, programs.sdk, last.sdkModule, programs.sdk];
      const all = await contend({ cluster, server: now, programs, sdks, kills: 3, holdingsAfter: 100 });
      expect(faultsOf(all)).toEqual([]);
      expect(all.length).toBeGreaterThan(700);
      expect(new Set(all.map(({ pid }) => pid)).size).toBe(sdks.length + 3);
    },
    TIMEOUT_MS,
  );

  it(
    "that release's servers grant free and contended locks to a new client, also across a failover",
    async () => {
      await using cleanup = new Cleanup();
      const cluster = await startRelease(cleanup, last.server);
      await using client = createClient({ endpoints: cluster.endpoints, sessionTimeoutMs: 30_000, logger: false });
      const leader = await leaderOf(cluster);
      const all: Held[] = [];
      const hold = async ({ token }: Pick<Held, 'token'>): Promise<void> => {
        const beginMs = performance.now();
        if (all.length === 40) await cluster.stop([leader], 'SIGKILL');
        else await client.exists('/');
        all.push({ token, pid: process.pid, beginMs, endMs: performance.now() });
      };
      const callers = Array.from({ length: 8 }, async (_, caller) => {
        for (let round = 0; round < 10; round += 1) {
          await withLock(client, `/locks/free-${caller}`, () => undefined);
          await withLock(client, '/locks/contended', hold);
        }
      });
      await Promise.all(callers);
      expect(all).toHaveLength(80);
      expect(faultsOf(all)).toEqual([]);
    },
    TIMEOUT_MS,
  );

  it.each(['the previous', 'this'])(
    'a semaphore keeps its limit in a deploy and its rollback, on servers of %s release',
    async (servers) => {
      await using cleanup = new Cleanup();
      const { endpoints } = await startRelease(cleanup, servers === 'this' ? now : last.server);
      const PERMITS = 3;
      const current = { createClient, Semaphore };
      const previous = (await import(last.sdkModule)) as typeof current;
      let [holders, holdersMax] = [0, 0];
      const start = (sdk: typeof current) => {
        const client = sdk.createClient({ endpoints, sessionTimeoutMs: 60_000, logger: false });
        const stopping = new AbortController();
        const call = async (semaphore: Semaphore, caller: number): Promise<void> => {
          while (!stopping.signal.aborted) {
            const timeoutMs = caller % 3 === 0 ? 1 + Math.random() * 50 : undefined;
            const held = await semaphore.acquire({ timeoutMs }).catch((error: Error) => {
              if (error.name !== 'TimeoutError') throw error;
            });
            if (!held) continue;
            holdersMax = Math.max(holdersMax, ++holders);
            await delay(Math.random() * 40);
            holders -= 1;
            instance.done += 1;
            await held.release();
          }
        };
        const running = client.session().then((session) => {
          const semaphore = new sdk.Semaphore(session, '/partner', PERMITS);
          return Promise.all(Array.from({ length: 5 }, (_, caller) => call(semaphore, caller)));
        });
        const stop = async (): Promise<void> => {
          stopping.abort();
          await running.finally(() => client.close());
        };
        const instance = { done: 0, stop };
        cleanup.add(stop);
        return instance;
      };
      const instances = [previous, previous, previous].map(start);
      for (const sdk of [current, previous]) {
        for (const at of instances.keys()) {
          const next = start(sdk);
          await instances[at]!.stop();
          instances[at] = next;
          for (const instance of instances) instance.done = 0;
          await until('every instance to get permits', () => instances.every(({ done }) => done >= 15));
        }
      }
      expect(holdersMax).toBe(PERMITS);
    },
    TIMEOUT_MS,
  );

  it(
    "the mixed-release lock test detects two holders if a client treats every deleted queue entry as the holder's",
    async () => {
      await using cleanup = new Cleanup();
      const cluster = await startRelease(cleanup, now);
      const sdks = [last.sdkModule, programs.sdk, programs.sdk];
      const faulty = { cluster, server: now, programs, sdks, isFaulty: true, kills: 0, holdingsAfter: 300 };
      let faults: readonly string[] = [];
      for (let tries = 0; faults.length === 0 && tries < 5; tries += 1) faults = faultsOf(await contend(faulty));
      expect(faults).not.toEqual([]);
    },
    TIMEOUT_MS,
  );
});

it('the lock checker flags overlapping holders and non-increasing tokens, but not a normal handover', () => {
  const held = (token: bigint, beginMs: number, endMs: number): Held => ({ token, pid: 1, beginMs, endMs });
  expect(faultsOf([held(2n, 5, 9), held(1n, 1, 5), held(3n, 9, 9)])).toEqual([]);
  expect(faultsOf([held(1n, 1, 5), held(2n, 4, 9)])).toHaveLength(1);
  expect(faultsOf([held(1n, 1, 20), held(2n, 2, 3), held(3n, 10, 11)])).toHaveLength(2);
  expect(faultsOf([held(2n, 1, 2), held(1n, 3, 4)])).toHaveLength(1);
});
