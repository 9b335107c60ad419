import { createClient, Lock, schedule, Schedules } from '@zkl/client-sdk';
import { expect, it } from 'vitest';
import { startGuarded, tokenOf, untilRisen } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { RARELY, storeJob } from '../support/stored-job.ts';
import { until } from '../support/until.ts';
import { scrape } from './support.ts';

const NONE = { jobs: 0, failed: 0, overdue: 0, noInstance: 0, damaged: 0, disagreement: 0 };

function countsIn(text: string): Record<string, number> {
  const samples = text.matchAll(/^zkl_jobs(?:_with_problems)?\{(?:kind="(\w+)")?.* (\d+)$/gm);
  return Object.fromEntries([...samples].map(([, kind = 'jobs', count]) => [kind, Number(count)]));
}

it('the leader alone counts what a check of all paths finds, without names', async () => {
  await using cleanup = new Cleanup();
  const cluster = await startCluster(cleanup, 3);
  const client = cleanup.use(createClient({ endpoints: cluster.endpoints, logger: false }));
  const everywhere = async () => {
    const texts = await Promise.all([1, 2, 3].map((id) => scrape(cluster.url(id))));
    expect(texts.join()).not.toContain('payroll');
    return texts.map(countsIn);
  };
  const untilOnlyLeaderHas = (counts: object) =>
    expect.poll(everywhere).toSatisfy((all: object[]) => {
      const wanted = [1, 2, 3].map((id) => (cluster.servers.get(id)!.status().role === 'leading' ? counts : {}));
      return wanted.includes(counts) && JSON.stringify(all) === JSON.stringify(wanted);
    });
  await untilOnlyLeaderHas(NONE);

  await client.create('/schedules/billing', null, { parents: true });
  await client.create('/chroot/schedules', null, { parents: true });
  const failed = { scheduledAt: 0, attempts: 1, outcome: 'failed', error: 'payroll' };
  await storeJob(client, '/schedules/billing/payroll', { runs: [failed] });
  await storeJob(client, '/chroot/schedules/payroll', { runs: [failed] });
  await storeJob(client, '/schedules/damaged', { format: 'x' });
  await storeJob(client, '/schedules/disputed', { disagreement: { since: 0 } });
  const session = cleanup.use(await client.session());
  for (const cron of [RARELY, '@yearly']) {
    const data = JSON.stringify({ name: 'payroll', cron, timeZone: 'UTC' });
    await session.create('/schedules/disputed/instances/i-', data, { mode: 'ephemeralSequential' });
  }
  await storeJob(client, '/schedules/stalled', { plannedAt: 2 ** 42 });
  await cleanup.use(schedule(client, 'healthy', { cron: RARELY }, () => undefined)).ready;
  await new Lock(session, '/locks/ci/runners').acquire();

  const counts = { jobs: 6, failed: 2, overdue: 1, noInstance: 4, damaged: 1, disagreement: 1 };
  const checked = { ...NONE };
  for (const { problems } of await new Schedules(client, '/').list()) {
    checked.jobs += 1;
    for (const { kind } of problems) checked[kind] += 1;
  }
  expect(checked).toEqual(counts);
  await untilOnlyLeaderHas(counts);
  const next = ((await cluster.leader()).status().serverId % 3) + 1;
  await client.cluster.transferLeadership(next);
  await until(() => cluster.servers.get(next)!.status().role === 'leading');
  await untilOnlyLeaderHas(counts);
});

it('jobs are counted under an enforced policy', async () => {
  await using cleanup = new Cleanup();
  const guarded = await startGuarded(cleanup);
  await untilRisen(guarded.as('ops'));
  const client = cleanup.use(createClient({ endpoints: [guarded.baseUrl], credentials: { token: tokenOf('app') } }));
  await storeJob(client, '/top/app/mail');
  const response = await fetch(`${guarded.baseUrl}/metrics`, {
    headers: { authorization: `Bearer ${tokenOf('ops')}` },
  });
  const text = await response.text();
  expect(text).toMatch(/^zkl_auth_policy_enforced\{.* 1$/m);
  expect(countsIn(text)).toEqual({ ...NONE, jobs: 1, noInstance: 1 });
});
