import { createClient } from '@zkl/client-sdk';
import { describe, expect, test } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { failure } from '../support.ts';

describe.each([{ stream: true }, { stream: false }])('with %o', (how) => {
  test('earlier values of a znode can be read in full, and one can be restored', async () => {
    await using cluster = await Cluster.start(1);
    await using client = createClient({ endpoints: cluster.endpoints, ...how });
    const bytes = Uint8Array.of(0, 255, 10, 13);
    await client.create('/app');
    await using app = createClient({ endpoints: cluster.endpoints, chroot: '/app', ...how });
    const created = await app.create('/config', bytes);
    const emptied = await app.set('/config', null);
    const deleted = await app.delete('/config');
    const again = await app.create('/config', 'new');
    const history = await app.history('/config');
    expect(history).toMatchObject({ more: false, zxid: again.zxid });
    expect(history.versions.map(({ zxid, stat, data }) => [zxid, stat?.version, data])).toEqual([
      [again.zxid, 0, new TextEncoder().encode('new')],
      [deleted.zxid, undefined, null],
      [emptied.zxid, 1, null],
      [created.zxid, 0, bytes],
    ]);
    expect((await app.history('/config', { until: emptied.zxid, limit: 1 })).versions).toMatchObject([{ data: null }]);

    const before = await app.get('/config', { at: created.zxid });
    expect(before).toMatchObject({ data: bytes, stat: created.stat, zxid: again.zxid });
    await app.set('/config', before.data);
    expect((await app.get('/config')).data).toEqual(bytes);
    expect(await failure(app.get('/config', { at: deleted.zxid }))).toMatchObject({ code: 'NO_NODE', path: '/config' });
    expect(await failure(app.get('/config', { at: 1n << 60n }))).toMatchObject({ code: 'BAD_ARGUMENTS' });
    expect((await app.history('/none')).versions).toEqual([]);
  });
});

test('a znode history larger than one message is returned by a single call', async () => {
  await using cluster = await Cluster.start(1, { limits: { historyBytesMax: 64 << 20 } });
  await using client = createClient({ endpoints: cluster.endpoints });
  await client.create('/large');
  for (let i = 1; i <= 12; i += 1) await client.set('/large', new Uint8Array(600_000).fill(i));
  const { versions, more } = await client.history('/large');
  expect([more, versions.map(({ data }) => data?.[0])]).toEqual([
    false,
    [12, 11, 10, 9, 8, 7, 6, 5, 4, 3, 2, 1, undefined],
  ]);
});

test('a read at a discarded zxid fails with HISTORY_GONE and reports how far back changes are kept', async () => {
  await using cluster = await Cluster.start(1, { limits: { historyChangesMax: 100 } });
  await using client = createClient({ endpoints: cluster.endpoints });
  const created = await client.create('/a', 'first');
  const unchanged = await client.create('/b', 'same');
  await client.set('/a', 'second');
  for (let i = 0; i < 99; i += 1) await client.set('/a', String(i));
  const { versions, rememberedAfter } = await client.history('/a', { limit: 1_000 });
  expect(rememberedAfter).toBeGreaterThan(created.zxid);
  expect(versions).toHaveLength(101);
  expect(versions.at(-1)).toMatchObject({ zxid: undefined, stat: { mzxid: 0n } });
  const error = await failure(client.get('/a', { at: created.zxid }));
  expect(error).toMatchObject({ code: 'HISTORY_GONE', outcome: 'rejected' });
  expect(error.message).toContain(`every change after 0x${rememberedAfter.toString(16)}`);
  // A znode that has not changed since the discarded zxid can still be read at that zxid.
  expect((await client.get('/b', { at: unchanged.zxid })).text()).toBe('same');
});
