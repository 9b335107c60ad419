import { rename } from 'node:fs/promises';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster, type Cluster } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';

/**
 * Starts three servers, of which the third has a new data directory. Its old one is `path('old')`.
 */
async function withReplacedDirectory(cleanup: Cleanup): Promise<Cluster> {
  const cluster = await startCluster(cleanup, 3, { peerSecret: 'the secret of this test' });
  await cluster.untilUp(cluster.ids, 5);
  await cluster.kill([3]);
  await rename(cluster.path(3), cluster.path('old'));
  await cluster.start(3);
  await cluster.untilUp();
  return cluster;
}

it("a server's old data directory cannot hide a write that its replacement acknowledged", async () => {
  await using cleanup = new Cleanup();
  const cluster = await withReplacedDirectory(cleanup);
  const client = cluster.client();
  await cluster.kill([2]);
  await client.create('/acknowledged');
  await cluster.kill();

  // Server 2 has neither the write nor, after its restart, a memory of the replacement's acks.
  await cluster.start(2);
  await cluster.start(3, { dataFolder: cluster.path('old') });
  await cluster.log.untilMessage('older_copy', 'has been replaced');
  await until('server 3 to be recovering', () => cluster.server(3).status().standing === 'damaged');
  expect(cluster.leaderId).toBe(0);

  await cluster.start(1);
  await cluster.untilConverged();
  expect((await client.get('/acknowledged')).stat.version).toBe(0);
});

it('a replaced data directory that starts at another address does not take over the server id', async () => {
  await using cleanup = new Cleanup();
  const cluster = await withReplacedDirectory(cleanup);
  await cluster.kill();
  await cluster.serve([1, 2]);
  const port = await freePort();
  await cluster.start(3, { dataFolder: cluster.path('old'), port, advertise: `127.0.0.1:${port}` });
  await cluster.log.untilMessage('announce_failed', 'another data directory has replaced that of server 3');
  expect(cluster.server(3).status().serving).toBe(false);
  await cluster.start(3);
  await cluster.untilUp();
});
