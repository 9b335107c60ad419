import { createClient, type Client } from '@zkl/client-sdk';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { PATIENCE_MS, until } from '../support/until.ts';
import { FaultInjector } from './faults/fault-injector.ts';
import { countEvents } from './faults/server-events.ts';
import { equalDigests, startTrialCluster, statusOf, type TrialCluster } from './faults/trial-cluster.ts';

const MIB = 1024 * 1024;
const HUNG = { stallMs: 3_600_000 };
const FAILOVER_MS_MAX = 2_000;

describe('three server processes with bad disks', () => {
  let servers: TrialCluster;
  let injector: FaultInjector;
  let client: Client;

  beforeEach(async () => {
    const serverArgs = ['--limits-log-segment-bytes', String(2 * MIB)];
    servers = await startTrialCluster({ size: 3, injected: true, serverArgs });
    injector = new FaultInjector(servers.cluster);
    client = createClient({ endpoints: servers.cluster.members.map(({ address }) => address), timeoutMs: PATIENCE_MS });
    await client.create('/value');
  });
  afterEach(async ({ task }) => {
    await injector.clearAll();
    await client.close();
    await servers.end({ keep: task.result?.state === 'fail' });
  });

  /** Writes until `isDone`, and returns the duration of the slowest write. */
  async function write(writers: number, bytes: number, isDone: (writes: number) => boolean): Promise<number> {
    let [slowestMs, writes] = [0, 0];
    const writer = async (): Promise<void> => {
      while (!isDone(writes++)) {
        const startMs = performance.now();
        await client.set('/value', new Uint8Array(bytes));
        slowestMs = Math.max(slowestMs, performance.now() - startMs);
      }
    };
    await Promise.all(Array.from({ length: writers }, writer));
    return slowestMs;
  }

  /** How often each server has joined an election, and how often it has withdrawn. */
  function disruptions(): Promise<number[]> {
    const { members } = servers.cluster;
    return Promise.all(
      members.flatMap(({ logFile }) => ['looking', 'withdrawn'].map((event) => countEvents(logFile, event))),
    );
  }

  test.for([
    ['hangs', HUNG],
    ['is full', { full: true }],
  ] as const)('a leader whose disk %s is replaced, says why, and returns', async ([why, disk], { annotate }) => {
    const { cluster } = servers;
    const { id } = await cluster.leader();
    let isReplaced = false;
    const replaced = async (): Promise<void> => {
      await injector.set(id, { disk });
      await statusOf(cluster, id, ({ notServing }) => notServing.includes(`its disk ${why}`), 'to name its disk');
      expect((await cluster.leader()).id).not.toBe(id);
    };
    const [slowestMs] = await Promise.all([
      write(4, 20_000, () => isReplaced),
      replaced().finally(() => (isReplaced = true)),
    ]);
    await annotate(`the slowest write took ${Math.round(slowestMs)} ms`);
    expect(slowestMs).toBeLessThan(FAILOVER_MS_MAX);
    await injector.set(id, {});
    await equalDigests(cluster, 0);
  });

  test('a follower whose disk hangs counts as failed until the disk is back', async () => {
    const { cluster } = servers;
    const { id: serverId } = await cluster.leader();
    const id = (serverId % 3) + 1;
    const tolerates = (count: number): Promise<unknown> =>
      until(
        `${count} tolerated failures`,
        async () => (await client.cluster.members({ serverId })).failuresTolerated === count,
      );
    await injector.set(id, { disk: HUNG });
    await client.set('/value', 'a');
    await statusOf(cluster, id, ({ serving, notServing }) => !serving && notServing.includes('disk'), 'to withdraw');
    await tolerates(0);
    await injector.set(id, {});
    await tolerates(1);
    expect(await countEvents(cluster.member(id).logFile, 'withdrawn')).toBe(1);
  });

  test("a stall of the leader's disk for 1 s causes no election", async () => {
    const before = await disruptions();
    await injector.set((await servers.cluster.leader()).id, { disk: { stallMs: 1_000 } });
    const endMs = performance.now() + 2_500;
    await write(4, 100, () => performance.now() > endMs);
    expect(await disruptions()).toEqual(before);
  });

  test('bulk writes on equally slow disks cause no election', async () => {
    const before = await disruptions();
    for (const { id } of servers.cluster.members) await injector.set(id, { disk: { slowMs: 150 } });
    await write(16, MIB / 4, (writes) => writes >= 64);
    expect(await disruptions()).toEqual(before);
  });

  test('when all disks are full, writes are refused and every server serves reads', async () => {
    const before = await disruptions();
    for (const { id } of servers.cluster.members) await injector.set(id, { disk: { full: true } });
    await until('a write to be refused', () =>
      client.set('/value', new Uint8Array(MIB / 2), { timeoutMs: 2_000 }).then(
        () => false,
        (error: unknown) => (error as { code?: string }).code === 'DISK_FULL',
      ),
    );
    for (const { address } of servers.cluster.members) {
      await using reader = createClient({ endpoints: [address], discover: false });
      expect((await reader.get('/value')).text()).toHaveLength(MIB / 2);
    }
    expect(await disruptions()).toEqual(before);
  });
});
