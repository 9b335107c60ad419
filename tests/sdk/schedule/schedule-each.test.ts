import { setImmediate } from 'node:timers/promises';
import { checkJobDefinition, jsonCodec, scheduleEach, Schedules, withLock, type JobDefinition } from '@zkl/client-sdk';
import { afterAll, afterEach, beforeEach, expect, it, vi } from 'vitest';
import { readJob } from '../../../packages/client-sdk/src/recipes/schedule/record/job-znodes.ts';
import { Cluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { Fixture } from '../contract/fixture.ts';

const cron = '0 0 29 2 *';
const path = '/schedules/tenants';
const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());

let fixture: Fixture;
let records: Schedules;
beforeEach(async () => {
  fixture = await Fixture.create(cluster.endpoints);
  records = new Schedules(fixture.client(), path);
});
afterEach(() => fixture[Symbol.asyncDispose]());

const untilNames = (names: string) =>
  until(names, async () => (await records.list()).map(({ name }) => name).join() === names);

it.each([
  [undefined, /Invalid list/],
  [[null], /index 0 is not a string/],
  [[{ id: 'a', cron }], /index 0 is not a string/],
  [[{ name: 'a', cron, timezone: 'UTC' }], /timezone/],
  [['a', 'a'].map((name) => ({ name, cron })), /"a" twice/],
])('the list %j is refused', (list, message) => {
  const jobs = scheduleEach(fixture.client(), 'tenants', {}, vi.fn());
  expect(() => jobs.set(list as JobDefinition[])).toThrow(message);
});

it('an invalid definition keeps its job, and the rest of the list applies', async () => {
  const jobs = scheduleEach(fixture.client({ name: 'one' }), 'tenants', { timeZone: 'Asia/Tokyo' }, vi.fn());
  jobs.set(['a', 'b'].map((name) => ({ name, cron, timeZone: null })));
  await untilNames('a,b');
  const errors = jobs.set([
    { name: 'a', cron: 'often' },
    { name: '../x', cron },
    { name: 'c', cron },
  ]);
  expect([...errors.keys()]).toEqual(['a', '../x']);
  await untilNames('a,c');
  expect(await records.get('a')).toMatchObject({ cron, timeZone: 'Asia/Tokyo', instances: ['one'] });
});

it('a new instance runs an invalid definition by its record, and creates none', async () => {
  const old = scheduleEach(fixture.client(), 'tenants', {}, vi.fn());
  old.set([{ name: 'a', cron, timeZone: 'Asia/Tokyo' }]);
  await untilNames('a');
  await old.close();
  const work = vi.fn();
  const jobs = scheduleEach(fixture.client(), 'tenants', {}, work);
  expect(jobs.set(['new', 'a'].map((name) => ({ name, cron: 'often' }))).size).toBe(2);
  await records.runNow('a');
  await until(() => work.mock.calls.length > 0);
  expect(await records.list()).toMatchObject([{ name: 'a', cron, timeZone: 'Asia/Tokyo' }]);
});

it('an invalid definition keeps a record that this instance cannot run either', async () => {
  const client = fixture.client();
  const list = ['a', 'b'].map((name) => ({ name, cron }));
  const old = scheduleEach(client, 'tenants', {}, vi.fn());
  old.set(list);
  await untilNames('a,b');
  await old.close();
  await client.node(`${path}/a`, jsonCodec<object>()).update((record) => ({ ...record, timeZone: 'Mars' }));
  const jobs = scheduleEach(fixture.client(), 'tenants', {}, vi.fn());
  // An instance removes the jobs that it has dropped itself without a delay.
  for (const next of [list, [], [{ name: 'a', cron: 'often' }]]) jobs.set(next);
  await until(async () => (await client.exists(`${path}/b`)) === undefined);
  await jobs.close();
  expect(await records.list()).toMatchObject([{ name: 'a' }]);
});

it('checkJobDefinition throws what set returns', () => {
  const valid = { name: 'a', cron, timeZone: null };
  const jobs = scheduleEach(fixture.client(), 'tenants', {}, vi.fn());
  for (const change of [{ name: 'a/b' }, { name: '..' }, { cron: '0 25 * * *' }, { timeZone: 'Mars' }]) {
    const row = { ...valid, ...change };
    expect(() => checkJobDefinition(row)).toThrow(jobs.set([row]).get(row.name)!.message);
  }
  expect(() => checkJobDefinition(valid)).not.toThrow();
  expect(() => checkJobDefinition(null as never)).toThrow('Invalid job definition');
  expect(() => checkJobDefinition({ ...valid, timezone: 'UTC' } as never)).toThrow('timezone');
});

it('a job runs in the async context of scheduleEach', async () => {
  const { context } = fixture;
  const seen = Promise.withResolvers<string | undefined>();
  const work = () => seen.resolve(context.getStore());
  const jobs = context.run('startup', () => scheduleEach(fixture.client(), 'tenants', {}, work));
  context.run('request', () => jobs.set([{ name: 'a', cron }]));
  await untilNames('a');
  await records.runNow('a');
  expect(await seen.promise).toBe('startup');
});

it('a deleted job finishes its run, and then leaves no record', async () => {
  const [started, finish] = [Promise.withResolvers<AbortSignal>(), Promise.withResolvers<void>()];
  const jobs = scheduleEach(fixture.client({ drainTimeoutMs: 1 }), 'tenants', {}, ({ signal }) => {
    started.resolve(signal);
    return finish.promise;
  });
  jobs.set(['a', 'b'].map((name) => ({ name, cron })));
  await untilNames('a,b');
  await records.runNow('a');
  const signal = await started.promise;
  jobs.set([]);
  await untilNames('a');
  expect(signal.aborted).toBe(false);
  finish.resolve();
  await untilNames('');
});

it.each(['idle', 'running'])('the next runner cannot see an instance that dropped a job while %s', async (state) => {
  const finish = Promise.withResolvers<void>();
  const work = vi.fn(() => finish.promise);
  const client = fixture.client();
  const jobs = scheduleEach(client, 'tenants', {}, work);
  jobs.set([{ name: 'a', cron }]);
  await until(async () => (await records.list())[0]?.nextAt !== undefined);
  if (state === 'running') {
    await records.runNow('a');
    await until(() => work.mock.calls.length > 0);
  }
  const from = (await client.get(`${path}/a`)).stat.mzxid;
  jobs.set([]);
  finish.resolve();
  for await (const event of client.watch(path, { scope: 'subtree', types: ['deleted'], from })) {
    expect(event).toMatchObject({ path: expect.stringContaining('/a/instances/') as string });
    break;
  }
  await untilNames('');
});

it('the time at which a job returned does not move with a lost connection', { tags: 'slow' }, async () => {
  const [proxy, client] = [await fixture.proxy(), fixture.client()];
  const jobs = scheduleEach(fixture.client({ endpoints: [proxy.address] }), 'tenants', {}, vi.fn());
  jobs.set([{ name: 'a', cron }]);
  await untilNames('a');
  proxy.freeze();
  jobs.set([]);
  jobs.set([{ name: 'a', cron }]);
  const returnedAt = performance.now();
  for (let count = 0; count < 10; count++) await records.list();
  const frozenMs = Math.floor(performance.now() - returnedAt);
  proxy.thaw();
  const { onMs } = await until(async () =>
    (await readJob(client, `${path}/a`, {}))?.instances.find(({ offMs }) => offMs !== undefined),
  );
  expect(onMs).toBeGreaterThanOrEqual(frozenMs);
});

it('a job that returns twice registers both absences', async () => {
  const client = fixture.client();
  const jobs = scheduleEach(client, 'tenants', {}, vi.fn());
  jobs.set([{ name: 'a', cron }]);
  await untilNames('a');
  for (const list of [[], [{ name: 'a', cron }], [], [{ name: 'a', cron }]]) jobs.set(list);
  const { earlier } = await until(async () =>
    (await readJob(client, `${path}/a`, {}))?.instances.find(({ offMs }) => offMs !== undefined),
  );
  expect(earlier).toHaveLength(1);
});

it('a job that is deleted while its folder is being created leaves no record', async () => {
  const client = fixture.client();
  // This opens the shared session, so that the registration starts at once.
  await withLock(client, '/lock', vi.fn());
  const jobs = scheduleEach(client, 'tenants', {}, vi.fn());
  const events = client.watch('/', { scope: 'subtree', from: (await client.get('/')).stat.czxid });
  jobs.set([{ name: 'a', cron }]);
  await setImmediate();
  jobs.set([]);
  for await (const event of events) if (event.type === 'created' && event.path === `${path}/a`) break;
  await untilNames('');
});
