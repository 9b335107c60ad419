import { expect, it } from 'vitest';
import { fileWith, POLICY, tokenOf } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

it('every server knows who has used up the sessions, also after the one that admitted them restarts', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 3, {
    limits: { sessionsMax: 20 },
    auth: { policyFile: await fileWith(cleanup, POLICY) },
    peerSecret: 'the secret of all servers',
    dependencies: { bounds: { peers: { pingIntervalMs: 100 } } },
  });
  await cluster.untilUp(cluster.ids, 5);
  /** Opens a session that never has a stream, so that only the admitting server sees its owner. */
  const open = async (id: number, caller: string): Promise<string> => {
    const response = await fetch(`${cluster.url(id)}/zkl.v1.SessionService/Open`, {
      method: 'POST',
      headers: { 'content-type': 'application/json', authorization: `Bearer ${tokenOf(caller)}` },
      body: JSON.stringify({ timeoutMs: 120_000, secretHash: Buffer.alloc(32, 1).toString('base64') }),
    });
    return response.text();
  };
  const untilKnown = (id: number): Promise<unknown> =>
    until(`server ${id} to know the owner`, async () => (await open(id, 'ops')).includes('app holds the most (20)'));

  const late = cluster.client({ credentials: { token: tokenOf('other') } });
  for (let count = 0; count < 20; count++) await open(1, 'app');
  // The reserve is full while the servers are asked, so that asking takes none of it.
  const placeholder = await late.session();
  await open(1, 'ops');
  await untilKnown(2);
  await cluster.kill([1]);
  await cluster.serve([1]);
  for (const id of cluster.ids) await untilKnown(id);
  await placeholder.close();

  for (const id of cluster.ids) expect(await open(id, 'app')).toContain('limits.sessionsMax');
  await expect(late.session()).resolves.toBeDefined();
});
