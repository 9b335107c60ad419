// Pending writes must not make a nearly full cluster refuse writes that fit.
import type { Client } from '@zkl/client-sdk';
import { requests } from '@zkl/zookeeper/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import type { Cluster } from '../../support/cluster.ts';
import { openSession, startZklCluster } from '../../zookeeper/harness.ts';

const PATHS = Array.from({ length: 100 }, (_, at) => `/row-${at}`);
const cleanup = new Cleanup();
let cluster: Cluster;
let valueBytes = 10_000;

/** Each value is a little larger than those before it. */
const nextValue = (): string => 'x'.repeat((valueBytes += 8));

beforeAll(async () => {
  cluster = await startZklCluster(cleanup, 3, { limits: { dataBytesMax: 2 << 20 } });
  const admin = cluster.client();
  for (const path of PATHS) await admin.create(path, 'x'.repeat(valueBytes));
  for (const filler of [new Uint8Array(100_000), new Uint8Array(5_000)])
    while (await admin.create('/filler-', filler, { sequential: true }).catch(() => false));
  await admin.delete(`/filler-${String(PATHS.length).padStart(10, '0')}`);
});
afterAll(() => cleanup[Symbol.asyncDispose]());

describe.each(['leader', 'follower'])('through the %s, every write of a burst succeeds', (role) => {
  const address = (): string =>
    new URL(cluster.url(role === 'leader' ? cluster.leaderId : (cluster.leaderId % 3) + 1)).host;

  it.each<[string, (client: Client, path: string, value: string) => Promise<unknown>, boolean]>([
    ['set', (client, path, value) => client.set(path, value), true],
    ['set without a stream', (client, path, value) => client.set(path, value), false],
    ['put', (client, path, value) => client.put(path, value), true],
    ['transaction', (client, path, value) => client.transaction().set(path, value).commit(), true],
    ['put of one new path', (client, _, value) => client.put('/new', value), true],
  ])('%s', async (_, write, stream) => {
    await using client = cluster.client({ endpoints: [address()], discover: false, stream });
    const value = nextValue();
    const results = await Promise.allSettled(PATHS.map((path) => write(client, path, value)));
    expect(results.filter(({ status }) => status === 'rejected')).toEqual([]);
    await client.delete('/new').catch(() => undefined);
  });

  it("ZooKeeper's setData", async () => {
    const { client } = await openSession(cleanup, address());
    const value = nextValue();
    const stats = await Promise.all(PATHS.map((path) => client.call(requests.setData(path, value))));
    expect(stats.map(({ dataLength }) => dataLength)).toEqual(PATHS.map(() => value.length));
  });
});

it('a write that does not fit is still refused', async () => {
  await expect(cluster.client().put('/row-0', new Uint8Array(150_000))).rejects.toMatchObject({ code: 'MEMORY_FULL' });
});
