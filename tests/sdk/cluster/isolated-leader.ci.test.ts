import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

test('an idle session moves away from a leader that has lost its followers before the session expires', async () => {
  await using cleanup = new Cleanup();
  const cluster = await planCluster(cleanup, 3, {});
  const direct = { ...cluster.members };
  // The peers reach server 3 through the proxy, and the client reaches it directly.
  const proxy = cleanup.use(await TcpProxy.start(direct[3]!));
  cluster.members[3] = proxy.address;
  for (const id of cluster.ids) await cluster.start(id, { port: Number(direct[id]!.split(':')[1]) });
  await cluster.untilUp();
  const admin = cluster.client({ endpoints: [direct[1]!, direct[2]!] });
  if ((await cluster.untilLeader()) !== 3) await admin.cluster.transferLeadership(3);
  await cluster.untilUp();

  const client = cluster.client({ endpoints: [direct[3]!] });
  const session = await client.session({ timeoutMs: 8_000 });
  await session.create('/owner', null, { mode: 'ephemeral' });
  expect((await session.set('/owner', 'x')).serverId).toBe(3);
  const states: string[] = [];
  session.onState((state) => states.push(state));

  await proxy[Symbol.asyncDispose]();
  await until('the session to reconnect or expire', () => states.some((state) => state !== 'suspended'));

  expect(states).toEqual(['suspended', 'connected']);
  expect((await session.set('/owner', 'x')).serverId).not.toBe(3);
});
