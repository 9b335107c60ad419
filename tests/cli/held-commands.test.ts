import { execFile } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../support/local-cluster.js';
import { startZkl } from './run-zkl.js';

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
 * A command of a user's: notes when it works, with a process that it started itself. When it is
 * asked to end it notes by what, and takes its time.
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

/** The ids of the processes that a command consists of, once it works. */
async function pidsIn(file: string): Promise<number[]> {
  const pids = async () =>
    ((await linesOf(file)).find((line) => line.startsWith('pids')) ?? '').split(' ').slice(1).map(Number);
  await expect.poll(pids, { timeout: 30_000 }).toHaveLength(2);
  return pids();
}

/** Whether it does anything: one that is dead stays in the list until its new parent looks. */
async function isAlive(pid: number): Promise<boolean> {
  const state = await run('ps', ['-o', 'stat=', '-p', String(pid)]).catch(() => ({ stdout: '' }));
  return /^[^Z]/.test(state.stdout);
}

async function alive(pids: readonly number[]): Promise<number> {
  return (await Promise.all(pids.map(isAlive))).filter(Boolean).length;
}

/** Both run it in the same way, so one signal will do for the second. */
const told: readonly (readonly [string, readonly NodeJS.Signals[]])[] = [
  ['lock', ['SIGHUP', 'SIGTERM', 'SIGINT', 'SIGQUIT']],
  ['elect', ['SIGHUP']],
];

describe.each(told)('the command of %s', (command, signals) => {
  const isHeld = ({ event }: Record<string, unknown>): boolean => event === 'acquired' || event === 'elected';

  test.each(signals)('is told of %s, and what is held is held until it has ended', async (name) => {
    const file = join(parent, `${command}-${name}`);
    await using first = start(command, `/told/${command}-${name}`, work(file));
    const pids = await pidsIn(file);
    await using next = start(command, `/told/${command}-${name}`, ['cat', file]);
    first.kill(name);
    expect(await first.ended).toBe(9);
    expect(await alive(pids)).toBe(0);
    await next.line(isHeld);
    // What the next command found when it began.
    expect(await next.ended).toBe(0);
    expect(next.stderr().split('\n').slice(1, 3)).toEqual([name, 'done']);
  });

  test('does not outlive a holder that is killed, nor does what it has started', async () => {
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

test('a background process that the command left behind does not outlive a killed zkl', async () => {
  const file = join(parent, 'left-behind');
  // `timeout` moves to another process group, so a signal to the command's group misses it.
  const script = `timeout 600 sh -c 'echo pids $PPID $$ > "$0"; exec sleep 600' "$0" &`;
  await using first = start('lock', '/left-behind', ['sh', '-c', script, file]);
  const pids = await pidsIn(file);
  first.kill('SIGKILL');
  await expect.poll(() => alive(pids)).toBe(0);
});
