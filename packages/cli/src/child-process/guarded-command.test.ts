import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { GuardedCommand } from './guarded-command.ts';
import { listFromPs, listProcesses } from './list-processes.ts';

/** Prints its process id, and runs until it receives a signal. */
const WORKER = `sh -c 'echo $$; exec sleep 600'`;

const isAlive = (pid: number): boolean => listProcesses().some((entry) => entry.pid === pid);

const started: { readonly job: GuardedCommand; readonly pid: number }[] = [];
afterEach(() => {
  vi.restoreAllMocks();
  for (const { job, pid } of started.splice(0)) {
    job.end();
    if (isAlive(pid)) process.kill(pid, 'SIGKILL');
  }
});

/** Starts a script, and waits until it has printed the id of its worker. */
async function start(script: string, detached: boolean) {
  const job = new GuardedCommand('sh', ['-c', script], { detached, env: process.env });
  const exited = once(job.child, 'exit');
  let onLingering!: (pids: readonly number[]) => void;
  const lingering = new Promise<readonly number[]>((resolve) => (onLingering = resolve));
  const ended = job.wait(onLingering);
  const [line] = (await once(createInterface({ input: job.child.stdout! }), 'line')) as [string];
  const pid = Number(line);
  started.push({ job, pid });
  return { job, pid, exited, ended, lingering };
}

describe.each([
  ['in its own session', true],
  ['in the session of zkl, as on a terminal', false],
])('a job %s', { tags: 'linux' }, (_, detached) => {
  test('lasts until a worker has exited that survives the signal and its parent', { tags: 'slow' }, async () => {
    const { job, pid, ended, lingering } = await start(`(trap '' TERM; exec ${WORKER}); :`, detached);
    job.kill('SIGTERM');
    expect(await Promise.race([lingering, ended])).toEqual([pid]);
    process.kill(pid, 'SIGKILL');
    expect(await ended).toEqual({ code: 143, by: 'SIGTERM' });
  });

  test('forwards a signal to a background worker, and then does not report success', async () => {
    const { job, pid, exited, ended } = await start(`${WORKER} &`, detached);
    await exited;
    job.kill('SIGTERM');
    expect(await ended).toEqual({ code: 143, by: 'SIGTERM' });
    expect(isAlive(pid)).toBe(false);
  });

  test.each([
    ['an orphan', `(${WORKER} &); sleep 600`],
    ['a child with another session and environment', `env -i setsid ${WORKER}; :`],
  ])('is killed together with %s', async (_, script) => {
    const { job, pid, ended } = await start(script, detached);
    expect(job.end()).toEqual([]);
    expect(await ended).toMatchObject({ by: 'SIGKILL' });
    expect(isAlive(pid)).toBe(false);
  });

  test('does not include a daemon', async () => {
    const { pid, ended } = await start(`setsid -f ${WORKER}`, detached);
    expect(await ended).toEqual({ code: 0, by: undefined });
    expect(isAlive(pid)).toBe(true);
  });
});

test('a failed command keeps its exit code if a signal then ends its worker', { tags: 'linux' }, async () => {
  const { job, exited, ended } = await start(`${WORKER} & exit 7`, true);
  await exited;
  job.kill('SIGTERM');
  expect(await ended).toEqual({ code: 7, by: undefined });
});

test('ps reports the same about a process as /proc', { tags: 'linux' }, async () => {
  const job = new GuardedCommand('sleep', ['600'], { detached: true, env: { ...process.env, WANTED: '1' } });
  const ended = job.wait(() => undefined);
  const { pid } = job.child;
  const entries = [listProcesses(), listFromPs()].map((list) => list.find((entry) => entry.pid === pid));
  const found = entries.map((entry) => ({
    ...entry,
    has: ['WANTED', 'UNKNOWN'].map((name) => entry?.hasVariable(name)),
  }));
  job.end();
  await ended;
  for (const entry of found)
    expect(entry).toMatchObject({ parent: process.pid, group: pid, session: pid, has: [true, false] });
});

describe('a job on Windows, which other systems simulate,', () => {
  const isWindows = process.platform === 'win32';
  const IDLE = 'console.log(process.pid); setInterval(() => {}, 1000)';

  async function startOnWindows(name: string, ...args: string[]) {
    vi.spyOn(process, 'platform', 'get').mockReturnValue('win32');
    const job = new GuardedCommand(name, args, { env: process.env });
    const ended = job.wait(() => undefined);
    await once(createInterface({ input: job.child.stdout! }), 'line');
    return { job, ended };
  }

  test(
    'is left alone after Ctrl-C, which the console delivers, and is killed at the end',
    { tags: 'slow' },
    async () => {
      const { job, ended } = await startOnWindows(process.execPath, '-e', IDLE);
      job.kill('SIGINT', true);
      expect(job.end()).toEqual([]);
      expect(await ended).toEqual({ code: 137, by: 'SIGKILL' });
    },
  );

  test(
    'is killed by taskkill together with the program that its script runs',
    { tags: 'slow' },
    async ({ onTestFinished }) => {
      const directory = await mkdtemp(join(tmpdir(), 'zkl-job-'));
      onTestFinished(() => rm(directory, { recursive: true, force: true, maxRetries: 10 }));
      const run = `"${process.execPath}" -e "${IDLE}"`;
      await writeFile(join(directory, 'job.cmd'), `@${run}\r\n`);
      if (!isWindows) {
        // The simulated taskkill has backslashes in its name, and so is looked up on the PATH.
        const taskkill = '#!/bin/sh\n[ "$1 $2 $3" = "/f /t /pid" ] && kill -9 $(pgrep -P "$4") "$4"';
        await writeFile(join(directory, 'root\\System32\\taskkill.exe'), taskkill, { mode: 0o755 });
        vi.stubEnv('SystemRoot', 'root');
        vi.stubEnv('PATH', `${directory}:${process.env['PATH']}`);
      }
      const { job } = await (isWindows
        ? startOnWindows(join(directory, 'job'))
        : startOnWindows('sh', '-c', `${run}; :`));
      // The output stays open for as long as any process of the job runs.
      const closed = once(job.child, 'close');
      expect(job.end()).toEqual([]);
      await closed;
    },
  );
});
