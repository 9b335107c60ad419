import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { ProcessCluster } from '../../support/process-cluster.ts';

it('a server that has lost its disk and its member list does not make the others exit when they restart', async () => {
  await using cleanup = new Cleanup();
  const cluster = await ProcessCluster.of(cleanup, 3);
  await cluster.serve([1, 2, 3]);
  await cluster.client(1).create('/a', 'x');
  await cluster.stop([3]);
  await cluster.wipe([3]);
  // Server 3 now forms a cluster of its own, and serves until the other servers notice it.
  await cluster.start(3, '--members', `3=${cluster.members[3]!}`).event('serving');

  await cluster.stop([1, 2]);
  await cluster.serve([1, 2]);
  const { data } = await cluster.client(1, 2).get('/a');
  expect(new TextDecoder().decode(data!)).toBe('x');
});
