import { createClient } from '@zkl/client-sdk';
import { createServer, type AddressInfo } from 'node:net';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { NameServer } from './name-server.ts';
import { failure } from '../support.ts';

const NAME = '_zkl._tcp.crew.test';

let names: NameServer;
beforeEach(async () => {
  names = await NameServer.start();
  names.serveThisProcess();
});
afterEach(() => names[Symbol.asyncDispose]());

const portsOf = ({ endpoints }: Cluster): number[] => endpoints.map((endpoint) => Number(endpoint.split(':')[1]));

describe('a cluster with a DNS SRV name', () => {
  test('the client finds a cluster by its SRV name, even after its servers have moved', async () => {
    await using cluster = await Cluster.start(3);
    const [first = 0, ...others] = portsOf(cluster);
    names.records.set(NAME, [first]);
    // Without discovery, the client knows only the servers that DNS returns.
    await using client = createClient('zkl+srv://crew.test/?discover=false&timeoutMs=30000');
    await client.create('/a', '1');
    const before = names.asked.length;
    names.records.set(NAME, others);
    await cluster.kill([1]);
    expect((await client.get('/a')).text()).toBe('1');
    expect(names.asked.length).toBeGreaterThan(before);
    expect(new Set(names.asked)).toEqual(new Set([NAME]));
  });

  test('the client skips a server in the SRV records that accepts connections but never responds', async () => {
    await using cluster = await Cluster.start(1);
    const silent = createServer().listen(0, '127.0.0.1');
    await new Promise((resolve) => silent.once('listening', resolve));
    const { port } = silent.address() as AddressInfo;
    names.records.set(NAME, [port, ...portsOf(cluster)]);
    for (let i = 0; i < 4; i += 1) {
      await using client = createClient({ endpoints: ['zkl+srv://crew.test'] });
      await client.exists('/');
    }
    silent.close();
  });

  test('servers found by SRV name are listed once each, and can be selected by id', async () => {
    await using cluster = await Cluster.start(3);
    names.records.set(NAME, portsOf(cluster));
    await using client = createClient('zkl+srv://crew.test');
    const reports = await client.cluster.statusAll({ timeoutMs: PATIENCE_MS });
    expect(reports.map(({ serverId }) => serverId)).toEqual([1, 2, 3]);
    for (const serverId of [3, 1, 2]) expect((await client.connect({ serverId })).serverId).toBe(serverId);
  });

  test('an unknown SRV name fails with an error that names the missing records', async () => {
    await using client = createClient('zkl+srv://nobody.test/?timeoutMs=300');
    // On a busy machine a call may time out before DNS has responded.
    await expect
      .poll(() => failure(client.get('/a')), { timeout: PATIENCE_MS })
      .toMatchObject({
        code: 'CONNECTION_LOSS',
        message: expect.stringContaining('DNS has no SRV records for _zkl._tcp.nobody.test') as string,
      });
  });
});
