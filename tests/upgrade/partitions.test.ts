import { createClient } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { TestWorkers } from '../sdk/partition-workers.js';
import { Cleanup } from '../support/cleanup.js';
import { MixedCluster } from './mixed-cluster.js';
import { isInHistory, ReleaseSource } from './release-source.js';

const RELEASE = { name: '0.2.0', commit: '04a1b83' };

it.skipIf(!isInHistory(RELEASE.commit))(
  'shares partitions on servers of release 0.2',
  async () => {
    await using cleanup = new Cleanup();
    const source = await ReleaseSource.of(RELEASE.commit);
    cleanup.add(() => source.remove());
    const file = await source.program('server', 'packages/server/src/bin/zkl-server.ts');
    const cluster = cleanup.use(await MixedCluster.start({ release: RELEASE.name, namesHistory: true, file }));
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
