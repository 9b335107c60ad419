import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { startZkl } from '../run-zkl.ts';

const run = promisify(execFile);

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-held-'));
  cluster = await startLocalCluster({ size: 1, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const start = (command: string, path: string, words: readonly string[]) =>
  startZkl([command, path, '--json', '--session-timeout', '1s', '--folder', cluster.folder, '--', ...words]);

/**
 * A command to run under a lock. It starts a child process, and writes both pids to a file. On a
 * signal, it writes the signal's name and exits slowly.
 */
const work = (file: string): string[] => [
  'node',
  '-e',
  `const { appendFileSync } = require('fs');
   const note = (what) => appendFileSync(${JSON.stringify(file)}, what + '\\n');
   const child = require('child_process').spawn('sleep', ['600'], { stdio: 'ignore' });
   for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'])
     process.on(name, () => {
       note(name);
       child.kill();
       setTimeout(() => (note('done'), process.exit(9)), 1500);
     });
   note('pids ' + process.pid + ' ' + child.pid);
   setInterval(() => 0, 1000);`,
];

async function linesOf(file: string): Promise<string[]> {
  return (await readFile(file, 'utf8').catch(() => '')).split('\n').filter((line) => line !== '');
}

/** Waits until the command has started, and returns the pids of it and its child. */
async function pidsIn(file: string): Promise<number[]> {
  const pids = async () =>
    ((await linesOf(file)).find((line) => line.startsWith('pids')) ?? '').split(' ').slice(1).map(Number);
  await expect.poll(pids, { timeout: 30_000 }).toHaveLength(2);
  return pids();
}

/** Whether a process still runs. A zombie, which waits to be reaped, does not count. */
async function isAlive(pid: number): Promise<boolean> {
  const state = await run('ps', ['-o', 'stat=', '-p', String(pid)]).catch(() => ({ stdout: '' }));
  return /^[^Z]/.test(state.stdout);
}

async function alive(pids: readonly number[]): Promise<number> {
  return (await Promise.all(pids.map(isAlive))).filter(Boolean).length;
}

/** `lock` and `elect` share the code that runs the command, so one signal is enough for `elect`. */
const told: readonly (readonly [string, readonly NodeJS.Signals[]])[] = [
  ['lock', ['SIGHUP', 'SIGTERM', 'SIGINT', 'SIGQUIT']],
  ['elect', ['SIGHUP']],
];

describe.each(told)('the command that `zkl %s` runs', (command, signals) => {
  const isHeld = ({ event }: Record<string, unknown>): boolean => event === 'acquired' || event === 'elected';

  test.each(signals)('the command receives %s, and the lock or leadership is held until it exits', async (name) => {
    const file = join(parent, `${command}-${name}`);
    await using first = start(command, `/told/${command}-${name}`, work(file));
    const pids = await pidsIn(file);
    await using next = start(command, `/told/${command}-${name}`, ['cat', file]);
    first.kill(name);
    expect(await first.ended).toBe(9);
    expect(await alive(pids)).toBe(0);
    await next.line(isHeld);
    // The next holder's command printed the file, so it shows what had happened before it started.
    expect(await next.ended).toBe(0);
    expect(next.stderr().split('\n').slice(1, 3)).toEqual([name, 'done']);
  });

  test('the command and its children die when the zkl process that holds the lock is killed', async () => {
    const file = join(parent, `${command}-killed`);
    await using first = start(command, `/killed/${command}`, work(file));
    const pids = await pidsIn(file);
    expect(await alive(pids)).toBe(2);
    await using next = start(command, `/killed/${command}`, ['true']);
    first.kill('SIGKILL');
    await next.line(isHeld);
    expect(await alive(pids)).toBe(0);
    expect(await linesOf(file)).toHaveLength(1);
  });
});

test('a command does not outlive a zkl that is killed at the moment when the command starts', async () => {
  const file = join(parent, 'at-once');
  const script = 'echo pids $PPID $$ > "$0"; kill -s KILL $PPID; exec sleep 600';
  await using _first = start('lock', '/at-once', ['sh', '-c', script, file]);
  const pids = await pidsIn(file);
  await expect.poll(() => alive(pids)).toBe(0);
});

test('a background process that the command left behind does not outlive a killed zkl', async () => {
  const file = join(parent, 'left-behind');
  // `timeout` moves to another process group, so a signal to the command's group misses it.
  const script = `timeout 600 sh -c 'echo pids $PPID $$ > "$0"; exec sleep 600' "$0" &`;
  await using first = start('lock', '/left-behind', ['sh', '-c', script, file]);
  const pids = await pidsIn(file);
  first.kill('SIGKILL');
  await expect.poll(() => alive(pids)).toBe(0);
});

test.each([
  ['10m', 'SIGTERM', 3, 0],
  ['100ms', 'SIGTERM', 600, 9],
  ['10m', 'SIGINT', 600, 9],
] as const)('lock --grace %s, %s and a command of %i s exit with %i', async (grace, signal, seconds, code) => {
  const script = `trap 'kill $!; exit 9' TERM INT; sleep ${seconds} & echo working >&2; wait`;
  await using held = startZkl([
    'lock',
    '/grace',
    '--grace',
    grace,
    '--folder',
    cluster.folder,
    '--',
    'sh',
    '-c',
    script,
  ]);
  await expect.poll(() => held.stderr(), { timeout: 30_000 }).toContain('working');
  held.kill(signal);
  expect(await held.ended).toBe(code);
});
