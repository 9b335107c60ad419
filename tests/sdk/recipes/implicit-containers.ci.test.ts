import { acquireLease, enqueue, withLock, type Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { TestCluster } from '@zkl/testing';
// The import installs the virtual clock.
import '@zkl/testing/simulation';
import { expect, it } from 'vitest';
import { withVirtualClock } from '../contract/virtual-time.ts';

it.each<[string, (client: Client) => Promise<unknown>]>([
  ['a lock', (client) => withLock(client, '/a/b', () => undefined)],
  ['a lease', (client) => acquireLease(client, '/a/b', { ttlMs: 60_000 })],
  ['a queue', (client) => enqueue(client, '/a/b', 'item')],
])('a value stays at the path of %s whose client has waited for a new cluster to start', async (_, use) => {
  await withVirtualClock(async (sleep) => {
    const cluster = new TestCluster(3, { server: { metrics: false } });
    // Slow peers make the first raise of the feature level take longer than the client's retry.
    for (const from of [1, 2, 3]) for (const to of [1, 2, 3]) if (from !== to) cluster.delay(from, to, 20);
    const client = cluster.client({ logger: false });
    await Promise.all([cluster.start(), use(client)]);
    await client.put('/a/b', 'mine');
    // The inspector may read from a follower.
    await sleep(1_000);
    const inspector = new Inspector(client);
    expect(await inspector.describeZnode('/a/b')).toMatchObject({ container: false });
    expect(await inspector.describeZnode('/a')).toMatchObject({ container: true });
  });
});
