import { startTestCluster, type TestCluster } from '@zkl/testing';
import * as newest from 'node-cron';
import * as oldest from 'node-cron-4.4.1';
import { describe, expect, it } from 'vitest';
import { zklCoordinator } from './index.ts';

/** What became of each firing of three machines, by its planned time. */
class Firings {
  readonly ran = new Map<string, number>();
  readonly skipped = new Map<string, string[]>();
  /** What was written to the log of node-cron: the reasons why nobody ran it. */
  readonly errors: unknown[] = [];

  /** How many firings all three machines have decided. */
  get decided(): number {
    return [...this.ran.keys()].filter((time) => this.skipped.get(time)?.length === 2).length;
  }

  add(date: Date): void {
    const time = date.toISOString();
    this.ran.set(time, (this.ran.get(time) ?? 0) + 1);
  }

  skip(date: Date, reason = ''): void {
    const time = date.toISOString();
    this.skipped.set(time, [...(this.skipped.get(time) ?? []), reason]);
  }
}

/** Three machines with the same job, every second, each with a client of its own. */
function startMachines(cron: Pick<typeof newest, 'schedule'>, cluster: TestCluster, timeoutMs?: number) {
  const firings = new Firings();
  const silent = (): void => undefined;
  const error = (_: unknown, cause: unknown): void => void firings.errors.push(cause);
  const tasks = [1, 2, 3].map(() => {
    const task = cron.schedule('* * * * * *', ({ date }) => firings.add(date), {
      name: 'reports/daily',
      distributed: true,
      runCoordinator: zklCoordinator(cluster.client(), { timeoutMs }),
      logger: { info: silent, warn: silent, debug: silent, error },
    });
    task.on('execution:skipped', ({ date, reason }) => firings.skip(date, reason));
    return task;
  });
  const stop = async (): Promise<void> => {
    for (const task of tasks) await task.destroy();
  };
  return { firings, [Symbol.asyncDispose]: stop };
}

const waiting = { timeout: 60_000, interval: 10 };

describe.concurrent.each([
  ['4.4.1', oldest as unknown as typeof newest],
  ['its newest release', newest],
])('with node-cron %s', (_, cron) => {
  it('each firing runs on one of three machines, while the leader is killed twice', async ({ expect }) => {
    await using cluster = await startTestCluster({ servers: 3 });
    await using machines = startMachines(cron, cluster);
    const { firings } = machines;
    for (const decided of [1, 3]) {
      await expect.poll(() => firings.decided, waiting).toBeGreaterThanOrEqual(decided);
      const { id } = await cluster.killLeader();
      await cluster.restart(id);
      await cluster.whenServing();
    }
    await expect.poll(() => firings.decided, waiting).toBeGreaterThanOrEqual(5);
    expect(new Set(firings.ran.values())).toEqual(new Set([1]));
    expect(new Set([...firings.skipped.values()].flat())).toEqual(new Set(['not-elected']));
    expect(firings.errors).toEqual([]);
  });
});

it('without a majority of the servers a job runs nowhere, and node-cron is told why', async () => {
  await using cluster = await startTestCluster({ servers: 3 });
  await cluster.server(1).kill();
  await cluster.server(2).kill();
  await using machines = startMachines(newest, cluster, 100);
  const { firings } = machines;
  await expect.poll(() => [...firings.skipped.values()].flat().length, waiting).toBeGreaterThanOrEqual(3);
  expect(firings.ran.size).toBe(0);
  expect(new Set([...firings.skipped.values()].flat())).toEqual(new Set(['coordinator-error']));
  expect(firings.errors.length).toBeGreaterThanOrEqual(3);
  for (const error of firings.errors) {
    expect(error).toMatchObject({ retryable: true, path: expect.stringContaining('/cron/reports%2Fdaily:') as string });
  }
});
