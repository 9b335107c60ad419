// The cleanup of containers warns about a user's value, and about nothing that the recipes store.
import { leaderTerms, Lock, withPartitions } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

it('below feature level 8, the leader logs a deleted value once', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, { timing: { emptyContainerMs: 0 }, dependencies: { levelMax: 7 } });
  const start = async (): Promise<void> => {
    for (const id of cluster.ids) await cluster.start(id);
    await cluster.untilUp(cluster.ids, 7);
  };
  await start();
  const client = cluster.client();
  const session = await client.session();
  const untilGone = (path: string) => until(`${path} to be deleted`, async () => !(await client.exists(path)));
  const lock = async (path: string, whileHeld?: () => Promise<unknown>): Promise<void> => {
    await using _ = await new Lock(session, path).acquire();
    await whileHeld?.();
  };
  const logged = () => cluster.log.events('container_value_deleted').map(({ serverId, path }) => [serverId, path]);

  await lock('/recipes/lock');
  for await (const _ of leaderTerms(client, '/recipes/leader')) break;
  const stop = new AbortController();
  await withPartitions(client, '/recipes/shards', ['a'], () => stop.abort(), { signal: stop.signal });
  await untilGone('/recipes');
  expect(logged()).toEqual([]);

  // Clients before release 0.10 create a lock's path like this.
  await client.create('/old', null, { mode: 'container' });
  await lock('/old', () => client.put('/old', 'my secret'));
  await untilGone('/old');
  const leaderId = cluster.leaderId;
  await client.put('/old', 'my secret');
  await lock('/old');
  await cluster.stop();
  await start();
  await lock('/later');
  await untilGone('/later');
  expect((await client.get('/old')).text()).toBe('my secret');
  expect(logged()).toEqual([[leaderId, '/old']]);
  expect(JSON.stringify(cluster.log.lines)).not.toContain('my secret');
});
