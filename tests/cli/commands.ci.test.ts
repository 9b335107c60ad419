import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { startLocalCluster } from '../support/local-cluster.ts';
import { type Run, zkl } from './run-zkl.ts';
import { typeIntoShell } from './type-into-shell.ts';

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-commands-'));
  cluster = await startLocalCluster({ size: 3, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const one = (words: readonly string[]): Promise<Run> => zkl([...words, '--folder', cluster.folder]);
const shell = (lines: readonly string[], words: readonly string[] = []): Promise<Run> =>
  zkl([...words, '--folder', cluster.folder], { stdin: `${lines.join('\n')}\n` });

const typed = (lines: readonly string[], words: readonly string[] = []) =>
  typeIntoShell([...words, '--folder', cluster.folder], lines);

describe('one-shot commands', () => {
  test('the endpoints come from the option, from the environment, or from the cluster file', async () => {
    const endpoints = cluster.endpoints.join(',');
    const [byOption, byEnvironment, byFile, none] = await Promise.all([
      zkl(['status', '--json', '--endpoints', endpoints]),
      zkl(['status', '--json'], { environment: { ZKL_ENDPOINTS: endpoints } }),
      one(['status', '--json']),
      zkl(['read', '--folder', join(parent, 'missing')]),
    ]);
    for (const run of [byOption, byEnvironment, byFile]) {
      expect(run.json().map(({ id, address, serving }) => [id, address, serving])).toEqual(
        cluster.members.map(({ id, address }) => [id, address, true]),
      );
    }
    expect([none.code, none.stderr.startsWith('NO_CLUSTER ')]).toEqual([1, true]);
  });

  test('every response shows its zxid, the version, the leader and the duration', async () => {
    const leader = await cluster.leader();
    const [written] = (await one(['write', 'two words', '--json'])).json();
    expect(written).toMatchObject({
      ok: true,
      value: 'two words',
      leader: leader.id,
      elapsedMs: expect.any(Number) as number,
    });
    const text = (await one(['read'])).stdout;
    expect(text).toMatch(/^"two words"\nwritten at zxid 0x[0-9a-f]+ \(\d+:\d+\) · guesses \d+, hits \d+\n/);
    expect(text).toMatch(
      /version \d+ · zxid 0x[0-9a-f]+ \(\d+:\d+\) · leader \d · answered by server \d · linearizable · [\d.]+ ms\n$/,
    );
  });

  test('create -p and put create the missing parents, and the error of a plain create says so', async () => {
    const lines = ['create -p /p/a/b x', 'cd /p', 'put c/d 1', 'put c/d 2', 'get c/d', 'put c/d'];
    expect((await one(['create', '/p/a/b'])).stderr).toMatch(
      /^NO_NODE {2}There is no znode \/p\/a, .* use `create -p`\.\n/,
    );
    const { stdout, stderr } = await shell(lines);
    expect(stdout).toMatch(/^created \/p\/a\/b\n.*^created \/p\/c\/d\n.*^set \/p\/c\/d\n.*^"2"\n/ms);
    expect(stderr).toContain("missing required argument 'data'");
  });

  test('an error says what happened, that nothing was written and what to do, with a nonzero exit code', async () => {
    const missing = await one(['get', '/nowhere']);
    expect([missing.code, missing.stdout]).toEqual([1, '']);
    expect(missing.stderr).toMatch(/^NO_NODE {2}There is no znode \/nowhere\.\n {2}to do /);
    const exists = await one(['create', '/zkl']);
    expect(exists.code).toBe(1);
    expect(exists.stderr).toMatch(/^NODE_EXISTS {2}.*\n {2}effect {2}none: it was ordered at zxid .*\n {2}to do /);
    const usage = await one(['wriet', '1']);
    expect([usage.code, usage.stderr.includes('Did you mean write?')]).toEqual([2, true]);
    const path = await one(['get', 'a', '--json']);
    expect(path.json()).toEqual([
      { ok: false, command: 'get', error: expect.objectContaining({ code: 'BAD_ARGUMENTS' }) as unknown },
    ]);
  });

  test('`get --raw` prints only the bytes of the value', async () => {
    await one(['create', '/raw', 'a\nb']);
    expect((await one(['get', '/raw', '--raw'])).stdout).toBe('a\nb');
  });

  test('a write without a majority fails with a clear error within its deadline', async () => {
    const leader = await cluster.leader();
    const others = cluster.members.filter(({ id }) => id !== leader.id);
    await Promise.all(others.map(({ id }) => cluster.kill(id)));
    const [write, local, status] = await Promise.all([
      one(['write', 'lonely', '--timeout', '3000', '--json']),
      one(['read', '--consistency', 'local', '--server', String(leader.id), '--json']),
      one(['cluster', 'status']),
    ]);
    expect(write.stdout).toContain('within 3000 ms');
    expect(write.code).not.toBe(0);
    expect(write.json()[0]).toMatchObject({ ok: false, error: { retryable: true } });
    expect(local.json()[0]).toMatchObject({ ok: true, server: leader.id });
    expect(status.stdout).toContain('no leader');
    await cluster.spawn();
    await cluster.serving();
  });
});

describe('the shell, with lines piped in', () => {
  test('the shell runs connect, write, guess, read and help, and stops at exit', async () => {
    const run = await shell([
      'connect 2',
      'write 42',
      'guess 41',
      'guess 42',
      'read',
      'help guess',
      'exit',
      'write 43',
    ]);
    expect([run.code, run.stderr]).toEqual([0, '']);
    const lines = run.stdout.split('\n');
    expect(lines[0]).toMatch(
      /^connected to server 2 only: 127\.0\.0\.1:\d+, (the leader|a follower of server \d), epoch \d+$/,
    );
    expect(run.stdout).toContain('written "42"');
    expect(run.stdout).toContain('miss: the value is not "41"');
    expect(run.stdout).toContain('hit: the value is "42"');
    expect(run.stdout).toContain('answered by server 2');
    expect(run.stdout).toContain('A guess goes through the leader and the log like a write');
    expect(run.stdout).not.toContain('written "43"');
  });

  test('the shell runs znode commands, and --json applies to every line', async () => {
    const lines = [
      'create /t "" # a comment',
      'create "/t/a b" "x y"',
      'create /t/task- --sequential',
      'set "/t/a b" z --if-version 0',
      'set "/t/a b" z --if-version 0',
      'get "/t/a b"',
      'ls /t --stat',
      'stat /t',
      'delete /t',
      'delete "/t/a b"',
      'history 3',
    ];
    const answers = await typed(lines);
    expect(answers.slice(0, 6)).toEqual([
      expect.objectContaining({ ok: true, command: 'create', path: '/t', version: 0 }),
      expect.objectContaining({ ok: true, command: 'create', path: '/t/a b' }),
      expect.objectContaining({ ok: true, command: 'create', path: '/t/task-0000000001' }),
      expect.objectContaining({ ok: true, command: 'set', version: 1 }),
      {
        ok: false,
        command: 'set',
        error: expect.objectContaining({ code: 'BAD_VERSION', outcome: 'rejected' }) as unknown,
      },
      expect.objectContaining({ ok: true, command: 'get', value: 'z', version: 1 }),
    ]);
    expect(answers.slice(6).map(({ ok, command, name, line }) => [ok, command ?? name ?? line])).toEqual([
      ...[
        [true, 'a b'],
        [true, 'task-0000000001'],
        [true, 'ls'],
        [true, 'stat'],
        [false, 'delete'],
        [true, 'delete'],
      ],
      ...[
        [true, 'history'],
        [true, 'history'],
        [true, 'history'],
      ],
    ]);
  });

  test('a bare `connect` names the server that answers the next command', async () => {
    const leader = await cluster.leader();
    const follower = cluster.members.find(({ id }) => id !== leader.id)!;
    const lines = ['connect', 'read', `connect ${follower.id}`, 'read', 'connect', 'read'];
    const run = await zkl(['--json', '--endpoints', follower.address], { stdin: lines.join('\n') });
    const servers = [leader, leader, follower, follower, leader, leader];
    expect(run.json().map(({ server }) => server)).toEqual(servers.map(({ id }) => id));
  });

  test('a local read on a follower sees the write that the client has just made through it', async () => {
    const leader = await cluster.leader();
    const follower = cluster.members.find(({ id }) => id !== leader.id)!;
    const lines = [`connect ${follower.id}`, 'write through-a-follower', 'read --consistency local'];
    const answers = (await shell(lines, ['--json'])).json();
    expect(answers[0]).toMatchObject({ pinned: follower.id, server: follower.id, leader: leader.id });
    expect(answers[1]).toMatchObject({ ok: true, server: follower.id, leader: leader.id });
    expect(answers[2]).toMatchObject({
      value: 'through-a-follower',
      server: follower.id,
      version: answers[1]?.version,
    });
  });

  test('a shell that is pinned to a server reports its death, and uses another', async () => {
    const { id } = await cluster.leader();
    const lines = [`connect ${id}`, 'cluster kill-leader', 'read', `connect ${id}`, 'read', 'cluster restart'];
    // If the shell waited for the dead server until this timeout, the test would time out.
    const answers = await typed(lines, ['--timeout', '300000']);
    expect(answers.find(({ down }) => down !== undefined)).toMatchObject({
      command: 'connect',
      pinned: null,
      down: id,
    });
    const reads = answers.filter(({ command }) => command === 'read');
    expect(reads.map(({ ok, server }) => [ok, server !== id])).toEqual([
      [true, true],
      [true, true],
    ]);
    expect(answers.filter(({ ok }) => ok !== true)).toMatchObject([
      { command: 'connect', error: { code: 'SERVER_DOWN' } },
    ]);
  });

  test('--server and --timeout in the shell apply to their own line', async () => {
    const lines = ['read --server 1 --timeout 5000', 'read --server 2', 'read --at-least 0xfffffffff --timeout 100'];
    const run = await shell(lines, ['--json']);
    expect(run.json().map(({ ok, server }) => [ok, server])).toEqual([
      [true, 1],
      [true, 2],
      [false, undefined],
    ]);
    expect(run.code).toBe(1);
  });
});

test('an unknown server id fails immediately with the exit code for usage errors', async () => {
  const endpoints = ['--endpoints', cluster.endpoints.join(',')];
  const runs = await Promise.all([
    one(['read', '--server', '9', '--timeout', '60000']),
    zkl(['read', '--server', '9', '--timeout', '60000', ...endpoints]),
    one(['connect', '9', '--timeout', '60000']),
    one(['cluster', 'kill', '9']),
  ]);
  for (const { code, stderr } of runs) {
    expect(code).toBe(2);
    expect(stderr).toMatch(/there is no server 9 in (?:this|the) cluster/i);
    expect(stderr).toContain('1, 2, 3');
  }
});

describe('files and pipes', () => {
  test('--from-file stores the bytes of a file or of standard input unchanged', async () => {
    const file = join(parent, 'data.bin');
    const bytes = Buffer.from([0xef, 0xbb, 0xbf, 0x61, 0x0d, 0x0a, 0xff, 0x00, 0x0a]);
    await writeFile(file, bytes);
    expect((await one(['create', '/from-file', '--from-file', file])).code).toBe(0);
    const [got] = (await one(['get', '/from-file', '--json'])).json();
    expect(got).toMatchObject({ valueBase64: bytes.toString('base64') });
    await zkl(['set', '/from-file', '--from-file', '-', '--folder', cluster.folder], { stdin: '\ufeffa\r\n' });
    expect((await one(['get', '/from-file', '--json'])).json()).toMatchObject([{ value: '\ufeffa\r\n' }]);
    const refused = [
      ['set', '/from-file'],
      ['set', '/from-file', 'x', '--from-file', file],
      ['create', '/x', '--from-file', parent],
    ];
    for (const words of refused) expect((await one(words)).code).toBe(2);
  });

  test('`ls` prints only the names when its output is a pipe', async () => {
    await shell(['create /listed', 'create /listed/a', 'create /listed/b']);
    const [some, none, below] = await Promise.all([
      one(['ls', '/listed']),
      one(['ls', '/listed/a']),
      one(['ls', '-R', '/listed']),
    ]);
    expect([some.stdout, none.stdout, below.stdout]).toEqual(['a\nb\n', '', '/listed/a\n/listed/b\n']);
  });
});
