import { PassThrough } from 'node:stream';
import type { Client } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { commandTable } from '../../packages/cli/src/commands/command-table.ts';
import { NAMES_MAX } from '../../packages/cli/src/completion/candidate.ts';
import { type Environment, main } from '../../packages/cli/src/main.ts';
import { complete } from '../../packages/cli/src/shell/complete.ts';
import { Cluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { zkl } from './run-zkl.ts';

let cluster: Cluster;
let client: Client;
beforeAll(async () => {
  cluster = await Cluster.start(1);
  client = cluster.client();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Runs `zkl` in this process. With `isTerminal`, its shell is interactive. */
function start(words: readonly string[], isTerminal = false) {
  const stream = () =>
    Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY: isTerminal }, isTerminal && { columns: 80 });
  const [stdin, stdout, stderr] = [stream(), stream(), stream()];
  const printed = { stdout: '', stderr: '' };
  stdout.on('data', (text: string) => (printed.stdout += text));
  stderr.on('data', (text: string) => (printed.stderr += text));
  const variables = { NO_COLOR: '1', ZKL_HISTORY: cluster.path('history') };
  const environment = { stdin, stdout, stderr, variables } as unknown as Environment;
  const ended = main(['--endpoints', cluster.endpoints.join(), ...words], environment);
  return { stdin, printed, ended: ended.then((code) => ({ code, ...printed })) };
}

const one = (...words: string[]) => start(words).ended;

function script(...lines: string[]) {
  const { stdin, ended } = start([]);
  stdin.end(lines.join('\n'));
  return ended;
}

async function create(...paths: string[]): Promise<void> {
  const transaction = client.transaction();
  for (const path of paths) transaction.create(path);
  await transaction.commit();
}

const below = async (path: string): Promise<string[]> => (await one('ls', '-R', path)).stdout.split('\n').slice(0, -1);

test('`watch` announces that it is established only on a terminal', async () => {
  const { czxid } = (await client.create('/watched')).stat;
  await client.set('/watched', 'changed');
  const words = ['watch', '/watched', '--from', `0x${czxid.toString(16)}`, '--count', '1'];
  const [terminal, piped] = await Promise.all([start(words, true).ended, one(...words)]);
  expect(terminal).toMatchObject({ code: 0, stderr: 'watching /watched; Ctrl-C stops it\n' });
  expect(piped).toEqual({ code: 0, stdout: terminal.stdout, stderr: '' });
});

test('a waiting `lock` names the holder only on a terminal', async () => {
  await using session = await client.session();
  const held = await new Lock(session, '/awaited').acquire();
  const words = ['lock', '/awaited', '--', process.execPath, '-e', ''];
  const [piped, terminal] = [start(words), start(words, true)];
  await until(() => terminal.printed.stderr.includes('waiting'));
  expect(terminal.printed.stderr).toMatch(
    new RegExp(`^waiting for /awaited, held by [^]*0x${session.id.toString(16)}`),
  );
  await held.release();
  expect((await piped.ended).stderr).not.toContain('waiting');
  await terminal.ended;
});

describe('a script', () => {
  test.each(['cd /typo', 'cp /typo /archive', 'wriet 1', 'put /a {"a":1}', 'lock /l node --version'])(
    'stops at the failure of `%s`',
    async (line) => {
      await client.put('/original', 'kept');
      const run = await script('# a comment', line, 'rm /original');
      expect(run).toEqual({ code: 1, stdout: '', stderr: expect.stringMatching(/stopped at line 2\n$/) as string });
      expect(await client.exists('/original')).toBeDefined();
    },
  );

  test.each([
    ['create /original', '`create --if-absent`'],
    ['rm /typo', '`rm -f`'],
    ['delete -R /typo', '`rm -f`'],
  ])('that stops at `%s` names %s', async (line, step) => {
    await client.put('/original', 'kept');
    const { stderr } = await script(line);
    expect(stderr).toContain(step);
    expect(stderr).toContain('stopped at line 1');
  });

  test("does not give a program's option to zkl", async () => {
    expect((await script('lock /l node -v --shared')).stderr).toContain('no -- comes before it');
  });

  test('stops when its lock is lost', async () => {
    const { stdin, printed, ended } = start([]);
    stdin.write('lock /lost\n');
    await until(() => printed.stderr.includes('holds the lock'));
    await client.deleteRecursive('/lost');
    await until(() => printed.stderr.includes('HOLD_LOST'));
    stdin.end('put /unguarded 1\n');
    expect((await ended).code).toBe(1);
    expect(await client.exists('/unguarded')).toBeUndefined();
  });

  test('continues after a guess that misses', async () => {
    expect(await script('guess wrong', 'pwd')).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/^miss.*\/\n$/s) as string,
    });
  });
});

describe('cd', () => {
  test('`cd` makes the paths of commands and transactions relative, but not their data', async () => {
    await create('/cd', '/cd/a', '/cd/q');
    const run = await script(
      ...['cd cd/a', 'create x ../data', 'create ../q/ -s', 'cd ../q/'],
      'txn compare exists ../a/x ; create ./ -s ; create y . ; delete 0000000000',
    );
    expect([run.code, run.stderr]).toEqual([0, '']);
    expect(await below('/cd')).toEqual(['/cd/a', '/cd/a/x', '/cd/q', '/cd/q/0000000001', '/cd/q/y']);
    expect((await client.get('/cd/a/x')).text()).toBe('../data');
    const moves = await script('cd /cd/a', 'ls', 'cd ..', 'pwd', 'cd -', 'cd', 'pwd', 'quit', 'pwd');
    expect(moves.stdout).toBe('x\n/cd\n/cd/a\n/\n');
    expect((await script('cd /cd/a', 'history x')).stdout).toContain('"../data"');
    expect((await one('get', 'cd')).code).toBe(2);
  });

  test('`cd` changes the prompt, but not the path of a background job', async () => {
    await create('/job', '/job/a', '/job/a/x', '/job/b');
    const { stdin, printed, ended } = start([], true);
    stdin.write('cd /job/a\rwatch x\rrm ../b/\rcd ..\r');
    await until(() => printed.stdout.includes('zkl /job> '));
    await client.set('/job/a/x', 'new');
    await until(() => /set +\/job\/a\/x/.test(printed.stdout));
    stdin.write('quit\r');
    expect((await ended).stdout).toContain('deleted /job/b');
  });
});

describe('rm', () => {
  test('`rm` deletes all of its paths or none', async () => {
    await create('/rm', '/rm/a', '/rm/a/x', '/rm/b', '/rm/c', '/rm/d');
    expect((await one('rm', '/rm/b', '/rm/a')).stderr).toMatch(/^NOT_EMPTY/);
    expect((await one('rm', '-R', '/rm/b', '/rm/typo')).stderr).toMatch(/^NO_NODE/);
    expect(await below('/rm')).toHaveLength(5);
    const run = await one('rm', '-rf', '/rm/a', '/rm/typo', '/rm/a/x', '/rm/b', '/rm/b');
    expect(run.stdout).toMatch(/^deleted \/rm\/a: 2 znodes\ndeleted \/rm\/b\n/);
    expect(await one('rm', '-f', '/rm/typo')).toEqual({ code: 0, stdout: 'nothing to delete\n', stderr: '' });
    expect(JSON.parse((await one('rm', '/rm/c', '--json')).stdout)).toMatchObject({ paths: ['/rm/c'], deleted: 1 });
    expect(await below('/rm')).toEqual(['/rm/d']);
  });

  test('`rm -r` refuses dangerous paths such as /, . and ..', async () => {
    await create('/slip', '/slip/a', '/slip/a/x');
    const slips = ['rm -rf /', 'rm -rf x /', 'rm -r .', 'rm -r ../', 'rm -rf ""', 'rm -rf /slip/', 'rm -rf /slip//a'];
    for (const slip of [...slips, 'delete -R ..', 'txn delete . -R']) {
      const run = await script('cd /slip/a', slip);
      expect([run.code, run.stdout], slip).toEqual([1, '']);
    }
    expect((await one('rm', '-r', '/slip/')).code).toBe(2);
    expect(await below('/slip/')).toEqual(['/slip/a', '/slip/a/x']);
  });

  test('`delete -R` also deletes ephemeral znodes that belong to no lock', async () => {
    await create('/live', '/live/workers');
    await using session = await client.session();
    await session.create('/live/workers/w1', null, { mode: 'ephemeral' });
    expect(await one('delete', '-R', '/live')).toMatchObject({ code: 0, stderr: '' });
    expect(await client.exists('/live/workers/w1')).toBeUndefined();
  });
});

test('`tree` draws a subtree within its limits, and escapes names', async () => {
  await create('/t', '/t/a', '/t/a/x', '/t/a/y', '/t/b\u202e', '/t/b\u202e/z');
  const drawn = async (...words: string[]) => (await one('tree', '/t', ...words)).stdout.split('\n').slice(0, -2);
  expect(await drawn()).toEqual(['/t', '├── a', '│   ├── x', '│   └── y', '└── b\\u{202e}', '    └── z', '5 znodes']);
  expect(await drawn('-L', '1')).toEqual(['/t', '├── a  (2 children)', '└── b\\u{202e}  (1 child)', '2 znodes']);
  expect(await drawn('--limit', '2')).toEqual([
    ...['/t', '├── a', '│   ├── x', '│   └── … 1 more', '└── … 1 more'],
    '2 znodes; there are more: see --limit and --depth',
  ]);
  expect(await one('tree', '/typo')).toMatchObject({ code: 1, stdout: '' });
});

test('`version` prints the same as --version', async () => {
  expect(await one('version')).toEqual(await one('--version'));
});

describe('completion in the shell', () => {
  /** Retries, because completion gives up after a second, which a busy machine can exceed. */
  const candidates = (line: string, directory: string): Promise<string[]> =>
    until(async () => {
      const [found] = await complete(commandTable, line, { client: async () => client, directory });
      return found.length > 0 && found;
    });

  test("completion is relative to the shell's working directory", async () => {
    await create('/tab', '/tab/a b', '/tab/a b/c', '/tab/-rf', '/tab/.d');
    expect(await candidates('rm ', '/tab')).toEqual(['./-rf ', '.d ', 'a\\ b/']);
    expect(await candidates('get .', '/tab')).toEqual(['.d ']);
    expect(await candidates('txn get "../a', '/tab/.d')).toEqual(['"../a b/"']);
    expect(await candidates('cd /tab/a\\ b/c', '/elsewhere')).toEqual(['/tab/a\\ b/c ']);
  });

  test('completion truncates a long list without lengthening its common prefix', async () => {
    await create(
      '/big',
      '/big/ab',
      '/big/b',
      ...Array.from({ length: NAMES_MAX + 5 }, (_, index) => `/big/aa${index}`),
    );
    const found = await candidates('get ', '/big');
    expect(found.slice(NAMES_MAX)).toEqual(['ab ', 'b ']);
  });
});

test('`write` and `guess` join their words, but take no path', async () => {
  const { stdout, stderr } = await script('write a  b', 'guess "a b"', 'guess a b', 'write /c d');
  expect(stdout.match(/^hit/gm)).toHaveLength(2);
  expect(stderr).toContain('the register has no path');
});

test('`kill` spares the local cluster if the shell is connected to endpoints', async () => {
  const { stdin, ended } = start(['--data-dir', cluster.path('local')]);
  stdin.end('kill leader');
  expect((await ended).stderr).toContain('given as endpoints cannot be killed');
});

test('`get --raw` ends its line only on a terminal', async () => {
  await client.create('/raw', 'hello');
  expect((await one('get', '/raw', '--raw')).stdout).toBe('hello');
  expect((await start(['get', '/raw', '--raw'], true).ended).stdout).toBe('hello\n');
});

test("the shell's help leaves the first steps on a screen of 24 lines, and lists them once", async () => {
  const { stdin, ended } = start([], true);
  stdin.end('help\r');
  const { stdout } = await ended;
  const screen = stdout.split('\n').slice(-24).join('\n');
  const namesIn = (text: string): string[] => text.match(/(?<=^ {2})\w+/gm) ?? [];
  expect(screen).not.toMatch(/.{81}/);
  expect(namesIn(screen).slice(-5)).toEqual(['status', 'connect', 'write', 'guess', 'read']);
  expect(namesIn(stdout).slice(0, -5)).toContain('get');
  expect(namesIn(stdout).slice(0, -5)).not.toContain('guess');
});

describe('a quoted value of several lines', () => {
  beforeEach(() => client.put('/victim', 'kept'));

  test.each([
    ["'one\nrm /victim\n\n# three' # it's a comment", 'one\nrm /victim\n\n# three'],
    ['"one\\"\r\nrm /victim\r\n"', 'one"\nrm /victim\n'],
    ["'it'\\''s\\\nrm /victim\n'", "it's\\\nrm /victim\n"],
  ])('%j is stored, from a script and from a terminal', async (typed, value) => {
    for (const isTerminal of [false, true]) {
      await client.put('/lines', '');
      const { stdin, ended } = start([], isTerminal);
      stdin.end(`put /lines ${typed}\nget /victim\n`);
      expect((await ended).stdout).toContain('kept');
      expect((await client.get('/lines')).text()).toBe(value);
    }
  });

  test.each([
    "put /stray 'one\nrm /victim",
    "put /stray it's\nput /stray 'one\nrm /victim\n'",
    "put /stray 'unclosed\nput /stray '{\nrm /victim\n}'",
    'put /stray \\\nrm /victim',
  ])('%j stops a script or a paste', async (text) => {
    const { code, stderr } = await script('ls /', text);
    expect(stderr).toContain('nothing from line 2 on was run');
    expect(code).toBe(1);
    const terminal = start([], true);
    terminal.stdin.end(`${text}\n`);
    expect((await terminal.ended).stderr).toContain('Close the quote');
    expect(await client.exists('/victim')).toBeDefined();
    expect(await client.exists('/stray')).toBeUndefined();
  });

  test('stops a script if a line is not UTF-8', async () => {
    const stdin = Buffer.from("put /legacy 'grün\nrm /victim\n'\nget /victim\n", 'latin1');
    const { stdout, stderr } = await zkl(['--endpoints', cluster.endpoints.join()], { stdin });
    expect([stdout, stderr]).toEqual(['', expect.stringContaining('line 1 is neither UTF-8')]);
    expect((await client.get('/victim')).text()).toBe('kept');
    expect(await client.exists('/legacy')).toBeUndefined();
  });

  test('is discarded by Ctrl-C', async () => {
    const { stdin, printed, ended } = start([], true);
    stdin.write("put /victim 'one\r");
    await until('the prompt', () => printed.stdout.includes("close ' or press Ctrl-C"));
    stdin.end('\x03get /victim\r');
    expect((await ended).stdout).toContain('kept');
  });
});
