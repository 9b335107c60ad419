import { createClient } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { TestWorkers } from '../sdk/partition-workers.js';
import { Cleanup } from '../support/cleanup.js';
import { MixedCluster } from './mixed-cluster.js';
import { BuiltRelease } from './programs.js';
import { isInHistory, RELEASE_0_2 } from './release-source.js';

it.skipIf(!isInHistory(RELEASE_0_2.commit))(
  'withPartitions works with servers of release 0.2',
  async () => {
    await using cleanup = new Cleanup();
    const release = await BuiltRelease.build(RELEASE_0_2);
    cleanup.add(() => release.remove());
    const cluster = cleanup.use(await MixedCluster.start(release.server));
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
