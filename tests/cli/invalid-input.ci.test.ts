/** Input that a command could misread or ignore in silence. */
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import type { Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { startZkl } from './run-zkl.ts';
import { typeIntoShell } from './type-into-shell.ts';

const cleanup = new Cleanup();
let [cwd, endpoints] = ['', ''];
let client: Client;
beforeAll(async () => {
  const cluster = await startCluster(cleanup, 1);
  [client, endpoints] = [cluster.client(), cluster.endpoints.join()];
  cwd = await temporaryDirectory(cleanup);
  await writeFile(join(cwd, 'lines'), 'a\nb\n');
  await client.put('/flag', 'first');
});
afterAll(() => cleanup[Symbol.asyncDispose]());

test('no flag takes a zxid after the last write for a moment', async () => {
  const lines = [
    'watch /flag --from 9:30',
    'watch /flag --from 9:30 -- node -v',
    'get /flag --at 9:30 --consistency local',
    'set /flag --from-zxid 0x90000001e',
    `history /flag --since ${(400_000n << 32n) + 5n}`,
    'export /flag --at 9:9',
    'undo /flag --at 9:9',
  ];
  const stdout = JSON.stringify(await typeIntoShell(['--endpoints', endpoints], [...lines, 'jobs']));
  expect(stdout.match(/is after the last write/g)).toHaveLength(lines.length);
  expect(stdout).not.toContain('watch /flag');
});

describe.skipIf(process.platform !== 'linux')('standard input', () => {
  const program = () => startZkl.commandLine(['--endpoints', endpoints]);
  /** The standard input of the shell itself stays open and idle, as under ssh or a CI runner. */
  function sh(script: string): Promise<{ stdout: string; stderr: string }> {
    const { command, args, options } = program();
    const define = `Z="${[command, ...args].join(' ')}"`;
    return promisify(execFile)('sh', ['-c', `${define}; ${script}`], { cwd, env: options.env });
  }

  test.for([
    '$Z create /refused < lines',
    'cat lines | $Z create /refused --json',
    'printf x | $Z create /refused',
    // The writer is silent until zkl has exited.
    'mkfifo silent; $Z create /refused 0<> silent',
  ])('makes `create` without data fail in `%s`', async (script) => {
    const stdout = expect.stringMatching(/standard input is redirected[^]*exit 2\n$/) as string;
    expect(await sh(`${script} 2>&1; echo exit $?`)).toMatchObject({ stdout });
    expect(await client.exists('/refused')).toBeUndefined();
  });

  test.for([
    ['/dev/null', 'cat lines | </dev/null $Z create'],
    ['an empty file', ': > empty; <empty $Z create'],
    ["a script for zkl's shell", 'script() { echo create $1 | $Z; }; script'],
  ])('may be %s for `create` without data', async ([name, script]) => {
    const path = `/${name!.replace(/\W/g, '')}`;
    expect((await sh(`${script} ${path}`)).stderr).toBe('');
    expect((await client.get(path)).data).toBeNull();
  });

  test.for([
    'while read name; do $Z create /loop-$name x >/dev/null; echo $name; done < lines',
    'cat lines | while read name; do $Z get /flag >/dev/null; echo $name; done',
    // After the last line the pipe is empty and closed, so that round creates the znode.
    'cat lines | while read name; do $Z create /last >/dev/null 2>&1; echo $name; done',
    "printf '%s\\n' \"$Z create /refused 2>/dev/null\" 'cat lines' | bash",
    'cat lines | while read name; do $Z create /null-$name </dev/null >/dev/null; echo $name; done',
    '{ $Z get /flag >/dev/null; cat; } < lines',
    'cat lines | $Z lock /lock --quiet -- cat',
    'ln -s /dev/stdin link; cat lines | $Z put /link --from-file link >/dev/null; $Z get /link --raw',
  ])('stays whole, without a note, in `%s`', async (script) => {
    expect(await sh(script)).toEqual({ stdout: 'a\nb\n', stderr: '' });
  });

  test('that holds the configuration of a server stays whole', async () => {
    const script = `echo 'port: x' | ZKL_CONFIG=/dev/stdin "${process.execPath}" "$ZKL_SERVER_PROGRAM" || true`;
    expect((await sh(script)).stderr).toMatch(/^zkl-server: CONFIGURATION: port = "x"/);
  });

  test('from child_process is accepted without data', async () => {
    const { command, args, options } = program();
    for (const words of ['get /flag', 'create /empty'])
      expect((await promisify(execFile)(command, [...args, ...words.split(' ')], options)).stderr).toBe('');
  });

  test('from child_process leaves a shell that shares it no half of a line', async () => {
    const { command, args, options } = program();
    const running = promisify(execFile)('bash', ['-s', command, ...args], options);
    running.child.stdin!.end(`"$@" create /refused\n${'echo the next line\n'.repeat(50_000)}`);
    await expect(running).rejects.toMatchObject({ code: 2, stdout: '' });
  });
});
