import {
  createClient,
  liveValue,
  textCodec,
  type HistoryChange,
  type NodeClientOptions,
  type WatchEvent,
} from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { connect } from 'node:net';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { describe, expect, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { failure, replaceData } from '../support.ts';

/** Counts the znodes of a cluster with a new client that connects only to that cluster. */
async function countOf({ endpoints }: Cluster): Promise<number> {
  await using client = createClient({ endpoints });
  return Number((await client.count('/')).count);
}

describe.concurrent.each([{ stream: true }, { stream: false }])('with %o', (how) => {
  test("a client ends its sessions and fails its calls if the cluster's data was replaced", async () => {
    await using cluster = await Cluster.start(1);
    await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
    await using client = createClient({ endpoints: [proxy.address], discover: false, timeoutMs: 30_000, ...how });
    const changes: HistoryChange[] = [];
    client.onHistory((change) => changes.push(change));
    const events: WatchEvent[] = [];
    for (let i = 0; i < 20; i += 1) await client.create(`/old-${i}`);
    const watching = client.watch('/', { scope: 'subtree' }).forEach((event) => void events.push(event));
    const session = await client.session({ timeoutMs: 60_000 });
    const held = await new Lock(session, '/lock').acquire();
    await until(() => events.length > 0);

    // This write is applied, but its response is lost.
    proxy.muted = true;
    const sent = failure(client.create('/sent'));
    await until(async () => (await countOf(cluster)) === 23);
    await replaceData(cluster);
    await using other = createClient({ endpoints: cluster.endpoints });
    await other.create('/new', 'of the new data');
    proxy.cut();

    expect(await sent).toMatchObject({ code: 'CLUSTER_REPLACED', outcome: 'unknown' });
    expect(session.state).toBe('expired');
    expect(session.signal.reason).toMatchObject({ code: 'SESSION_EXPIRED' });
    expect(held.signal.aborted).toBe(true);
    for (const call of [client.get('/new', { consistency: 'local' }), client.create('/mine')].map(failure))
      expect(await call).toMatchObject({ code: 'CLUSTER_REPLACED', outcome: 'rejected' });
    expect(await countOf(cluster)).toBe(1);
    expect([changes, events.filter((event) => event.type === 'reset')]).toEqual([[], []]);
    await client.close();
    await watching.catch(() => undefined);
  });

  test("a write issued after the cluster's data was replaced is rejected, not applied to the new data", async () => {
    await using cluster = await Cluster.start(1);
    await using client = createClient({ endpoints: cluster.endpoints, timeoutMs: 30_000, ...how });
    await client.create('/a');
    await client.set('/a', 'seen');
    const live = await liveValue(client, '/a', { schema: textCodec, default: '', onError: () => undefined });
    await replaceData(cluster);
    await until(() => live.error?.code === 'CLUSTER_REPLACED');
    expect([live.value, live.isCurrent]).toEqual(['seen', false]);
    await using other = createClient({ endpoints: cluster.endpoints });
    await other.create('/a');
    // The client expects version 1 of the old znode. Give the new znode the same version.
    await other.set('/a', 'of somebody else');
    expect(await failure(client.set('/a', 'mine', { version: 1 }))).toMatchObject({
      code: 'CLUSTER_REPLACED',
      outcome: 'rejected',
    });
    expect((await other.get('/a')).text()).toBe('of somebody else');
  });

  test('a client with one of three endpoints refuses the cluster after its data is replaced, whichever server leads', async () => {
    await using cluster = await Cluster.start(3);
    await using client = createClient({ endpoints: cluster.endpoints.slice(0, 1), timeoutMs: 30_000, ...how });
    const changes: HistoryChange[] = [];
    client.onHistory((change) => changes.push(change));
    for (let i = 0; i < 50; i += 1) await client.create(`/${i}`);
    const session = await client.session();
    await replaceData(cluster);
    expect(await failure(client.create('/late'))).toMatchObject({ code: 'CLUSTER_REPLACED' });
    expect([await countOf(cluster), session.signal.aborted, changes]).toEqual([0, true, []]);
  });

  test('a client with endpoints of two clusters uses only the one that responded first, even while that one is down', async () => {
    await using one = await Cluster.start(1);
    await using two = await Cluster.start(1);
    await using client = createClient({ endpoints: [...one.endpoints, ...two.endpoints], timeoutMs: 30_000, ...how });
    for (let i = 0; i < 20; i += 1) await client.create(`/${i}`);
    const [mine, foreign] = (await countOf(one)) > 0 ? [one, two] : [two, one];
    expect([await countOf(mine), await countOf(foreign)]).toEqual([20, 0]);
    await mine.kill([1]);
    expect((await failure(client.create('/late', null, { timeoutMs: 1_500 }))).retryable).toBe(true);
    await mine.start(1);
    for (let i = 20; i < 40; i += 1) await client.create(`/${i}`);
    expect(await countOf(foreign)).toBe(0);
    expect(await countOf(mine)).toBeGreaterThanOrEqual(40);
  });

  test('a client sends no write to member addresses that lead to another cluster with the same name', async () => {
    await using inside = await Cluster.start(3);
    await using outside = await Cluster.start(3);
    const leader = await inside.untilLeader();
    const portOf = (endpoint: string | undefined): number => Number(endpoint?.split(':')[1]);
    const published = portOf(inside.endpoints[leader === 1 ? 1 : 0]);
    const ports = new Map(inside.endpoints.map((inner, at) => [portOf(inner), portOf(outside.endpoints[at])]));
    const dial: NodeClientOptions['connect'] = ({ port }) =>
      connect(port === 1 ? published : (ports.get(port) ?? port), '127.0.0.1');
    await using client = createClient({ endpoints: ['127.0.0.1:1'], connect: dial, timeoutMs: 30_000, ...how });
    for (let i = 0; i < 100; i += 1) await client.create(`/${i}`);
    expect([await countOf(inside), await countOf(outside)]).toEqual([100, 0]);
  });
});
