import { createClient, LeaderElection, runOnce, withLock, withPermit } from '@zkl/client-sdk';
import { CREATE_FLAGS, requests } from '@zkl/zookeeper/testing';
import { expect, it, vi } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { planCluster } from '../support/cluster.js';
import { openSession } from './harness.js';

it('locks, permits and elections of both protocols work after the data limit has fallen below the data', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 1);
  await cluster.serve([1]);
  await using writer = createClient({ endpoints: cluster.endpoints });
  for (let at = 0; at < 5; at++) await writer.create(`/${at}`, new Uint8Array(1_000_000));
  await cluster.serve([1], { limits: { dataBytesMax: 2 << 20 } });

  await using client = createClient({ endpoints: cluster.endpoints });
  await expect(client.create('/more')).rejects.toMatchObject({ code: 'MEMORY_FULL' });
  const work = vi.fn();
  await expect(runOnce(client, 'job', 'slot', work, { keepMs: 1_000 })).rejects.toMatchObject({ code: 'MEMORY_FULL' });
  expect(work).not.toHaveBeenCalled();
  await withLock(client, '/locks/a', () => undefined);
  await withPermit(client, '/permits/a', 2, () => undefined);
  await withPermit(client, '/permits/b', { default: 3 }, () => undefined, { weight: 2 });
  await using session = await client.session();
  await new LeaderElection(session, '/elections/a').lead();

  const zookeeper = await openSession(cleanup, cluster.server(1));
  await zookeeper.client.call(requests.create('/0/lock-', { flags: CREATE_FLAGS.ephemeralSequential }));
  expect((await client.listChildren('/0')).children).toHaveLength(1);
});
