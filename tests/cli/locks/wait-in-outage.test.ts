/** With `-E 0`, a taken lock is a success. An outage must not pass for one. */
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster } from '../../support/cluster.ts';
import { PATIENCE_MS } from '../../support/until.ts';
import { siteAt } from '../transfer/transfer-site.ts';

const patiently = { timeout: PATIENCE_MS, interval: 5 };

it('`lock --wait 1h -E 0` reports an outage that its session has not noticed', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 1);
  const { client, run } = await siteAt(cleanup, cluster.endpoints.join());
  await new Lock(await client.session({ timeoutMs: PATIENCE_MS }), '/lock').acquire();
  const timers = vi.spyOn(globalThis, 'setTimeout');
  onTestFinished(() => void vi.restoreAllMocks());
  const timerOf = (ms: number) => timers.mock.calls.findLast(([, delayMs]) => delayMs === ms)?.[0];
  const waiter = run('lock /lock --wait 1h -E 0 --session-timeout 100s -- no-such-program'.split(' '));
  await expect.poll(async () => (await client.exists('/lock'))?.numChildren, patiently).toBe(2);
  await cluster.kill([1]);
  const endWait = timerOf(3_600_000)!;
  timers.mockClear();
  endWait();
  await expect.poll(() => timerOf(PATIENCE_MS), patiently).toBeDefined();
  timerOf(PATIENCE_MS)!();
  // The clients close their sessions at the end.
  await cluster.serve([1]);
  expect(await waiter).toMatchObject({ code: 1, stderr: expect.stringMatching(/TIMEOUT.* is unavailable/) as string });
});
