// Tests `zkl` as process 1 of a container, which must reap orphans and handle signals itself.
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { startZkl } from '../run-zkl.ts';

const CONTAINER = ['--map-root-user', '--pid', '--fork', '--mount-proc', '--kill-child'];
const canContain = spawnSync('unshare', [...CONTAINER, 'true']).status === 0;
/** Leaves an orphan, and counts the zombies that earlier runs have left. */
const ORPHANS = `echo "zombies $(grep -ls '^State:.Z' /proc/[0-9]*/status | wc -l)"; sleep 0.1 &`;

const cleanup = new Cleanup();
let baseUrl: string;
beforeAll(async () => void ({ baseUrl } = await startServer(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

function contain(...words: string[]) {
  const { command, args, options } = startZkl.commandLine(['--endpoints', baseUrl, ...words]);
  const env = { ...options.env, 'log.level': 'debug' };
  const child = spawn('unshare', [...CONTAINER, command, ...args], { ...options, env });
  onTestFinished(() => void child.kill('SIGKILL'));
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (text) => (printed[name] += String(text)));
  const processOne = (): number => Number(readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8'));
  return { child, printed, processOne, ended: once(child, 'close').then(([code]) => code as number) };
}

describe.runIf(canContain)('as process 1', () => {
  test('schedule leaves no zombies', async () => {
    const { printed } = contain('schedule', 'orphans', '--cron', '* * * * * *', '--', 'sh', '-c', ORPHANS);
    await until(() => printed.stdout.split('\n').length > 3);
    expect(printed.stdout.split('\n')[2]).toBe('zombies 0');
    expect(printed.stderr).not.toContain('docker run --init');
  });

  test.each(['TERM', 'INT', 'USR1', 'USR2'] as const)(
    'lock forwards SIG%s once, and exits with the code of its command',
    async (name) => {
      const script = `trap 'echo got; exit 7' ${name}; echo working; while :; do sleep 1; done`;
      const { printed, processOne, ended } = contain('lock', `/${name}`, '--', 'sh', '-c', script);
      await until(() => printed.stdout.includes('working'));
      process.kill(processOne(), `SIG${name}`);
      expect([await ended, printed.stdout]).toEqual([7, 'working\ngot\n']);
    },
  );

  test('a command gets the input and all variables', async () => {
    const script = 'console.log(process.env["log.level"]); process.stdin.pipe(process.stdout)';
    const { child, printed, ended } = contain('lock', '/input', '--', process.execPath, '-e', script);
    child.stdin.end('text');
    expect([await ended, printed.stdout]).toEqual([0, 'debug\ntext']);
  });
});
