// Tests `zkl schedule`, which runs a program as a job.
import { createClient, Schedules, type Client, type JobRun } from '@zkl/client-sdk';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { send } from '../../../packages/cli/src/child-process/kill-process-tree.ts';
import { listProcesses } from '../../../packages/cli/src/child-process/list-processes.ts';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { RARELY } from '../../support/stored-job.ts';
import { until } from '../../support/until.ts';
import { startZkl, zkl, type RunningZkl } from '../run-zkl.ts';

const cleanup = new Cleanup();
let baseUrl: string;
let client: Client;
let jobs: Schedules;
beforeAll(async () => {
  ({ baseUrl } = await startServer(cleanup));
  client = cleanup.use(createClient({ endpoints: [baseUrl] }));
  jobs = new Schedules(client);
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function start(name: string, script: string, flags: readonly string[], cron = RARELY): Promise<RunningZkl> {
  const words = ['schedule', name, '--cron', cron, '--json', '--endpoints', baseUrl, ...flags];
  const instance = cleanup.use(startZkl([...words, '--', 'sh', '-c', script]));
  await instance.line(({ event }) => event === 'scheduled');
  return instance;
}

const untilRun = (name: string, outcome: JobRun['outcome']): Promise<JobRun> =>
  until(async () => (await jobs.get(name)).runs.find((run) => run.outcome === outcome));

const untilPrinted = (instance: RunningZkl, text: string): Promise<boolean> =>
  until(() => instance.stderr().includes(text));

test('a program runs at its times, is retried after a failure, and learns about its run', async () => {
  const script = 'echo "$ZKL_SCHEDULED_AT,$ZKL_LAST_SUCCESS_AT,$ZKL_ATTEMPT,$ZKL_FENCING_TOKEN"; [ $ZKL_ATTEMPT = 2 ]';
  const instance = await start('each-second', script, ['--retry-delay', '0'], '* * * * * *');
  await until(() => instance.stderr().split('\n').length > 3);
  expect(await instance.stop()).toBe(0);
  const [first, retry, next] = instance
    .stderr()
    .split('\n')
    .map((line) => line.split(','));
  const { runs, instances } = await jobs.get('each-second');
  const time = runs.findLast(({ outcome }) => outcome === 'succeeded')!.scheduledAt.toISOString();
  expect(first!.slice(0, 3)).toEqual([time, '', '1']);
  expect(retry!.slice(0, 3)).toEqual([time, '', '2']);
  expect(next!.slice(1, 3)).toEqual([time, '1']);
  expect(BigInt(retry![3]!)).toBeGreaterThan(BigInt(first![3]!));
  expect(instances).toEqual([]);
});

test.each([
  ['exit-code', 'exit 7', [], 'sh exited with code 7'],
  ['timeout', 'trap "" TERM; sleep 600', ['--run-timeout', '100ms'], 'The run took over 100 ms'],
])('a run fails by its %s, which --quiet does not hide', async (name, script, flags, error) => {
  await using instance = await start(name, script, ['--attempts', '1', '--quiet', ...flags]);
  await jobs.runNow(name);
  expect((await untilRun(name, 'failed')).error).toBe(error);
  expect(await instance.line(({ ok }) => ok === false)).toMatchObject({ event: 'job_failed' });
});

test('a cancelled program cleans up, and its instance stays', async () => {
  await using instance = await start(
    'harm',
    'trap "sleep 0.2; echo cleaned; exit" TERM; echo works; sleep 600 & wait',
    [],
  );
  await jobs.runNow('harm');
  await untilPrinted(instance, 'works');
  expect(await jobs.cancel('harm')).toMatchObject({ isCancelled: true, error: 'The run was cancelled' });
  await untilPrinted(instance, 'cleaned');
  expect(await jobs.get('harm')).toMatchObject({ instances: [expect.anything()], problems: [] });
});

test('a cancelled program that loses its lock is killed before its cleanup has ended', async () => {
  const script = 'trap "echo cleaning; sleep 8; echo cleaned" TERM; echo works; sleep 600 & wait';
  await using instance = await start('cleanup', script, []);
  await jobs.runNow('cleanup');
  await untilPrinted(instance, 'works');
  const cancelled = jobs.cancel('cleanup');
  await untilPrinted(instance, 'cleaning');
  const { children } = await client.listChildren('/schedules/cleanup/runners');
  await client.delete(children[0]!.path);
  await cancelled;
  await instance.stop();
  expect(instance.stderr()).not.toContain('cleaned');
});

test.each([0, 9])('after SIGTERM, exit code %i is no success and uses up no attempt', async (code) => {
  const name = `deploy-${code}`;
  const old = await start(name, `trap 'exit ${code}' TERM; echo working; while :; do sleep 1; done`, [
    '--attempts',
    '1',
  ]);
  await jobs.runNow(name);
  await untilPrinted(old, 'working');
  old.kill('SIGTERM');
  expect(await old.ended).toBe(0);
  const { runs } = await jobs.get(name);
  expect(runs).toMatchObject([{ outcome: 'waiting', attempts: 0 }]);
  await using _next = await start(name, 'true', ['--attempts', '1']);
  expect(await untilRun(name, 'succeeded')).toMatchObject({ scheduledAt: runs[0]!.scheduledAt, attempts: 1 });
});

test.each([
  ['finishes', '10m', 'sleep 3', { outcome: 'succeeded', attempts: 1 }],
  ['outlasts', '100ms', 'sleep 600', { outcome: 'waiting', attempts: 0 }],
])('a program that %s its --grace of %s', async (name, grace, work, run) => {
  const old = await start(name, `trap 'exit 0' TERM; echo working; ${work} & wait`, ['--grace', grace]);
  await jobs.runNow(name);
  await untilPrinted(old, 'working');
  old.kill('SIGTERM');
  expect(await old.ended).toBe(0);
  expect((await jobs.get(name)).runs).toMatchObject([run]);
});

test('a program has not finished within --grace if all processes got SIGTERM, as from systemd', async () => {
  const old = await start('all', `trap 'exit 0' TERM; sleep 600 & echo $PPID working; wait`, ['--grace', '10m']);
  await jobs.runNow('all');
  await untilPrinted(old, 'working');
  const all = listProcesses();
  const pids = new Set([Number(/(\d+) working/.exec(old.stderr())![1])]);
  for (const pid of pids) for (const entry of all) if (entry.parent === pid) pids.add(entry.pid);
  for (const pid of pids) send(pid, 'SIGTERM');
  expect(await old.ended).toBe(0);
  expect((await jobs.get('all')).runs).toMatchObject([{ outcome: 'waiting', attempts: 0 }]);
});

test('a program that outlasts SIGTERM is killed when its lock is lost', async () => {
  const instance = await start('lost', `trap 'echo ignored' TERM; echo working; while :; do sleep 1; done`, []);
  await jobs.runNow('lost');
  await untilPrinted(instance, 'working');
  instance.kill('SIGTERM');
  await untilPrinted(instance, 'ignored');
  const queue = '/schedules/lost/runners';
  for await (const { name } of client.children(queue)) await client.delete(`${queue}/${name}`);
  expect(await instance.ended).toBe(0);
  expect((await jobs.get('lost')).runs).toMatchObject([{ outcome: 'waiting' }]);
});

test.each([
  [['--cron', '0 6 * * ? *', '--', 'true'], 2, "'0 0 6 * * ? *'"],
  [['--cron', '0 0/30 9 ? * 2-6', '--', 'true'], 2, "'0 */30 9 ? * MON-FRI'"],
  [['--', 'true'], 2, 'needs --cron'],
  [['--cron', '61 * * * *', '--', 'true'], 2, '61'],
  [['--cron', '@daily', '--time-zone', 'Europe/Nowhere', '--', 'true'], 2, 'Europe/Nowhere'],
  [['--cron', '@daily', '--', 'date | gzip'], 1, 'sh -c'],
  [['--cron', '@daily', '--', './no-such-program'], 1, 'COMMAND_NOT_STARTED'],
  [['--cron', '@daily', '--', 'dump pg://me:secret@db/orders'], 1, 'dump … could not be started: '],
  [['--cron', '@daily', '--', 'PGPASSWORD=secret dump'], 1, 'dump … could not be started: '],
])('%j fails at the start, and creates no job', async (words, code, text) => {
  const result = await zkl(['schedule', 'invalid', '--endpoints', baseUrl, ...words]);
  expect(result.stderr).toContain(text);
  expect(result.code).toBe(code);
  await expect(jobs.get('invalid')).rejects.toMatchObject({ code: 'NO_NODE' });
});

test.each([['no-such-program', '-psecret'], ['PGPASSWORD=secret no-such-program -psecret']])(
  '`lock` shows no arguments if %s cannot be started',
  async (...words) => {
    const { stdout, stderr } = await zkl(['lock', '/dump', '--endpoints', baseUrl, '--', ...words]);
    expect(stderr).toMatch(/no-such-program.* could not be started/);
    expect(stdout + stderr).not.toContain('secret');
  },
);
