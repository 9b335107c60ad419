import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { startZkl } from './run-zkl.ts';
import { runInProcess, siteAt, startSite } from './transfer/transfer-site.ts';

const patiently = { timeout: PATIENCE_MS };

it('behind mapped ports each server counts once, and reports mention a lost quorum', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 3);
  const proxies = await Promise.all(cluster.endpoints.map(async (target) => cleanup.use(await TcpProxy.start(target))));
  const run = (...words: string[]) => runInProcess(proxies.map(({ address }) => address).join(), words);
  const textOf = (command: string) => async () => (await run(command)).stdout;
  await expect
    .poll(async () => (await run('status', '--json')).lines().map(({ id }) => id), patiently)
    .toEqual([1, 2, 3]);
  await expect.poll(textOf('locks'), patiently).toBe('no locks at or below /\n');

  await run('put', '/app/db', 'x');
  await run('delete', '-R', '/app');
  const history = () => run('history', '/app/db', '--consistency', 'local', '--server', '1');
  await expect.poll(async () => (await history()).stdout, patiently).toContain('deleted');

  await cluster.kill([3]);
  await expect.poll(textOf('status'), patiently).toMatch(/2 of 3 \w+ are serving, quorum is 2/);

  await cluster.kill([2]);
  for (const command of ['locks', 'sessions', 'clients']) {
    await expect.poll(textOf(command), patiently).toContain('warning: server 1 has no leader');
    const { code, lines } = await run(command, '--json');
    expect([code, lines().at(-1)?.['warning']]).toEqual([0, expect.stringContaining('quorum')]);
  }
  // Only a read that needs no quorum can find that the parent was deleted too.
  expect(await history()).toMatchObject({
    code: 0,
    stderr: expect.stringContaining('undo /app --endpoints') as string,
  });
});

it.each([
  ['lasts', 1, /TIMEOUT.* the cluster is unavailable/],
  ['ends', 0, /LOCK_TAKEN/],
])('`lock --wait 1h -E 0` finds the lock taken, and an outage %s: it exits with %i', async (outage, code, printed) => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 1);
  const { client, run } = await siteAt(cleanup, cluster.endpoints.join());
  await new Lock(await client.session({ timeoutMs: PATIENCE_MS }), '/lock').acquire();
  const [timers, acquire] = [vi.spyOn(globalThis, 'setTimeout'), vi.spyOn(Lock.prototype, 'acquire')];
  onTestFinished(() => void vi.restoreAllMocks());
  let output = '';
  const words = 'lock /lock --wait 1h -E 0 --session-timeout 1s -- no-such-program'.split(' ');
  const waiter = run(words, { onOutput: (text) => (output += text) });
  await expect.poll(() => acquire.mock.calls.length, patiently).toBeGreaterThan(0);
  await expect.poll(async () => (await client.exists('/lock'))?.numChildren, patiently).toBe(2);
  await cluster.kill([1]);
  await expect.poll(() => output, patiently).toContain('still waiting for the lock');
  acquire.mockClear();
  if (outage === 'ends') {
    await cluster.serve([1]);
    await expect.poll(() => acquire.mock.calls.length, patiently).toBeGreaterThan(0);
  }
  const [endWait] = timers.mock.calls.find(([, delayMs]) => delayMs === 3_600_000)!;
  endWait();
  // The clients close their sessions at the end.
  if (outage === 'lasts') await cluster.serve([1]);
  expect(await waiter).toMatchObject({ code, stderr: expect.stringMatching(printed) as string });
});

it('`bench` fails if every measured request does', async () => {
  await using cleanup = new Cleanup();
  const { client, run } = await startSite(cleanup);
  const running = run('bench --znodes 1 --in-flight 1 --warmup-seconds 2 --seconds 1'.split(' '));
  const deleteItsZnode = async (): Promise<unknown> => {
    const { children } = await client.listChildren('/');
    return client.delete(`${children.find(({ name }) => name.startsWith('zkl-bench'))?.path}/0`);
  };
  await expect.poll(deleteItsZnode, { ...patiently, interval: 1 }).toBeDefined();
  const { code, stderr } = await running;
  expect([code, stderr]).toEqual([1, expect.stringContaining('measured writes failed: NO_NODE')]);
});

it('a script that a closed output cuts short does not succeed', async () => {
  const { command, args, options } = startZkl.commandLine([]);
  const child = spawn(command, args, { ...options, ...patiently });
  child.stdout.destroy();
  child.stdin.write('help\n');
  expect(await once(child, 'exit')).toEqual([3, null]);
});

it('`zkl-server inspect` fails for a directory without data', async () => {
  await using cleanup = new Cleanup();
  const args = [process.env['ZKL_SERVER_PROGRAM']!, 'inspect', await temporaryDirectory(cleanup)];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: 'utf8', ...patiently });
  expect([status, stderr]).toEqual([2, expect.stringContaining('has no data')]);
});
