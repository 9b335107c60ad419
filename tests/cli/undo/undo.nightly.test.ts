import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { systemClock } from '@zkl/consensus';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { type Cluster, startCluster } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { type Hooks, numbered, type Site, siteAt } from '../transfer/transfer-site.ts';

const cleanup = new Cleanup();
let cluster: Cluster;
let site: Site;
/** How far the clock that dates the writes has been put forward. */
let skippedMs = 0;
beforeAll(async () => {
  const clock = { ...systemClock, wallMs: () => Date.now() + skippedMs };
  cluster = await startCluster(cleanup, 3, { dependencies: { clock } });
  site = await siteAt(cleanup, cluster.endpoints.join());
});
afterAll(() => cleanup[Symbol.asyncDispose]());

async function succeed(words: readonly string[], hooks?: Hooks) {
  const result = await site.run(words, hooks);
  expect(result.code, result.stderr).toBe(0);
  return result;
}

async function lastChange(root: string): Promise<string> {
  const { lines } = await succeed(['undo', root, '--dry-run', '--json', '--hide-values']);
  return (lines().at(-1)!['lastChanges'] as { at: string }[]).at(-1)!.at;
}

async function restartLeader(): Promise<void> {
  const id = await cluster.untilLeader();
  await cluster.kill([id]);
  await cluster.untilLeader();
  await cluster.serve([id]);
  await cluster.untilUp();
}

test('undo works across elections before the mistake, after it, and between two transactions', async () => {
  const root = await site.tree(numbered(2_500));
  const before = await site.dump(root);
  await restartLeader();
  await site.client.deleteRecursive(root);
  await restartLeader();
  const duringCommit = (count: number): unknown => count === 2 && restartLeader();
  await succeed(['undo', root, '--at', await lastChange(root)], { duringCommit });
  expect(await site.dump(root)).toEqual(before);
});

test('undo restores 100,000 znodes from the change history, and later from a backup', async () => {
  const root = await site.tree({});
  for (let from = 1; from < 100_000; from += 1_000) {
    const transaction = site.client.transaction();
    for (let n = from; n < Math.min(from + 1_000, 100_000); n++) transaction.create(`${root}/n${n}`, `value ${n}`);
    await transaction.commit();
  }
  const exported = (await succeed(['export', root])).stdout;
  const from = join(site.directory, 'large.zklb');
  await succeed(['backup', 'save', from]);
  // The deletion evicts all earlier changes. Within a second of the last of them, it might be only
  // the end of a mistake, and the exit code would be 4.
  skippedMs += 2_000;
  await site.client.deleteRecursive(root);
  const at = await lastChange(root);
  await succeed(['undo', root, '--at', at]);
  expect((await succeed(['export', root])).stdout).toBe(exported);
  await site.client.deleteRecursive(root);
  expect((await site.run(['undo', root, '--at', at])).stderr).toContain('HISTORY_GONE');
  await succeed(['undo', root, '--at', new Date().toISOString(), '--from', from]);
  expect((await succeed(['export', root])).stdout).toBe(exported);
});

/** The pseudo-terminal comes from util-linux's `script`; that of BSD has no `--version`. */
describe.skipIf(spawnSync('script', ['--version']).status !== 0)('on a terminal', () => {
  function startOnTerminal(words: string) {
    const { PATH, CLI_PROGRAM_UNDER_TEST: ZKL } = process.env;
    const env = {
      PATH,
      ZKL,
      NODE: process.execPath,
      HOME: site.directory,
      TERM: 'xterm',
      ZKL_ENDPOINTS: site.endpoint,
    };
    const terminal = spawn('script', ['-qefc', `exec "$NODE" "$ZKL" ${words}`, '/dev/null'], { env });
    cleanup.add(() => terminal.kill('SIGKILL'));
    const closed = once(terminal, 'close');
    let screen = '';
    terminal.stdout.setEncoding('utf8').on('data', (text: string) => (screen += text));
    return {
      type: async (shown: RegExp, text: string): Promise<void> => {
        await until(`the terminal shows ${shown}`, () => shown.test(screen));
        terminal.stdin.write(text);
      },
      exited: async () => ({ code: (await closed)[0] as number | null, screen }),
    };
  }

  test.for([
    ['once', 'y\n', 'good'],
    ['once', '\n', 'oops'],
    ['once', '\u0003', 'oops'],
    ['once', '\u0004', 'oops'],
    ['shell', 'y\n', 'good'],
    ['shell', '\n', 'oops'],
    ['shell', '\u0003', 'oops'],
  ] as const)('%s, the answer %j leaves the value %s', async ([where, keys, value]) => {
    const root = await site.tree({ '.': 'good' });
    await site.client.set(root, 'oops');
    const { type, exited } = startOnTerminal(where === 'once' ? `undo ${root}` : '');
    // What is typed before the question must not answer it.
    if (where === 'shell') await type(/> /, `undo ${root}\n1\ny\n`);
    await type(/which lines\?/, '2\n');
    await type(/"good"[^]*\[y\/N\]/, keys);
    if (where === 'shell') await type(/(undoes this|CANCELLED)[^]*> /, 'exit\n');
    const { code, screen } = await exited();
    expect(code === 0, screen).toBe(where === 'shell' || value === 'good');
    expect((await site.client.get(root)).text()).toBe(value);
  });

  test.for(['\n', 'y\n', '\u0003', '\u0004'])('the choice %j writes nothing', async (keys) => {
    const root = await site.tree({ '.': 'good' });
    await site.client.set(root, 'oops');
    const { type, exited } = startOnTerminal(`undo ${root}`);
    await type(/which lines\?/, keys);
    expect((await exited()).code).not.toBe(0);
    expect((await site.client.get(root)).text()).toBe('oops');
  });
});
