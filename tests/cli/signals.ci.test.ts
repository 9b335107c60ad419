/** Log rotation and reloads end nothing, and open no debugger. A closed terminal ends the job. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { freshProgram } from '@zkl/dev-tools/fresh-program';
import { afterAll, describe, expect, onTestFinished, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { endOf, ServerProcess } from '../support/server-process.ts';
import { until } from '../support/until.ts';
import { startZkl } from './run-zkl.ts';
import { startSite } from './transfer/transfer-site.ts';

const cleanup = new Cleanup();
const site = await startSite(cleanup);
afterAll(() => cleanup[Symbol.asyncDispose]());

const SIGNALS = ['SIGUSR1', 'SIGUSR2', 'SIGHUP'] as const;
/** Prints each signal, and the end of a child that has no handlers. */
const PROGRAM = `for (const name of ${JSON.stringify(SIGNALS)}) process.on(name, () => console.log(name));
  require('child_process').spawn('sleep', ['600']).on('exit', () => console.log('the child has died'));
  console.log('started');`;

function start(command: string, args: readonly string[], env: NodeJS.ProcessEnv = {}) {
  // Detached, so that it does not share the terminal of the test run.
  const child = spawn(command, args, { detached: true, env: { ...startZkl.commandLine([]).options.env, ...env } });
  onTestFinished(() => void child.kill('SIGKILL'));
  const printed = { stdout: '', stderr: '' };
  for (const name of ['stdout', 'stderr'] as const) child[name].on('data', (text) => (printed[name] += String(text)));
  return { child, printed, sees: (text: string) => until(text, () => printed.stdout.includes(text)) };
}

function startAtSite(...words: string[]) {
  const { command, args } = startZkl.commandLine(['--endpoints', site.endpoint, ...words]);
  return start(command, args);
}

describe.skipIf(process.platform !== 'linux')('signals', () => {
  test('reach only the program, once, and `watch` still sees the next change', async () => {
    const path = await site.tree({});
    const { child, printed, sees } = startAtSite('watch', path, '--restart', '--', process.execPath, '-e', PROGRAM);
    await sees('started');
    for (const name of SIGNALS) {
      child.kill(name);
      await sees(name);
    }
    expect(printed.stdout).toBe(['started', ...SIGNALS, ''].join('\n'));
    await site.client.set(path, 'next');
    await until('the restart', () => printed.stdout.endsWith('started\n'));
    expect(printed.stderr).not.toContain('Debugger');
  });

  test('do not stop the shell, in which no program runs', async () => {
    const { child, printed, sees } = startAtSite();
    child.stdin.write('create /before x\n');
    await sees('/before');
    for (const name of SIGNALS) child.kill(name);
    child.stdin.end('create /after x\n');
    expect(await once(child, 'close')).toEqual([0, null]);
    expect(printed).toEqual({ stdout: expect.stringContaining('/after') as string, stderr: '' });
  });

  test.for(['', '< /dev/null', '< /dev/null > /dev/null', '< /dev/null > /dev/null 2>&1'])(
    'of a closed terminal end `watch %s`',
    async (streams) => {
      const [path, lock] = [await site.tree({}), site.newPath()];
      const zkl = `'${process.execPath}' '${startZkl.commandLine([]).args[0]}' --endpoints ${site.endpoint}`;
      const line = `echo $$; exec ${zkl} watch ${path} -- ${zkl} lock ${lock} ${streams}`;
      const { child, printed } = start('script', ['-qfc', line, '/dev/null'], { SHELL: '/bin/sh' });
      const isHeld = async () => ((await site.client.exists(lock))?.numChildren ?? 0) > 0;
      await until('the job', isHeld);
      const commandLine = `/proc/${parseInt(printed.stdout)}/cmdline`;
      child.kill('SIGKILL');
      await until('the end of zkl', async () => (await readFile(commandLine, 'utf8').catch(() => '')) === '');
    },
  );

  test('open no debugger in zkl-server', async () => {
    const program = fileURLToPath(await freshProgram('packages/server/src/bin/launch.ts'));
    const flags = ['--port', '0', '--data-dir', await site.files({})];
    const server = new ServerProcess(cleanup, [process.execPath, '--inspect-port=0', program, ...flags]);
    await server.event('serving');
    server.child.kill('SIGUSR1');
    await (await server.client()).read({});
    server.child.kill('SIGTERM');
    expect(await endOf(server)).toMatchObject({ code: 0, stderr: expect.not.stringContaining('Debugger') as string });
  });
});
