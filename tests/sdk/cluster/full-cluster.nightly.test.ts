// Each refused write voids the writes in flight behind it, which the client must then resend.
import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import type { ZklError } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';

const VALUE = new Uint8Array(5_000);
const CALLS = 240;

/** A client of a full cluster, behind a proxy that counts its bytes and can cut its connection. */
async function startFull(cleanup: Cleanup, stream: boolean) {
  const cluster = await startCluster(cleanup, 1, { limits: { dataBytesMax: 2 << 20 } });
  const admin = cluster.client();
  await admin.create('/counter', VALUE);
  await Promise.all(Array.from({ length: CALLS }, (_, at) => admin.create(`/old-${at}`, VALUE)));
  for (const filler of [new Uint8Array(100_000), VALUE])
    while (await admin.create('/filler-', filler, { sequential: true }).catch(() => false));
  const traffic = { bytes: 0, cutAtBytes: Infinity };
  const proxy = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: Number(new URL(cluster.url(1)).port), noDelay: true });
    for (const socket of [near, far]) socket.on('error', () => undefined);
    near.on('close', () => far.destroy());
    near.pipe(far).pipe(near);
    near.on('data', ({ length }) => {
      traffic.bytes += length;
      if (traffic.bytes < traffic.cutAtBytes) return;
      traffic.cutAtBytes = Infinity;
      near.destroy();
    });
  }).listen(0, '127.0.0.1');
  cleanup.add(() => void proxy.close());
  await once(proxy, 'listening');
  const endpoints = [`127.0.0.1:${(proxy.address() as AddressInfo).port}`];
  const client = cluster.client({ endpoints, discover: false, stream, timeoutMs: 60_000 });
  // After a cut, the cluster can tell the outcome of writes only to a client that it knows.
  await client.set('/old-0', VALUE);
  return { client, traffic };
}

// In a pattern, `c` creates a znode, `d` deletes one, `s` sets the counter and `g` reads it.
test.each([
  { pattern: 'c', sendsMax: 1 },
  { pattern: 'cs', sendsMax: 2 },
  { pattern: 'cs', sendsMax: 2, stream: false },
  { pattern: 'ccsgssssg', sendsMax: 2 },
  { pattern: 'cdcs', sendsMax: 4 },
  { pattern: 'cs', sendsMax: 6, cutAtBytes: 500_000 },
])('a burst is applied once and in order, with linear traffic: %j', async (row) => {
  const { pattern, sendsMax, stream = true, cutAtBytes = Infinity } = row;
  await using cleanup = new Cleanup();
  const { client, traffic } = await startFull(cleanup, stream);
  traffic.cutAtBytes = cutAtBytes;
  const kinds = Array.from({ length: CALLS }, (_, at) => pattern[at % pattern.length]);
  const settled: number[] = [];
  const call = async (kind: string | undefined, at: number): Promise<number | string> => {
    try {
      if (kind === 's') return (await client.set('/counter', VALUE)).stat.version;
      if (kind === 'g') return (await client.get('/counter')).stat.version;
      await (kind === 'c' ? client.create(`/new-${at}`, VALUE) : client.delete(`/old-${at}`));
      return 'done';
    } catch (error) {
      return (error as ZklError).code;
    } finally {
      settled.push(at);
    }
  };
  const results = await Promise.all(kinds.map(call));

  expect(traffic.bytes).toBeLessThan(sendsMax * CALLS * (VALUE.length + 300));
  expect(settled).toEqual([...kinds.keys()]);
  const names = new Set((await client.listChildren('/')).children.map(({ name }) => name));
  let version = 0;
  for (const [at, kind] of kinds.entries()) {
    if (kind === 's') expect(results[at]).toBe(++version);
    else if (kind === 'g') expect(results[at]).toBeGreaterThanOrEqual(version);
    else expect(results[at]).toBe(kind === 'd' || names.has(`new-${at}`) ? 'done' : 'MEMORY_FULL');
  }
  const created = [...names].filter((name) => name.startsWith('new-'));
  expect(created.length).toBeGreaterThanOrEqual(0.9 * kinds.filter((kind) => kind === 'd').length);
});
