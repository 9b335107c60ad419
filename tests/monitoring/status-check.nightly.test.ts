import fs from 'node:fs/promises';
import { createClient, Lock, Queue } from '@zkl/client-sdk';
import { readDataFacts } from '@zkl/client-sdk/internal/facts';
import { PROBLEMS } from '@zkl/console/internal/problems';
import { expect, it } from 'vitest';
import { fileWith, startGuarded, tokenOf } from '../auth/support.ts';
import { zkl } from '../cli/run-zkl.ts';
import { Cleanup } from '../support/cleanup.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { zklServer } from '../support/server-process.ts';
import { until } from '../support/until.ts';

it('`--check` notes refused credentials, and the longest wait for a lock that the caller may read', async () => {
  await using cleanup = new Cleanup();
  const { baseUrl } = await startGuarded(cleanup);
  const withToken = (token: string) => cleanup.use(createClient({ endpoints: [baseUrl], credentials: { token } }));
  const sessions = [await withToken(tokenOf('ops')).session(), await withToken(tokenOf('ops')).session()];
  // The consumers of two queues wait first, and in opposite orders.
  for (const [at, path] of ['/mails', '/sms'].entries()) {
    for (const [count, session] of [sessions[at]!, sessions[1 - at]!].entries()) {
      new Queue(session, path).take().catch(() => undefined);
      await until(async () => (await session.exists(`${path}/takers`))?.numChildren === count + 1);
    }
  }
  await new Lock(sessions[0]!, '/top/report').acquire();
  new Lock(sessions[1]!, '/top/report').acquire().catch(() => undefined);
  await expect(withToken('x'.repeat(43)).get('/')).rejects.toMatchObject({ code: 'CREDENTIALS_REFUSED' });

  const client = withToken(tokenOf('ops'));
  // A check that passes prints no notes.
  await client.setQuota('/top/apple', { countHard: 1 });
  await expect
    .poll(() => readDataFacts(client, 10_000, {}))
    .toMatchObject({ longestWait: { path: '/top/report' }, deadlocks: [] });
  const check = ['status', '--check', '--endpoints', baseUrl];
  const checkAs = async (name: string, ...more: string[]) =>
    zkl([...check, '--token-file', await fileWith(cleanup, tokenOf(name)), ...more]);
  const [ops, monitor] = await Promise.all([checkAs('ops'), checkAs('monitor')]);
  expect(ops.stderr).toMatch(/longest wait for a lock is [\d.]+ s, at \/top\/report, which has 1 waiter\n/);
  expect(ops.stderr).toMatch(/server 1 has refused credentials .* ago from 127\.0\.0\.1\n/);
  expect(ops.stdout).not.toMatch(/longest wait|refused credentials|ZklDeadlock/);
  expect(monitor.stdout + monitor.stderr).not.toContain('/top');
  const passing = await checkAs('ops', '--ignore', Object.keys(PROBLEMS).join());
  expect(passing).toMatchObject({ code: 0, stderr: '' });
});

it.each([false, true])('names two servers with one id (with a copy of the data: %s)', async (isCopy) => {
  await using cleanup = new Cleanup();
  const cluster = await ProcessCluster.of(cleanup, 3);
  await cluster.serve([1, 2, 3]);
  await cluster.client(1).put('/a', '1');
  await cluster.wipe([3]);
  const filter = (path: string): boolean => !/lock[^/]*$|\.tmp$/.test(path);
  if (isCopy) await fs.cp(cluster.path(2), cluster.path(3), { recursive: true, filter });
  const { 1: first, 2: second, 3: third } = cluster.members;
  const copy = ['--server-id', '2', '--data-dir', cluster.path(3), '--members', `1=${first},2=${third},3=${second}`];
  await zklServer(cleanup, ...copy).event('listening');
  const { stdout } = await zkl(['status', '--check', '--endpoints', cluster.endpoints.join()]);
  expect(stdout).toMatch(new RegExp(`2 servers have the id 2, .*server 3 at ${third}`));
  expect(stdout).not.toContain('does not respond');
});
