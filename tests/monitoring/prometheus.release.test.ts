// The alerts of deploy/monitoring in a real Prometheus, which scrapes three server processes.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, it } from 'vitest';
import { startZkl, zkl } from '../cli/run-zkl.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { ProcessCluster } from '../support/process-cluster.ts';
import { RARELY } from '../support/stored-job.ts';
import { until } from '../support/until.ts';

const hasPrometheus = spawnSync('prometheus', ['--version']).status === 0;

interface Alert {
  readonly labels: { readonly alertname: string };
  readonly state: string;
  readonly activeAt: string;
}

async function startPrometheus(cleanup: Cleanup, targets: readonly string[]) {
  const directory = await temporaryDirectory(cleanup);
  const config = {
    global: { scrape_interval: '1s', evaluation_interval: '1s' },
    rule_files: [fileURLToPath(new URL('../../deploy/monitoring/alerts.yaml', import.meta.url))],
    scrape_configs: [{ job_name: 'zkl', static_configs: [{ targets }] }],
  };
  await writeFile(join(directory, 'prometheus.yaml'), JSON.stringify(config));
  const address = `127.0.0.1:${await freePort()}`;
  const flags = ['--config.file=prometheus.yaml', '--storage.tsdb.path=data', `--web.listen-address=${address}`];
  const child = spawn('prometheus', [...flags, '--log.level=error'], { cwd: directory, stdio: 'inherit' });
  const exited = once(child, 'exit');
  cleanup.add(() => (child.kill('SIGKILL'), exited));
  await until('Prometheus', () =>
    fetch(`http://${address}/-/ready`).then(
      ({ ok }) => ok,
      () => false,
    ),
  );
  const get = async <T>(path: string): Promise<T> =>
    ((await (await fetch(`http://${address}/api/v1/${path}`)).json()) as { data: T }).data;
  return {
    alert: async (name: string) =>
      (await get<{ alerts: Alert[] }>('alerts')).alerts.find(({ labels }) => labels.alertname === name),
    untilTrue: (query: string) =>
      until(
        query,
        async () => (await get<{ result: unknown[] }>(`query?query=${encodeURIComponent(query)}`)).result.length > 0,
      ),
  };
}

it.skipIf(!hasPrometheus)(
  'a failed job fires an alert, which outlasts the leader, and `retry` clears it',
  { timeout: 300_000 },
  async () => {
    await using cleanup = new Cleanup();
    const cluster = await ProcessCluster.of(cleanup, 3);
    await cluster.serve(cluster.ids);
    const prometheus = await startPrometheus(cleanup, cluster.endpoints);
    const endpoints = ['--endpoints', cluster.endpoints.join()];
    const repaired = join(await temporaryDirectory(cleanup), 'repaired');
    const job = ['schedule', 'invoices', '--cron', RARELY, '--attempts', '1', '--', 'test', '-e', repaired];
    await cleanup.use(startZkl(['--json', ...endpoints, ...job])).line(({ event }) => event === 'scheduled');
    await prometheus.untilTrue('zkl_jobs == 1');
    expect(await prometheus.alert('ZklJobFailed')).toBeUndefined();

    expect((await zkl([...endpoints, 'schedules', 'run', 'invoices'])).code).toBe(0);
    const firing = await until('the alert', () => prometheus.alert('ZklJobFailed'));
    expect(firing).toMatchObject({ state: 'firing', annotations: { summary: 'zkl: scheduled jobs have failed: 1' } });
    expect((await zkl([...endpoints, 'schedules', '--check'])).code).toBe(1);

    // Without a majority nobody reports a count, which an election alone may be too quick to show.
    const leader = await cluster.untilLeader();
    const follower = (leader % 3) + 1;
    await cluster.stop([leader, follower], 'SIGKILL');
    await prometheus.untilTrue('absent_over_time(zkl_jobs[3s])');
    await cluster.start(follower).event('serving');
    await prometheus.untilTrue(`zkl_jobs{server_id!="${leader}"} offset 3s`);
    expect(await prometheus.alert('ZklJobFailed')).toEqual(firing);

    await writeFile(repaired, '');
    expect(await zkl([...endpoints, 'schedules', 'retry', 'invoices'])).toMatchObject({ code: 0 });
    await until('the end of the alert', async () => (await prometheus.alert('ZklJobFailed')) === undefined);
    expect((await zkl([...endpoints, 'schedules', '--check'])).code).toBe(0);
  },
);
