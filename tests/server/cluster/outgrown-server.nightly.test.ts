import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';
import { endOf } from '../../support/server-process.ts';

it('a server that cannot handle a value limit raised while it was down exits and names the option it needs', async () => {
  await using cleanup = new Cleanup();
  const cluster = await ProcessCluster.of(cleanup, 3);
  await cluster.serve([1, 2, 3]);
  const client = cluster.client(1, 2);

  await cluster.stop([1, 2, 3]);
  // After the restart, servers 1 and 2 do not know the largest value that server 3 supports.
  await cluster.serve([1, 2], '--limits-value-bytes-max', '8000000');
  await client.cluster.setLimits({ valueBytesMax: 8_000_000 });
  const value = new Uint8Array(7_000_000).fill(7);
  await client.create('/large', value);

  // Every restart of server 3 prints the same error, and it never serves in between.
  for (let start = 0; start < 2; start += 1) {
    const { code, stdout } = await endOf(cluster.start(3));
    expect(code).toBe(2);
    expect(stdout).toMatch(
      /accepts values of up to 8000000 bytes.* with limits\.valueBytesMax = 1048576: start it with /,
    );
    expect(stdout).not.toContain('"event":"serving"');
  }
  expect((await client.get('/large')).data?.length).toBe(value.length);

  await cluster.serve([3], '--limits-value-bytes-max', '8000000');
  const { data } = await cluster.client(3).get('/large');
  expect(Buffer.from(data!).equals(value)).toBe(true);
});
