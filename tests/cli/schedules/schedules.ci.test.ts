// Tests `zkl schedules`, and the grants and audit lines of scheduled jobs.
import { once } from 'node:events';
import { createClient, Lock, schedule, Schedules, type Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { fileWith, startGuarded, tokenOf, untilRisen, type Guarded } from '../../auth/support.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { backdateAttempt, RARELY, storeJob } from '../../support/stored-job.ts';
import { until } from '../../support/until.ts';
import { startZkl, zkl, type Run } from '../run-zkl.ts';
import { runInProcess } from '../transfer/transfer-site.ts';

const cleanup = new Cleanup();
let guarded: Guarded;
let client: Client;
beforeAll(async () => {
  guarded = await startGuarded(cleanup, { audit: { level: 'changes' } });
  await untilRisen(guarded.as('ops'));
  const credentials = { token: tokenOf('ops') };
  client = cleanup.use(createClient({ endpoints: [guarded.baseUrl], credentials, name: 'billing-1', logger: false }));
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const as = async (caller: string, ...words: string[]) =>
  runInProcess(guarded.baseUrl, words, { tokenFile: await fileWith(cleanup, tokenOf(caller)) });

const inChroot = (caller: string, path: string, ...words: string[]): Promise<Run> =>
  zkl(['--endpoints', `zkl://${new URL(guarded.baseUrl).host}${path}`, ...words], {
    environment: { ZKL_TOKEN: tokenOf(caller) },
  });

function expectAudit(fields: object): void {
  expect(guarded.events('audit')).toContainEqual(expect.objectContaining(fields));
}

test('a failed run shows in the list, the job and the check, with its error as text', async () => {
  const error = 'disk \u001b[2J\u009bfull\nnext line';
  await using job = schedule(client, 'invoices', { cron: RARELY, attempts: 1 }, () => Promise.reject(new Error(error)));
  await job.ready;
  expect(await as('reader', 'schedules', '--check')).toMatchObject({ code: 0, stdout: '1 job, none with problems\n' });
  const jobs = new Schedules(client);
  await jobs.runNow('invoices');
  await until(async () => (await jobs.get('invoices')).problems.length > 0);
  const list = await as('reader', 'schedules');
  const one = await as('reader', 'schedules', 'invoices');
  const check = await as('reader', 'schedules', 'invoices', '--check', '--json');
  expect([list.code, one.code, check.code]).toEqual([0, 0, 1]);
  expect(list.stdout).toMatch(/invoices.*failed.*\(UTC\).*T03:00:00Z/);
  expect(one.stdout).toMatch(/failed \(manual\).*billing-1.*\d m?s/);
  for (const { stdout } of [list, one]) expect(stdout).toContain('disk \\u{1b}[2J\\u{9b}full\\nnext line');
  for (const { stdout } of [list, one, check]) expect(stdout.replaceAll('\n', '')).not.toMatch(/\p{Cc}/u);
  expect(check.lines()).toMatchObject([
    { name: 'invoices', lastSuccessAt: null, runs: [{ error }], problems: [{ kind: 'failed' }] },
    { jobs: 1, withProblems: 1 },
  ]);
  const removal = await as('ops', 'schedules', 'remove', 'invoices');
  expect(removal.stderr).toContain('Stop its instances first');
  expect(removal.stderr).not.toContain('rm -r');
  expect((await as('ops', 'schedules', 'pause', 'invoices', '--check')).code).toBe(2);
});

test.each([
  ['NO_AUTH', 'app', []],
  ['NO_JOBS', 'ops', ['--path', '/top']],
  ['NO_NODE', 'ops', ['misspelled']],
])('a check that cannot tell fails with %s', async (code, caller, words) => {
  const result = await as(caller, 'schedules', '--check', '--json', ...words);
  expect([result.code, ...result.lines()]).toMatchObject([1, { error: { code } }]);
});

test('each command needs the grant write, and is audited', async () => {
  await storeJob(client, '/top/app/mail');
  const jobs = new Schedules(client, '/top/app');
  for (const [action, znode, after] of [
    ['pause', 'mail/paused', [{ isPaused: true }]],
    ['resume', 'mail/resumed-', [{ isPaused: false }]],
    ['run', 'mail/run-now', [{ isRequested: true }]],
    ['remove', 'mail', []],
  ] as const) {
    const words = ['schedules', action, 'mail', '--path', '/top/app'];
    const before = await jobs.list();
    expect((await as('reader', ...words)).stderr).toContain('NO_AUTH');
    expect(await jobs.list()).toEqual(before);
    expect(await as('app', ...words)).toMatchObject({ code: 0, stderr: '' });
    expect(await jobs.list()).toMatchObject(after);
    expectAudit({ caller: 'app', path: expect.stringMatching(`^/top/app/${znode}\\d*$`) as unknown, code: 'OK' });
  }
  expectAudit({ caller: 'reader', code: 'NO_AUTH' });
});

test('cancel needs the grant write, and succeeds only when the run has ended', async () => {
  const end = new AbortController();
  const path = '/top/app';
  await using job = schedule(client, 'cancel', { cron: RARELY, path }, async ({ signal }) => {
    await once(end.signal, 'abort');
    signal.throwIfAborted();
  });
  await job.ready;
  const jobs = new Schedules(client, path);
  const command = (caller: string, ...words: string[]) => as(caller, 'schedules', 'cancel', ...words, '--path', path);
  expect((await command('reader')).stdout).toMatch(/job +cancel\n/);
  expect((await command('reader', '--check')).code).toBe(0);
  expect((await as('reader', 'schedules', 'cancel')).stderr).toContain('needs an argument');
  expect(await command('app', 'cancel')).toMatchObject({
    code: 2,
    stderr: expect.stringContaining('Nothing was') as unknown,
  });
  await jobs.runNow('cancel');
  const { scheduledAt } = await until(async () => (await jobs.get('cancel')).runs[0]);
  for (const words of [['--check'], ['today'], ['2020-01-31T03:00:00Z']])
    expect((await command('app', 'cancel', ...words)).code).toBe(2);
  expect((await command('reader', 'cancel')).stderr).toContain('NO_AUTH');
  expect((await jobs.get('cancel')).runs).toMatchObject([{ outcome: 'running', isCancelled: false }]);
  const slow = await inChroot('app', '', 'schedules', 'cancel', `${path}/cancel`, '--timeout', '3000');
  expect([slow.code, slow.stderr]).toEqual([3, expect.stringMatching(/STILL_RUNNING.*ignores its signal.*is stored/s)]);
  expect((await command('reader')).stdout).toMatch(/running, cancelling.*cancelling \(manual\)\W+1 /s);
  expect((await command('reader', 'cancel')).stderr).toContain('NO_AUTH');
  const { mzxid } = (await client.exists(`${path}/cancel`))!;
  const cancelling = command('app', 'cancel', scheduledAt.toISOString());
  await until(async () => (await client.exists(`${path}/cancel`))!.mzxid > mzxid);
  end.abort();
  expect(await cancelling).toMatchObject({ code: 0, stdout: expect.stringMatching(/^cancelled the run/) as unknown });
  expect((await cancelling).stdout).toMatch(new RegExp(`schedules retry cancel \\S+Z --path ${path}\\b`));
  expect((await command('reader')).stdout).toContain('cancelled (manual)');
  expectAudit({ caller: 'app', path: `${path}/cancel`, code: 'OK' });
  await job.close();
  await jobs.remove('cancel');
});

test('retry repeats a failed time, with the grant write and an audit line, and run mentions it', async () => {
  const failed = (time: string) => ({ scheduledAt: Date.parse(time), attempts: 3, outcome: 'failed' });
  const [earlier, later] = ['2020-01-30T03:00:00Z', '2020-01-31T03:00:00Z'];
  await storeJob(client, '/top/app/bills', { runs: [failed(earlier), failed(later)] });
  const command = (caller: string, ...words: string[]) => as(caller, 'schedules', ...words, '--path', '/top/app');
  expect((await command('app', 'run', 'bills')).stdout).toContain(`schedules retry NAME ${later}`);
  await command('app', 'pause', 'bills');
  expect((await command('reader', 'retry', 'bills')).stderr).toContain('NO_AUTH');
  expect((await command('app', 'retry', 'bills', '2020-01-30T03:00')).stderr).toContain('invalid time');
  expect((await command('app', 'retry', 'bills', '2020-01-29T03:00Z')).stderr).toContain(`${earlier}, ${later}`);
  expect((await command('app', 'retry', 'bills', earlier)).stdout).toContain(`name it afterwards: ${later}`);
  expect((await command('app', 'retry', 'bills', earlier, '--json')).lines()).toEqual([
    expect.objectContaining({ name: 'bills', scheduledAt: new Date(earlier).toISOString() }),
  ]);
  expectAudit({ caller: 'app', path: '/top/app/bills', code: 'OK' });
  expect((await command('app', 'bills')).stdout).toMatch(new RegExp(`${earlier}.*waiting \\(retry\\)`));
});

test('a repaired time is shown as such, and retry then points to the runs', async () => {
  const [earlier, later] = ['2020-01-30T03:00:00Z', '2020-01-31T03:00:00Z'];
  const failed = (time: string) => ({ scheduledAt: Date.parse(time), attempts: 3, outcome: 'failed', error: 'full' });
  const retried = { scheduledAt: Date.parse(later), attempts: 1, outcome: 'succeeded', isRetry: true };
  await client.put('/repaired', '');
  await storeJob(client, '/repaired/job', { runs: [failed(earlier), failed(later), retried] });
  const { stdout } = await as('ops', 'schedules', 'job', '--path', '/repaired');
  expect(stdout).toContain(`error for ${later} (repaired by a retry): full\nerror for ${earlier}: full`);
  const { stderr } = await as('ops', 'schedules', 'retry', 'job', '--path', '/repaired');
  expect(stderr).toMatch(/no failed run.*to do +`schedules NAME`/s);
});

test('a pause keeps its start in a copy of the job', async () => {
  await client.put('/original', '');
  await storeJob(client, '/original/job');
  await new Schedules(client, '/original').pause('job');
  const { ctime } = (await client.get('/original/job/paused')).stat;
  await until(async () => (await client.set('/original', '')).stat.mtime > ctime);
  expect((await as('ops', 'cp', '/original', '/copy')).code).toBe(0);
  await new Schedules(client, '/copy').resume('job');
  const { children } = await client.listChildren('/copy/job');
  const pause = await client.get(`/copy/job/${children.find(({ name }) => name.startsWith('resumed-'))!.name}`);
  expect((JSON.parse(pause.text()) as { from: number }).from).toBeLessThanOrEqual(ctime);
});

test('an instance needs grants only on its path, and its writes are audited', async () => {
  const words = ['schedule', 'backup', '--cron', '* * * * * *', '--path', '/top/app/jobs', '--', 'true'];
  for (const caller of ['other', 'writer']) {
    const refused = await as(caller, ...words);
    expect(refused.stderr).toContain('NO_AUTH');
    expect(refused.code).toBe(1);
    expectAudit({ caller, code: 'NO_AUTH' });
  }
  const tokenFile = await fileWith(cleanup, tokenOf('app'));
  await using instance = startZkl(['--json', '--endpoints', guarded.baseUrl, '--token-file', tokenFile, ...words]);
  await instance.line(({ event }) => event === 'finished');
  await until(async () => (await new Schedules(client, '/top/app/jobs').get('backup')).lastSuccessAt);
  expectAudit({ caller: 'app', path: '/top/app/jobs/backup', code: 'OK' });
});

test("a job's queue is listed as a lock only by its own path", async () => {
  await using own = new Cleanup();
  const other = own.use(createClient({ endpoints: [guarded.baseUrl], credentials: { token: tokenOf('ops') } }));
  for (const each of [client, other])
    for (const name of ['a', 'b'])
      await own.use(schedule(each, name, { cron: RARELY, path: '/queues' }, () => undefined)).ready;
  await new Lock(own.use(await client.session()), '/queues/ci/runners').acquire();
  expect((await as('ops', 'locks', '/queues', '--json')).lines()).toMatchObject([
    { path: '/queues/ci/runners' },
    { locks: 1, deadlocks: [] },
  ]);
  expect((await new Inspector(client).listLocks('/queues/a/runners')).locks).toMatchObject([{ waiterCount: 1 }]);
});

test('the list has the jobs at every path within the grants, under names that the commands accept', async () => {
  const [own, foreign] = ['/top/app/shop/schedules/bills', '/top/app-secret/bills'];
  for (const parent of ['/top/app/shop', '/top/app/shop/schedules', '/top/app-secret']) await client.put(parent, '');
  for (const path of [own, foreign]) await storeJob(client, path);
  const all = await as('reader', 'schedules', '--check');
  for (const path of [own, foreign]) expect(all.stdout).toContain(`${path}: No running process`);
  const granted = await as('app', 'schedules', '--check');
  expect([all.code, granted.code]).toEqual([1, 1]);
  expect(granted.stdout).toMatch(new RegExp(`${own}: .*within your grants`, 's'));
  expect(granted.stdout).not.toContain(foreign);
  expect((await as('app', 'schedules', 'pause', own)).code).toBe(0);
  expect((await as('app', 'schedules', own, '--json')).lines()).toMatchObject([{ name: own, isPaused: true }]);
  const rooted = await inChroot('app', '/top/app/shop', 'schedules', '--json');
  expect(rooted.json()).toMatchObject([{ name: 'bills' }, { jobs: 1 }]);
});

test('a list of several pages has each job once', async () => {
  await client.put('/paged', '');
  const names = Array.from({ length: 600 }, (_, index) => `/${(index * 7) % 600}-${'x'.repeat(900)}`);
  await Promise.all(names.map((name) => storeJob(client, `/paged${name}`)));
  const lines = (await inChroot('ops', '/paged', 'schedules', '--json')).json();
  expect(lines).toMatchObject([...names.sort().map((name) => ({ name })), { jobs: 600 }]);
});

test('an interruption is shown, and the error of a time and its retry only once', async () => {
  const failed = { scheduledAt: 0, attempts: 1, outcome: 'failed', error: 'full' };
  await storeJob(client, '/twice', { runs: [failed, { ...failed, isRetry: true, interruptions: 2 }] });
  const { stdout } = await as('ops', 'schedules', '/twice');
  expect(stdout.match(/error for/g)).toHaveLength(1);
  expect(stdout).toContain('failed (retry), interrupted 2 times');
});

test('a hung run shows its age beside the usual duration, and ending its session repeats it', async () => {
  const runs = [200, 9_000, 300].map((durationMs) => ({
    scheduledAt: 0,
    attempts: 1,
    outcome: 'succeeded',
    durationMs,
  }));
  await storeJob(client, '/hung', { runs });
  const options = { cron: RARELY, path: '/', sessionTimeoutMs: 3_000 };
  await using job = schedule(client, 'hung', options, async ({ attempt, signal }) => {
    if (attempt === 1) await once(signal, 'abort');
    signal.throwIfAborted();
  });
  await job.ready;
  const jobs = new Schedules(client, '/');
  await jobs.runNow('hung');
  await backdateAttempt(client, '/hung', 900_000);
  expect((await as('ops', 'schedules', '/hung')).stdout).toMatch(/running long.*15 min.* so far, usually 300 ms/s);
  const check = await as('ops', 'schedules', '/hung', '--check');
  expect([check.code, check.stdout]).toEqual([0, expect.stringContaining('/hung: running for 15 min')]);
  const session = `0x${(await new Inspector(client).listLocks('/hung/runners')).locks[0]!.holders[0]!.sessionId.toString(16)}`;
  expect((await as('ops', 'locks', '/hung/runners')).stdout).toContain(session);
  expect((await as('ops', 'sessions', 'end', session)).code).toBe(0);
  await until(async () => (await jobs.get('hung')).lastSuccessAt);
});
