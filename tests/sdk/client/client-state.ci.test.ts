import { createClient, type ClientState } from '@zkl/client-sdk';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

it.concurrent.each([true, false])('client.state shows whether the cluster serves (stream: %s)', async (stream) => {
  await using cluster = await Cluster.start(3);
  await using client = createClient({ endpoints: cluster.endpoints, stream });
  const states: ClientState[] = [];
  client.onState((state) => states.push(state));
  await until(() => client.state === 'connected');
  const leader = await cluster.untilLeader();
  await cluster.kill([leader]);
  await cluster.untilLeader();
  await until(() => client.state === 'connected');
  // The remaining server responds, but is not a majority.
  const [other = 0, last = 0] = [1, 2, 3].filter((id) => id !== leader);
  await cluster.kill([other]);
  await until(() => client.state === 'suspended');
  await cluster.start(other);
  await until(() => client.state === 'connected');
  await Promise.all([other, last].map((id) => cluster.kill([id])));
  await until(() => client.state === 'suspended');
  await Promise.all([other, last].map((id) => cluster.start(id)));
  await until(() => client.state === 'connected');
  await client.close();
  expect([client.state, states.at(-1)]).toEqual(['closed', 'closed']);
});

it.concurrent('client.state becomes suspended when the only connection dies silently', async () => {
  await using cluster = await Cluster.start(1);
  await using proxy = await TcpProxy.start(cluster.endpoints[0] ?? '');
  await using client = createClient({ endpoints: [proxy.address], discover: false });
  await client.create('/a');
  await until(() => client.state === 'connected');
  proxy.muted = true;
  await until(() => client.state === 'suspended');
  proxy.cut();
  await until(() => client.state === 'connected');
});
