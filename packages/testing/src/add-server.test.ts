import { expect, test, vi } from 'vitest';
import { startTestCluster } from './index.js';

test.each([false, true])('an idle session follows the cluster to a new server, with tls: %s', async (tls) => {
  await using cluster = await startTestCluster({ servers: 1, tls, timeoutMs: 60_000 });
  const client = cluster.client({ timeoutMs: 60_000 });
  const session = await client.session();
  await session.create('/mine', 'x', { mode: 'ephemeral' });

  const added = await cluster.addServer();
  const operator = cluster.client({ timeoutMs: 60_000 });
  await vi.waitFor(() => operator.cluster.removeMembers([1]), { timeout: 60_000 });
  await cluster.server(1).stop();

  expect(await cluster.leader()).toBe(added);
  await session.set('/mine', 'y');
  expect((await client.cluster.members()).members).toMatchObject([{ serverId: 2, role: 'voter' }]);
});
