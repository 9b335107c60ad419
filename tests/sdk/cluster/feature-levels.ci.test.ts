import { cp } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, isZklError, type Client } from '@zkl/client-sdk';
import type { ZklServer } from '@zkl/server';
import { describe, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { planCluster, startCluster, startServer } from '../../support/cluster.ts';
import { NEVER_MS, until } from '../../support/until.ts';

const RECORDED = join(import.meta.dirname, '../../../packages/log-store/testdata/releases/0.1/data');

function clientOf(cleanup: Cleanup, servers: Iterable<ZklServer>): Client {
  const endpoints = [...servers].map(({ address }) => `127.0.0.1:${address.port}`);
  const client = createClient({ endpoints });
  cleanup.add(() => client.close());
  return client;
}

async function codeOf(call: Promise<unknown>): Promise<string> {
  const error: unknown = await call.catch((reason: unknown) => reason);
  return isZklError(error) ? `${error.code}: ${error.message}` : 'it did not fail';
}

describe('the feature level of a cluster', () => {
  it('the feature level of a new cluster rises automatically, after which limits change on all servers at once', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: { upgradeDelayMs: NEVER_MS } });
    const client = clientOf(cleanup, cluster.servers.values());
    const level = await until('level 8', async () => {
      const found = await client.cluster.level();
      return found.level === 8 && found;
    });
    expect(level).toMatchObject({ levelMax: 8, plan: 'wait', risesInMs: undefined });
    expect(level.members.map(({ serverId, levelPrepared }) => [serverId, levelPrepared])).toEqual([
      [1, 8],
      [2, 8],
      [3, 8],
    ]);
    const large = new Uint8Array(2_000_000);
    await client.create('/a');
    expect(await codeOf(client.set('/a', large))).toContain('VALUE_TOO_LARGE');
    expect(await client.cluster.setLimits({ valueBytesMax: 2_000_000 })).toEqual({
      valueBytesMax: 2_000_000,
      sessionsMax: 100_000,
    });
    // The new limit also applies to the stream that was opened before the change.
    await client.set('/a', large);
    await cluster.untilConverged();
    expect(await codeOf(client.cluster.setLimits({ valueBytesMax: 16_000_000 }))).toMatch(
      /BAD_ARGUMENTS: .*server \d supports values of \d+ bytes at most/i,
    );
    expect((await client.get('/a')).data?.length).toBe(2_000_000);
  });

  it('a restarted server catches up with the feature level and limits that were set while it was down', async () => {
    await using cleanup = new Cleanup();
    const cluster = await planCluster(cleanup, 3);
    await Promise.all(cluster.ids.map((id) => cluster.start(id)));
    const client = cluster.client();
    // Depending on timing, this write is applied before the feature level rises.
    await client.create('/a', new Uint8Array(5_000));
    await until('level 8', async () => (await client.cluster.level()).level === 8);
    await cluster.servers.get(3)?.stop();
    await client.cluster.setLimits({ valueBytesMax: 6_000 });
    await client.create('/b', new Uint8Array(5_500));
    await cluster.start(3);
    await until('server 3', () => cluster.servers.get(3)?.status().serving);
    await cluster.untilConverged();
  });
});

describe('the feature level of a cluster created by release 0.1', () => {
  it('the feature level of an upgraded cluster waits for a request to rise, and a hold keeps it unchanged', async () => {
    await using cleanup = new Cleanup();
    const dataFolder = join(await temporaryDirectory(cleanup), 'data');
    await cp(RECORDED, dataFolder, { recursive: true });
    const options = { dataFolder, clusterId: 'recorded' };
    const { server } = await startServer(cleanup, options, 0);
    const client = clientOf(cleanup, [server]);
    const waiting = await until('the name of the history', async () => {
      const found = await client.cluster.level();
      return found.risesInMs !== undefined && found;
    });
    expect(waiting.level).toBe(0);
    expect(waiting.risesInMs).toBeGreaterThan(3_500_000);
    expect(await codeOf(client.cluster.setLimits({ sessionsMax: 5 }))).toContain(
      'UNIMPLEMENTED: Limits can be changed',
    );
    expect(await client.cluster.planLevel('hold')).toMatchObject({ level: 0, plan: 'hold', risesInMs: undefined });
    await server.stop();
    const again = await startServer(cleanup, options, 0);
    const next = clientOf(cleanup, [again.server]);
    await until('the plan', async () => (await next.cluster.level()).plan === 'hold');
    await next.cluster.planLevel('now');
    await until('level 8', async () => (await next.cluster.level()).level === 8);
    expect(await next.cluster.setLimits({ sessionsMax: 5 })).toMatchObject({ sessionsMax: 5 });
  });
});
