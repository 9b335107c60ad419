import { expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';

const TIMEOUT_MS = 3_000;

it('a dead session expires and a live one survives while the leader keeps changing', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 3);
  await cluster.untilUp(cluster.ids, 5);
  const client = cluster.client();
  const live = await client.session({ timeoutMs: 4 * TIMEOUT_MS });
  const startedMs = performance.now();
  // A session that is opened by a unary call gets no heartbeats.
  const opened = await fetch(`${cluster.url(1)}/zkl.v1.SessionService/Open`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ timeoutMs: TIMEOUT_MS, secretHash: Buffer.alloc(32, 1).toString('base64') }),
  });
  expect(opened.status, await opened.text()).toBe(200);
  await cluster.untilConverged();

  let termStartMs = performance.now();
  await until('the dead session to expire', async () => {
    if (performance.now() - termStartMs > TIMEOUT_MS / 6) {
      await client.cluster.transferLeadership();
      termStartMs = performance.now();
    }
    return cluster.running.every((server) => server.status().sessions === 1);
  });
  expect(performance.now() - startedMs).toBeGreaterThan(TIMEOUT_MS);
  await live.create('/live', '', { mode: 'ephemeral' });
});
