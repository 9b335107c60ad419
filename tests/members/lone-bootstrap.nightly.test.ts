import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { ChangingCluster } from './changing-cluster.ts';

test('the first server of a grown cluster exits if it gets the members after an empty start without "existing"', async () => {
  await using cleanup = new Cleanup();
  const changing = await ChangingCluster.start(cleanup, 1);
  const { cluster } = changing;
  for (const id of [2, 3]) await changing.run(id);
  await changing.untilMembers([1, 2, 3]);
  await cluster.wipe([1]);
  // The server's wait for its peers ends with the first handshake, so a long limit costs nothing.
  const dependencies = { restartsAsExisting: false, bounds: { peers: { redialMaxMs: 5_000 } } };
  const end = await changing.run(1, { initialClusterState: 'auto', dependencies }).then(
    ({ failed }) => failed,
    (error: unknown) => error,
  );
  expect(end).toMatchObject({ code: 'CONFIGURATION' });
  expect(String(end)).toContain('start it with --initial-cluster-state existing');
  await changing.run(1);
  await cluster.untilConverged();
});
