import { scheduleEach, Schedules } from '@zkl/client-sdk';
import { afterAll, expect, it, vi } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { Fixture } from '../contract/fixture.ts';

const WATCHES_MAX = 6;
const cluster = await Cluster.start(1, { limits: { watchesPerStreamMax: WATCHES_MAX } });
afterAll(() => cluster[Symbol.asyncDispose]());

/** Starts two instances, of which the second waits in all queues. */
async function start(fixture: Fixture, count: number) {
  const rows = Array.from({ length: count }, (_, index) => ({ name: `job-${index}`, cron: '0 0 29 2 *' }));
  const [client, work] = [fixture.client(), vi.fn()];
  const records = new Schedules(client, '/schedules/tenants');
  const queues = () => Promise.all(rows.map(({ name }) => client.exists(`${records.path}/${name}/runners`)));
  for (const instances of [1, 2]) {
    scheduleEach(fixture.client(), 'tenants', {}, work).set(rows);
    await until(async () => (await queues()).every((queue) => queue?.numChildren === instances));
  }
  const run = async (some: typeof rows): Promise<void> => {
    work.mockClear();
    for (const { name } of some) await records.runNow(name);
    await until(() => work.mock.calls.length === some.length);
  };
  const warnings = () =>
    fixture.lines.filter(({ message }) => /scheduled job.*limits\.watchesPerStreamMax/.test(message));
  return { rows, queues, run, warnings };
}

it('jobs beyond the limit on watches keep their queue entries, run, and are reported once', async () => {
  await using fixture = await Fixture.create(cluster.endpoints);
  const { rows, queues, run, warnings } = await start(fixture, WATCHES_MAX + 3);
  await until(() => warnings().length === 2);
  await run(rows.slice(-1));
  for (const queue of (await queues()).slice(0, -1)) expect(queue?.cversion).toBe(2);
  await run(rows);
  expect(warnings()).toHaveLength(2);
});

it('a waiting instance needs one watch for each job, also after a reconnect', async () => {
  await using fixture = await Fixture.create(cluster.endpoints);
  const { rows, run, warnings } = await start(fixture, WATCHES_MAX - 2);
  await cluster.kill();
  await cluster.serve(cluster.ids);
  // The instances take turns, so both have reconnected after two runs.
  await run(rows.slice(-1));
  await run(rows.slice(-1));
  expect(warnings()).toEqual([]);
});
