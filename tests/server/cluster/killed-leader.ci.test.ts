import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { until } from '../../support/until.ts';

it('three server processes lose no write and apply none twice when the leader gets SIGKILL', async () => {
  await using cleanup = new Cleanup();
  const cluster = await ProcessCluster.of(cleanup, 3);
  await cluster.serve([1, 2, 3]);
  const client = cluster.client(1, 2, 3);
  await client.create('/count');
  let acknowledged = 0;
  const stop = new AbortController();
  const writing = Promise.all(
    Array.from({ length: 8 }, async () => {
      while (!stop.signal.aborted) await client.set('/count', 'x').then(() => (acknowledged += 1));
    }),
  );
  await until('writes', () => acknowledged > 50);

  const killed = await cluster.untilLeader();
  await cluster.stop([killed], 'SIGKILL');
  const before = acknowledged;
  await until('writes under the next leader', () => acknowledged > before + 50);
  stop.abort();
  await writing;

  expect(await cluster.untilLeader()).not.toBe(killed);
  await cluster.serve([killed]);
  for (const serverId of [1, 2, 3]) {
    await client.connect({ serverId });
    expect(await client.get('/count')).toMatchObject({ serverId, stat: { version: acknowledged } });
  }
});
