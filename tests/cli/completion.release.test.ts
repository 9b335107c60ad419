/** Presses Tab in the real bash, zsh and fish, and checks the arguments that `zkl` receives. */
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, writeFile } from 'node:fs/promises';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CLUSTER_FILE } from '../../packages/cli/src/local-cluster/state/cluster-file.ts';
import { Cluster } from '../support/cluster.ts';
import { NEVER_MS, until } from '../support/until.ts';
import { startZkl, zkl } from './run-zkl.ts';

/**
 * Hostile names with distinct initials. A shell that evaluates one creates the file `evaluated`.
 */
const NAMES = [
  'a b',
  "b'c",
  'c"d',
  'd$(touch evaluated)',
  'e`touch evaluated`',
  'f:g=h@i',
  'g*?[a]{b,c}',
  'hé日本',
  'i\\j!!;&|<>#~$HOME',
  'j(touch evaluated)',
];

let cluster: Cluster;
let home: string;
beforeAll(async () => {
  cluster = await Cluster.start(1);
  const transaction = cluster.client().transaction().create('/n').create('/deep');
  for (const name of NAMES) transaction.create(`/n/${name}`).create(`/deep/${name}`).create(`/deep/${name}/leaf`);
  await transaction.create('/two').create('/two/x y').create('/two/x$z').commit();
  home = cluster.path('home');
  await mkdir(join(home, 'bin'), { recursive: true });
  await mkdir(join(home, 'my dir'));
  await writeFile(join(home, 'my file'), '');
  const { command, args } = startZkl.commandLine([]);
  const recorder = `#!/bin/sh
case $1 in __complete | completion) exec '${command}' '${args[0]}' "$@" ;; esac
printf '%s\\n' "$@" > "$HOME/part" && mv "$HOME/part" "$HOME/run-$RUN"
`;
  await writeFile(join(home, 'bin/zkl'), recorder, { mode: 0o755 });
});
afterAll(() => cluster[Symbol.asyncDispose]());

const SHELLS = [
  // BASH_UNDER_TEST selects another bash, such as version 3.2.
  ['bash', `${process.env.BASH_UNDER_TEST ?? 'bash'} --norc -i`, 'eval "$(zkl completion bash)"'],
  ['zsh', 'zsh -f -i', 'bindkey -e; autoload -U compinit && compinit -u -D; eval "$(zkl completion zsh)"'],
  ['fish', 'fish --no-config -i', 'zkl completion fish | source'],
] as const;

/** The pseudo-terminal comes from util-linux's `script`; that of BSD has no `--version`. */
const hasPrograms = ['script', 'bash', 'zsh', 'fish'].every((name) => spawnSync(name, ['--version']).status === 0);

describe.skipIf(!hasPrograms).each(SHELLS)('tab completion in %s', (name, program, setup) => {
  let terminal: ReturnType<typeof spawn>;
  let screen = '';
  let runs = 0;

  beforeAll(async () => {
    const PATH = `${join(home, 'bin')}:${process.env.PATH}`;
    const env = { PATH, HOME: home, TERM: 'xterm', LANG: 'C.UTF-8', ZKL_ENDPOINTS: cluster.endpoints.join() };
    terminal = spawn('script', ['-qfc', program, '/dev/null'], { cwd: home, env });
    terminal.stdout?.setEncoding('utf8').on('data', (text: string) => (screen += text));
    await enter(setup);
  });
  afterAll(async () => {
    terminal.kill('SIGKILL');
    await once(terminal, 'close');
  });

  /** Types a line, and returns the arguments with which it ran `zkl`. */
  async function enter(keys: string): Promise<string[]> {
    const [run, done] = [`${name}-${(runs += 1)}`, `${name}-${runs}-done`];
    screen = '';
    terminal.stdin?.write(`export RUN=${run}\n${keys}\nRUN=${done} zkl\n`);
    await until(() => existsSync(join(home, `run-${done}`))).catch((error: unknown) => {
      throw new Error(`the shell is stuck:\n${screen}`, { cause: error });
    });
    const file = join(home, `run-${run}`);
    return existsSync(file) ? readFileSync(file, 'utf8').split('\n').slice(0, -1) : [];
  }

  /** Retries, because completion gives up after a second, which a busy machine can exceed. */
  async function expectArguments(keys: string, expected: readonly string[]): Promise<void> {
    let received: string[] = [];
    for (let tries = 0; tries < 3 && received.join('\n') !== expected.join('\n'); tries += 1)
      received = await enter(`zkl ${keys}`);
    expect(received, `${JSON.stringify(keys)}\n${screen}`).toEqual(expected);
    expect(existsSync(join(home, 'evaluated'))).toBe(false);
  }

  test('Tab completes commands, options and their values', async () => {
    await expectArguments('clu\tkill-\t--js\t', ['cluster', 'kill-leader', '--json']);
    await expectArguments('watch /a --scope=su\t--server \t', ['watch', '/a', '--scope=subtree', '--server', '1']);
  });

  test('Tab completes local files and directories', async () => {
    await expectArguments('set /a --from-file ~/my\\ f\t', ['set', '/a', '--from-file', join(home, 'my file')]);
    await expectArguments('set /a --from-file=my\\ f\t', ['set', '/a', '--from-file=my file']);
    await expectArguments('--data-dir my\tx', ['--data-dir', 'my dir/x']);
  });

  test.each(['', "'", '"'])(
    'Tab inserts znode names with shell metacharacters literally, after %s/n/',
    async (quote) => {
      for (const znode of NAMES) await expectArguments(`get ${quote}/n/${znode[0]}\t`, ['get', `/n/${znode}`]);
    },
  );

  test('Tab completes below names with shell metacharacters, and after a common prefix', async () => {
    for (const znode of NAMES) await expectArguments(`get /deep/${znode[0]}\tl\t`, ['get', `/deep/${znode}/leaf`]);
    await expectArguments('get \tn/a\t', ['get', '/n/a b']);
    await expectArguments('get /deep/i\tnone\t', ['get', `/deep/${NAMES[8]}/none`]);
    await expectArguments('get /n/f:g=\t', ['get', '/n/f:g=h@i']);
    await expectArguments('get /tw\tx\\$\t', ['get', '/two/x$z']);
  });

  test('completion uses the endpoints on the command line, even after the cursor', async () => {
    const endpoints = cluster.endpoints.join();
    await enter('export ZKL_ENDPOINTS=');
    await expectArguments(`--endpoints ${endpoints} get /n/a\t`, ['--endpoints', endpoints, 'get', '/n/a b']);
    const after = ` --endpoints=${endpoints}`;
    const keys = `get /n/hé${after}${'\x02'.repeat(after.length)}\t`;
    // fish does not show a completion function the words after the cursor.
    if (name !== 'fish') await expectArguments(keys, ['get', '/n/hé日本', after.trim()]);
    await expectArguments('get /n/a\t', ['get', '/n/a']);
    expect(screen).not.toMatch(/USAGE|Error/);
  });
});

test('completion prints nothing if the server never responds', async () => {
  const silent = createServer((socket) => socket.on('error', () => undefined).resume()).listen(0, '127.0.0.1');
  await once(silent, 'listening');
  const line = `zkl --endpoints 127.0.0.1:${(silent.address() as AddressInfo).port} get /a`;
  const run = await zkl(['__complete', 'bash', line, '', '/a']);
  silent.close();
  expect(run).toMatchObject({ code: 0, stdout: '', stderr: '' });
});

test('completion does not hang on a token or cluster file that is a FIFO', async () => {
  const pipe = join(home, CLUSTER_FILE);
  execFileSync('mkfifo', [pipe]);
  for (const flags of [`--endpoints ${cluster.endpoints.join()} --token-file ${pipe}`, `--data-dir ${home}`]) {
    const run = await zkl(['__complete', 'fish', `zkl ${flags} get /a`], { timeoutMs: NEVER_MS });
    expect(run).toMatchObject({ stdout: 'words\n', stderr: '' });
  }
});
