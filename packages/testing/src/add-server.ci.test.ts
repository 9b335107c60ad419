import { onlyOne, type Client } from '@zkl/client-sdk';
import { expect, test, vi } from 'vitest';
import { startTestCluster } from './index.ts';

/** How many addresses a client has. Any public call would make it send a request. */
function addressCountOf(client: Client): number {
  const { caller } = client as unknown as { caller: { clusterAccess: { router: { endpoints: unknown[] } } } };
  return caller.clusterAccess.router.endpoints.length;
}

test.each([false, true])('idle clients follow the cluster to a new server, with tls: %s', async (tls) => {
  const timeoutMs = 60_000;
  await using cluster = await startTestCluster({ servers: 1, tls, timeoutMs });
  const [plain, withSession] = [cluster.client({ timeoutMs }), cluster.client({ timeoutMs, stream: false })];
  await plain.create('/plain');
  const session = await withSession.session({ timeoutMs: 6_000 });
  await session.create('/mine', 'x', { mode: 'ephemeral' });

  const added = await cluster.addServer();
  await vi.waitFor(() => expect([plain, withSession].map(addressCountOf)).toEqual([2, 2]), { timeout: timeoutMs });
  const operator = cluster.client({ timeoutMs });
  // The removal is refused until the new server is ready to take over the vote.
  await vi.waitFor(() => operator.cluster.removeMembers([1]), { timeout: timeoutMs });
  await cluster.server(1).stop();

  expect(await cluster.leader()).toBe(added);
  await session.set('/mine', 'y');
  expect((await plain.cluster.members()).members).toMatchObject([{ serverId: 2, role: 'voter' }]);
});

test('a client in its grace period follows the cluster to a new server', async () => {
  const timeoutMs = 60_000;
  await using cluster = await startTestCluster({ servers: 1, timeoutMs });
  // Without a stream or a session, only the poll of the members tells the client of a new server.
  const client = cluster.client({ timeoutMs, stream: false });
  const [started, replaced] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const running = onlyOne(client, 'job', { quietMs: 1 }, async () => {
    started.resolve();
    await replaced.promise;
    await client.create('/result');
  })();
  await started.promise;
  const closed = client.close({ graceMs: 600_000 });

  await cluster.addServer();
  await vi.waitFor(() => expect(addressCountOf(client)).toBe(2), { timeout: 30_000 });
  const operator = cluster.client({ timeoutMs });
  await vi.waitFor(() => operator.cluster.removeMembers([1]), { timeout: timeoutMs });
  await cluster.server(1).stop();
  replaced.resolve();

  await Promise.all([running, closed]);
  expect(await operator.exists('/result')).toBeDefined();
});

test('the first server of a grown cluster restarts, and can no longer bootstrap', async () => {
  await using cluster = await startTestCluster({ servers: 1, timeoutMs: 60_000 });
  await cluster.addServer();
  await cluster.server(1).kill();
  await cluster.restart(1);
  const { members } = await cluster.client({ of: [1], timeoutMs: 60_000 }).cluster.members();
  expect(members.map(({ mayBootstrap }) => mayBootstrap)).toEqual([false, false]);
});
