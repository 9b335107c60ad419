import { expect, it } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

it('an unread watch buffers only a part of a flood, on a stream and on requests', async () => {
  await using cluster = await Cluster.start(1, { limits: { historyBytesMax: 32 << 20 } });
  const writer = cluster.client();
  const { zxid: from } = await writer.put('/value', '');
  const value = new Uint8Array(100_000);
  await Promise.all(Array.from({ length: 200 }, () => writer.set('/value', value)));
  for (const client of [writer, cluster.client({ stream: false })]) {
    const controller = new AbortController();
    const watch = client.watch('/value', { from, data: true, bufferMax: 1, signal: controller.signal });
    await watch.ready();
    await until('the pause', () => cluster.server(1).status().watches === 0);
    controller.abort();
    let buffered = 0;
    for await (const _ of watch) buffered += 1;
    expect(buffered).toBeGreaterThan(1);
    expect(buffered).toBeLessThan(100);
  }
});
