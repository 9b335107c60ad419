// Runs the manual's programs that use `withPermit` in several processes, against a fake API.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { scheduleEach, Schedules } from '@zkl/client-sdk';
import { describe, expect, test } from 'vitest';
import { blocksOf, Project, readPage } from '../cli/manual/follow-page.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { openDatabase, postgresBin } from '../support/postgres.ts';
import { until } from '../support/until.ts';

const INSTANCES = ['a', 'b', 'c'];

/**
 * Serves `/INSTANCE/NAME`. It completes no call until `limit` have overlapped, and then takes long
 * enough for a call beyond the limit to show. It continues a call that its caller has aborted. The
 * calls of the instance `stall.instance` last until that is reset.
 */
async function startApi(cleanup: Cleanup, limit: number) {
  const seen = { peak: 0, instances: new Set<string>(), names: new Set<string>(), keys: [] as unknown[] };
  const stall = { instance: '', calls: 0 };
  let running = 0;
  const server = createServer((request, response) => {
    const [, instance, name] = request.url!.split('/');
    seen.instances.add(instance!);
    seen.names.add(name!);
    seen.keys.push(request.headers['idempotency-key']);
    seen.peak = Math.max(seen.peak, (running += 1));
    if (request.method === 'GET') response.flushHeaders();
    const end = () => ((running -= 1), response.end());
    if (instance === stall.instance) stall.calls += 1;
    void until(() => seen.peak >= limit && instance !== stall.instance)
      .then(() => sleep(200))
      .then(end, end);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  cleanup.add(() => (server.close(), server.closeAllConnections()));
  return { seen, stall, url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` };
}

/** Saves the program `file` of a page, followed by `more`. */
async function setUp(cleanup: Cleanup, page: string, file: string, more = '') {
  const [project, cluster] = [await Project.create(cleanup), await startCluster(cleanup, 1)];
  await project.linkPackages();
  await project.save(file, blocksOf(page).find(({ text }) => text.startsWith(`// ${file}\n`))!.text + more);
  await project.run(`export ZKL_ENDPOINTS=${cluster.endpoints.join()}`);
  return { project, cluster };
}

test('three instances with 20 callers each make five calls to the partner at a time, also while one stops', async () => {
  await using cleanup = new Cleanup();
  const callers = `
    import { createClient } from '@zkl/client-sdk';
    const client = createClient();
    process.on('SIGTERM', () => (void client.close(), console.log('closing')));
    await Promise.all(Array.from({ length: 20 }, async () => {
      for (let call = 0; call < 100 && client.state !== 'closed'; call++) {
        const result = await callPartner(client, process.argv[2] + '/' + call).then(() => 'done', (error) => error.code);
        if (client.state === 'closed') console.log('result:', result);
      }
    }));`;
  const { project } = await setUp(cleanup, await readPage('docs/recipes.md'), 'partner.mts', callers);
  const { seen, stall, url } = await startApi(cleanup, 5);
  const [stopping] = INSTANCES.map((instance) => project.start(`exec node partner.mts ${url}/${instance}`));
  await until('several rounds of calls', () => seen.instances.size === 3 && seen.names.size >= 3);

  stall.instance = 'a';
  await until('a running call', () => stall.calls > 0);
  stopping!.kill('SIGTERM');
  await stopping!.printed('closing');
  stall.instance = '';
  expect(await stopping!.exited).toBe(0);
  expect(new Set(stopping!.output().match(/(?<=result: ).*/g))).toEqual(new Set(['done', 'CLIENT_CLOSED']));
  seen.instances.clear();
  await until('calls of the others', () => seen.instances.size === 2);
  expect(seen.peak).toBe(5);
});

describe.skipIf(postgresBin === undefined)("the tenants' jobs", () => {
  async function setUpTenants(cleanup: Cleanup, rows: string, more?: string) {
    const page = await readPage('docs/scheduled-jobs.md');
    const table = /table `(tenants .*?)`/.exec(page)![1]!;
    const db = await openDatabase(cleanup, `CREATE TABLE ${table}; INSERT INTO tenants VALUES ${rows}`);
    const { project, cluster } = await setUp(cleanup, page, 'tenant-jobs.mts', more);
    const database = `PGHOST=${db.options.host} PGPORT=5432 PGUSER=postgres PGDATABASE=postgres`;
    return { cluster, start: (url: string) => project.start(`${database} REPORT_URL=${url} node tenant-jobs.mts`) };
  }

  test('follow their table', async () => {
    await using cleanup = new Cleanup();
    const rows = "('acme', '* * * * * *', NULL), ('beta', '0 3 29 2 *', 'Asia/Tokyo')";
    const edits = `await saveSchedule('beta', '* * * * * *', 'UTC');
      await saveSchedule('beta', '0 25 * * *', 'UTC').catch((error) => console.log('refused with', error.code));`;
    const { start } = await setUpTenants(cleanup, rows, edits);
    const { seen, url } = await startApi(cleanup, 1);
    await start(`${url}/a`).printed('refused with BAD_ARGUMENTS');
    await until('both reports', () => seen.names.has('acme') && seen.names.has('beta'));
  });

  test('repeat an interrupted report with the same idempotency key', async () => {
    await using cleanup = new Cleanup();
    const { cluster, start } = await setUpTenants(cleanup, "('café', '0 3 29 2 *', NULL)");
    const { seen, stall, url } = await startApi(cleanup, 1);
    const schedules = new Schedules(cluster.client());
    stall.instance = 'a';
    const first = start(`${url}/a`);
    await until('the job', async () => (await schedules.list()).length === 1);
    await schedules.runNow('tenants/café');
    await until('a running report', () => stall.calls > 0);
    first.kill('SIGKILL');
    start(`${url}/b`);
    await until('the repeat', () => seen.instances.has('b'));
    expect(seen.keys).toEqual([expect.stringMatching(/^report-caf%C3%A9-\d{4}-/), seen.keys[0]]);
  });

  test('run ten at a time across three instances, although all are due after downtime', async () => {
    await using cleanup = new Cleanup();
    const tenants = Array.from({ length: 200 }, (_, at) => ({ name: `tenant-${at}`, cron: '*/5 * * * * *' }));
    const rows = tenants.map(({ name, cron }) => `('${name}', '${cron}', NULL)`).join();
    const { cluster, start } = await setUpTenants(cleanup, rows);
    const schedules = new Schedules(cluster.client());
    {
      await using earlierInstance = cluster.client();
      scheduleEach(earlierInstance, 'tenants', {}, () => undefined).set(tenants);
      await until('all jobs', async () => (await schedules.list()).length === tenants.length);
    }
    const nextTimeMs = Math.ceil(Date.now() / 5_000) * 5_000;
    await until('a time that no instance runs', () => Date.now() > nextTimeMs);

    const { seen, url } = await startApi(cleanup, 10);
    for (const instance of INSTANCES) start(`${url}/${instance}`);
    await until('all reports', () => seen.names.size === tenants.length && seen.instances.size === 3);
    expect(seen.peak).toBe(10);
  });
});
