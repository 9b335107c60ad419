import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { acquireLease, createClient, lockHolder, withLock } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { type Run, startZkl, zkl } from '../run-zkl.ts';

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-locks-'));
  cluster = await startLocalCluster({ size: 1, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const at = (): string[] => ['--folder', cluster.folder];
const one = (words: readonly string[]): Promise<Run> => {
  const end = words.indexOf('--');
  return zkl(end < 0 ? [...words, ...at()] : [...words.slice(0, end), ...at(), ...words.slice(end)]);
};
const start = (words: readonly string[]) => {
  const end = words.indexOf('--');
  const flags = ['--json', '--session-timeout', '1s', ...at()];
  return startZkl(end < 0 ? [...words, ...flags] : [...words.slice(0, end), ...flags, ...words.slice(end)]);
};
const client = () => createClient({ endpoints: cluster.endpoints });
/** A program that prints its fencing token. */
const printToken = ['node', '-e', 'console.log(`token=${process.env.ZKL_FENCING_TOKEN}`)'];
/** A program that writes its process id to a file, and keeps running. */
const liveOn = (file: string): string[] => [
  'node',
  '-e',
  `require("fs").writeFileSync(${JSON.stringify(file)}, String(process.pid)); setInterval(() => 0, 1000)`,
];

async function pidIn(file: string): Promise<number> {
  let pid = 0;
  await expect
    .poll(
      async () => {
        pid = Number(await readFile(file, 'utf8').catch(() => ''));
        return pid;
      },
      { timeout: 30_000 },
    )
    .toBeGreaterThan(0);
  return pid;
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return true;
  } catch {
    return false;
  }
}

describe.skipIf(process.platform === 'win32')('lock inside lock', () => {
  const inner = (...words: string[]): string[] => [
    process.execPath,
    process.env['CLI_PROGRAM_UNDER_TEST']!,
    'lock',
    ...at(),
    ...words,
  ];

  test.each([
    [
      'is refused through a shell and another lock',
      [],
      ['/other', '--', 'sh', '-c', '"$@"; exit $?', 'sh'],
      [],
      1,
      /would wait for itself/,
    ],
    ['is refused under a shared lock', ['--shared'], [], [], 1, /would wait for itself/],
    ['waits with --wait', [], [], ['--wait', '100ms', '-E', '7'], 7, /timed out/],
    ['can share the lock', ['--shared'], [], ['--shared'], 0, /holding/],
  ])('%s', async (_, outer, between, flags, code, message) => {
    const command = [...(between.length > 0 ? inner(...between) : []), ...inner('/nested', ...flags, '--', 'true')];
    expect(await one(['lock', '/nested', ...outer, '--', ...command])).toMatchObject({
      code,
      stderr: expect.stringMatching(message) as string,
    });
  });

  test('waits in a daemon, also while its parent runs', async () => {
    const [done, pidFile] = [join(parent, 'done'), join(parent, 'daemon')];
    const program = `const [file, ...args] = process.argv.slice(1);
      require('child_process').spawn(file, args, { detached: true, stdio: 'ignore' }).unref();
      setInterval(() => require('fs').existsSync(${JSON.stringify(done)}) && process.exit(), 20);`;
    const daemon = inner('/daemon', '--', 'sh', '-c', 'echo $$ > "$0"', pidFile);
    const outer = one(['lock', '/daemon', '--', 'node', '-e', program, ...daemon]);
    await using observer = client();
    try {
      await expect.poll(async () => (await observer.exists('/daemon'))?.numChildren, { timeout: 30_000 }).toBe(2);
    } finally {
      await writeFile(done, '');
      await outer;
    }
    expect((await outer).code).toBe(0);
    await pidIn(pidFile);
  });
});

describe('lock', () => {
  test('`lock` runs a command with its fencing token, exits with its code, and releases the lock', async () => {
    const first = await one(['lock', '/l/a', '--', ...printToken]);
    const second = await one(['lock', '/l/a', '--', ...printToken]);
    const token = ({ stdout }: Run): bigint => BigInt(/^token=(\d+)$/m.exec(stdout)![1]!);
    expect(first.stdout).toBe(`token=${token(first)}\n`);
    expect(first.stderr).toMatch(/^holding \/l\/a · fencing token \d+ · waited \d+ ms\n$/);
    expect(first.stderr).toContain(`fencing token ${token(first)} ·`);
    expect(token(second)).toBeGreaterThan(token(first));
    const failing = await one(['lock', '/l/a', '--', 'node', '-e', 'process.exit(7)']);
    expect(failing.code).toBe(7);
    const missing = await one(['lock', '/l/a', '--', 'there-is-no-such-program']);
    expect([missing.code, missing.stderr.includes('\nCOMMAND_NOT_STARTED')]).toEqual([1, true]);
    await using reader = client();
    expect((await reader.exists('/l/a'))?.numChildren ?? 0).toBe(0);
  });

  test("`lock --json` prints only JSON on stdout, and sends the command's output to stderr", async () => {
    const run = await one(['lock', '/l/json', '--json', '--', ...printToken]);
    expect(run.json()).toEqual([expect.objectContaining({ command: 'lock', event: 'acquired', path: '/l/json' })]);
    expect(run.stderr).toBe(`token=${String(run.json()[0]?.fencingToken)}\n`);
  });

  test.each([
    { closed: 'stdout', flags: ['--json'], job: ['sleep', '600'], code: 1 },
    { closed: 'stderr', flags: [], job: ['sh', '-c', 'exit 7'], code: 7 },
  ] as const)('`lock` exits with $code, not with 0, if its $closed is closed', async ({ closed, flags, job, code }) => {
    const { command, args, options } = startZkl.commandLine(['lock', `/l/${closed}`, ...flags, ...at(), '--', ...job]);
    const child = spawn(command, args, options);
    child[closed].destroy();
    expect(await once(child, 'exit')).toEqual([code, null]);
  });

  test("`lock` and the SDK's Lock exclude each other, and --wait gives up", async () => {
    await using writer = client();
    await using session = await writer.session();
    const held = await new Lock(session, '/l/b').acquire();
    const taken = await one(['lock', '/l/b', '--wait', '300ms']);
    expect([taken.code, taken.stderr.startsWith('LOCK_TAKEN')]).toEqual([1, true]);
    await using waiting = start(['lock', '/l/b']);
    await held.release();
    const { fencingToken } = await waiting.line(({ event }) => event === 'acquired');
    expect(await new Lock(session, '/l/b').tryAcquire()).toBeUndefined();
    expect(await lockHolder(writer, '/l/b')).toEqual({ data: '', token: BigInt(String(fencingToken)) });
    expect(await waiting.stop()).toBe(0);
    await using again = await new Lock(session, '/l/b').acquire({ timeoutMs: 20_000 });
    expect(again.token).toBeGreaterThan(held.token);
  });

  test.each([['0'], ['1ms', '--shared']])(
    '`lock --wait %s` takes a free lock, silently with --quiet',
    async (...flags) => {
      const run = await one(['lock', `/l/free/${flags[0]}`, '--quiet', '--wait', ...flags, '--', 'echo', 'ran']);
      expect(run).toMatchObject({ code: 0, stdout: 'ran\n', stderr: '' });
    },
  );

  test('`lock -E` sets the exit code only for a taken lock, and --quiet still prints errors', async () => {
    await using other = client();
    await using session = await other.session();
    await using _held = await new Lock(session, '/l/cron').acquire();
    const cron = (path: string, ...flags: string[]) =>
      one(['lock', path, '-E', '75', ...flags, '--', 'no-such-program']);
    const [loud, quiet, failed, endless] = await Promise.all([
      cron('/l/cron', '--wait', '0'),
      cron('/l/cron', '--wait', '0', '-q'),
      cron('/l/cron-free', '--wait', '0', '-q'),
      cron('/l/cron'),
    ]);
    expect([loud.code, quiet.code, failed.code, endless.code]).toEqual([75, 75, 1, 2]);
    expect(loud.stderr).toMatch(/^LOCK_TAKEN/);
    expect(quiet.stderr).toBe('');
    expect(failed.stderr).toMatch(/^COMMAND_NOT_STARTED/);
    expect((await other.exists('/l/cron'))?.numChildren).toBe(1);
  });

  test('`lock --shared` admits several holders, and excludes exclusive ones', async () => {
    await using one1 = start(['lock', '/l/s', '--shared']);
    await one1.line(({ event }) => event === 'acquired');
    await using two = start(['lock', '/l/s', '--shared']);
    await two.line(({ event }) => event === 'acquired');
    expect((await one(['lock', '/l/s', '--shared', '--wait', '0', '--', 'true'])).code).toBe(0);
    const taken = await one(['lock', '/l/s', '--wait', '300ms', '--json']);
    expect(taken.json()).toEqual([
      expect.objectContaining({ error: expect.objectContaining({ code: 'LOCK_TAKEN' }) as unknown }),
    ]);
    expect([await one1.stop(), await two.stop()]).toEqual([0, 0]);
  });

  test('a suspended `lock` process loses the lock, and kills its command when it resumes', async () => {
    const file = join(parent, 'stood-still');
    await using holder = start(['lock', '/l/c', '--', ...liveOn(file)]);
    await holder.line(({ event }) => event === 'acquired');
    const pid = await pidIn(file);
    holder.kill('SIGSTOP');
    await using next = start(['lock', '/l/c']);
    await next.line(({ event }) => event === 'acquired');
    holder.kill('SIGCONT');
    expect(await holder.line(({ ok }) => ok === false)).toMatchObject({ error: { code: 'HOLD_LOST' } });
    expect(await holder.ended).toBe(1);
    await expect.poll(() => isAlive(pid)).toBe(false);
  });

  test('`locks cancel` kills the command of `lock`, and ends its waiters only with --waiters', async () => {
    await using other = client();
    const file = join(parent, 'cancelled');
    await using holder = startZkl(['lock', '/l/stop', '--json', ...at(), '--', ...liveOn(file)]);
    const { fencingToken } = await holder.line(({ event }) => event === 'acquired');
    const pid = await pidIn(file);
    const waiting = [one(['lock', '/l/stop']), one(['lock', '/l/stop'])];
    await expect.poll(async () => (await other.exists('/l/stop'))?.numChildren, { timeout: 30_000 }).toBe(3);
    const cancel = (...flags: string[]) => one(['locks', 'cancel', '/l/stop', ...flags]);

    const wrong = await cancel('--fencing-token', String(BigInt(String(fencingToken)) + 1n));
    expect([wrong.code, wrong.stderr.startsWith('NOT_HELD'), isAlive(pid)]).toEqual([1, true, true]);
    expect((await cancel('--fencing-token', String(fencingToken))).code).toBe(0);
    expect(await holder.line(({ ok }) => ok === false)).toMatchObject({ error: { code: 'CANCELLED' } });
    expect(await holder.ended).toBe(1);
    await expect.poll(() => isAlive(pid)).toBe(false);

    expect((await cancel('--waiters')).stdout).toMatch(/^cancelled the holder/);
    for (const { code, stderr } of await Promise.all(waiting))
      expect([code, stderr]).toEqual([1, expect.stringMatching(/^CANCELLED.*\/l\/stop was cancelled/m)]);
  });

  test('`locks cancel` exits with 3 if the holder does not confirm', async () => {
    await using other = client();
    await acquireLease(other, '/l/deaf', { ttlMs: 60_000 });
    const run = await one(['locks', 'cancel', '/l/deaf', '--timeout', '2000']);
    expect([run.code, run.stderr.startsWith('STILL_RUNNING')]).toEqual([3, true]);
  });

  test('a waiter whose session expires joins the queue again', async () => {
    await using other = client();
    await using session = await other.session();
    const held = await new Lock(session, '/l/expired').acquire();
    const entries = async () => (await other.exists('/l/expired'))?.numChildren;
    await using waiter = start(['lock', '/l/expired', '--', 'true']);
    await expect.poll(entries).toBe(2);
    waiter.kill('SIGSTOP');
    await expect.poll(entries).toBe(1);
    waiter.kill('SIGCONT');
    await held.release();
    await waiter.line(({ event }) => event === 'acquired');
  });

  test('`lock` in the shell holds the lock in the background until it is stopped', async () => {
    const lines = ['lock /l/d', 'jobs', 'ls /l/d', 'stop 1', 'lock /l/d --wait 5s'];
    const answers = (await zkl(['--json', ...at()], { stdin: `${lines.join('\n')}\n` })).json();
    expect(answers.filter(({ ok }) => ok !== true)).toEqual([]);
    expect(answers.find(({ command }) => command === 'jobs')).toMatchObject({ title: 'lock /l/d' });
    expect(answers.find(({ command }) => command === 'ls')).toMatchObject({ children: 1 });
    const tokens = answers
      .filter(({ event }) => event === 'acquired')
      .map(({ fencingToken }) => BigInt(String(fencingToken)));
    expect(tokens).toHaveLength(2);
    expect(tokens[1]).toBeGreaterThan(tokens[0]!);
  });
});

test('`elect` fails over with a higher fencing token, and resigns when its command exits', async () => {
  const [first, second] = [join(parent, 'first'), join(parent, 'second')];
  await using leader = start(['elect', '/e', '--', ...liveOn(first)]);
  const term = await leader.line(({ event }) => event === 'elected');
  const pid = await pidIn(first);
  await using candidate = start(['elect', '/e', '--', ...liveOn(second)]);
  leader.kill('SIGKILL');
  // A killed zkl process cannot stop its command, so the test does.
  process.kill(-pid, 'SIGKILL');
  const nextTerm = await candidate.line(({ event }) => event === 'elected');
  expect(BigInt(String(nextTerm.fencingToken))).toBeGreaterThan(BigInt(String(term.fencingToken)));
  const nextPid = await pidIn(second);
  expect(await candidate.stop()).toBe(130);
  await expect.poll(() => isAlive(nextPid)).toBe(false);
  await writeFile(first, '');
  const done = await one(['elect', '/e', '--', 'node', '-e', 'process.exit(3)']);
  expect([done.code, done.stdout]).toEqual([3, '']);
});

test("`locks` shows a lease's data, redlock's locks, and kinds that ignore each other", async () => {
  await using own = client();
  await using session = await own.session();
  await acquireLease(own, '/kinds/a', { ttlMs: 60_000, data: `upload ${'é'.repeat(30)}` });
  await session.create('/kinds/a/0f__lock__', '', { mode: 'ephemeralSequential' });
  await own.create('/kinds/redlock/lock-stock', '60000 id', { mode: 'ttl', ttlMs: 60_000, parents: true });
  const { stdout } = await one(['locks', '/kinds']);
  expect(stdout).toContain('upload éé');
  expect(stdout).toMatch(/lock-stock .* holder .*\(redlock\)/);
  expect(stdout).toMatch(/\/kinds\/a: .*second holder: kazoo lock, zkl lock.*extra_lock_patterns/);
});

test('`locks` shows the data of `withLock` as text, and the beginning of long data', async () => {
  await using own = client();
  const [control, long] = ['\u001b[2J\n<b>', `a${'é'.repeat(200)}`];
  const list = () => Promise.all([one(['locks', '/data']), one(['locks', '/data', '--json'])]);
  const [table, json] = await withLock(own, '/data/a', () => withLock(own, '/data/b', list, { data: long }), {
    data: control,
  });
  expect(table.stdout).toContain(String.raw`"\u{1b}[2J\n<b>"`);
  expect(table.stdout).toMatch(/"aé+"… \(401 bytes\)/);
  expect(json.json().slice(0, 2)).toMatchObject([
    { holders: [{ value: control }] },
    { holders: [{ valueBytes: 401 }] },
  ]);
  expect(json.json()[1]).not.toHaveProperty('holders.0.value');
});
