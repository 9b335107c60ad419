import { createClient, type withPartitions } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { TestWorkers } from '../sdk/partition-workers.js';
import { Cleanup } from '../support/cleanup.js';
import { startCluster } from '../support/cluster.js';
import { until } from '../support/until.js';
import { startRelease } from './release-servers.js';
import { BuiltRelease } from './programs.js';
import { isInHistory, RELEASE_0_2, RELEASE_0_3, ReleaseSource } from './release-source.js';

it.skipIf(!isInHistory(RELEASE_0_2.commit))(
  'withPartitions works with servers of release 0.2',
  async () => {
    await using cleanup = new Cleanup();
    const release = await BuiltRelease.build(RELEASE_0_2);
    cleanup.add(() => release.remove());
    const cluster = await startRelease(cleanup, release.server);
    await using client = createClient({ endpoints: cluster.endpoints });
    await using group = new TestWorkers('/app/orders');

    const first = group.start(client, 6);
    await group.untilCounts(6);
    group.start(client, 6);
    await group.untilCounts(3, 3);
    await first.stop();
    await group.untilCounts(0, 6);
    expect(group.calls).toHaveLength(6 + 3 + 3);
  },
  240_000,
);

it.skipIf(!isInHistory(RELEASE_0_3.commit))(
  'shares a group with workers of release 0.3, whichever computes the assignment',
  async () => {
    await using cleanup = new Cleanup();
    const source = await ReleaseSource.of(RELEASE_0_3.commit);
    cleanup.add(() => source.remove());
    const file = await source.module('client-sdk', ['@zkl/client-sdk', '@zkl/client-sdk/recipes/partitions']);
    const old = (await import(file)) as {
      createClient: typeof createClient;
      withPartitions: typeof withPartitions;
    };
    const { endpoints } = await startCluster(cleanup, 1);
    const [client, oldClient] = [
      cleanup.use(createClient({ endpoints })),
      cleanup.use(old.createClient({ endpoints })),
    ];
    await using group = new TestWorkers('/mixed');
    let failures = 0;
    const broken = { handler: () => Promise.reject(new Error('no database')), onError: () => (failures += 1) };

    const oldest = group.start(oldClient, 4, { run: old.withPartitions });
    await group.untilCounts(4);
    group.start(client, 4, { ...broken, retryDelayMs: 20 });
    // Release 0.3 ignores that a worker is failing, and keeps the balance.
    await until(() => failures > 20);
    expect(oldest.owned.size).toBe(2);
    group.start(oldClient, 4, { run: old.withPartitions });
    await oldest.stop();
    await group.untilCounts(0, 0, 4);
  },
  240_000,
);
