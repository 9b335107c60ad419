import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '@zkl/client-sdk';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { commandTable } from '../commands/command-table.ts';
import { handleRequest, type RequestEnvironment } from './handle-request.ts';
import { COMPLETION_TIMEOUT_MS, NAMES_MAX } from './candidate.ts';

let home: string;
beforeAll(async () => {
  home = await mkdtemp(join(tmpdir(), 'zkl-completion-'));
  await mkdir(join(home, 'many'));
  const many = Array.from({ length: NAMES_MAX + 5 }, (_, index) => `many/a${index}`);
  for (const name of ['a $(b)', "q'r", '.hidden', 'many/b', ...many]) await writeFile(join(home, name), '');
});
afterAll(() => rm(home, { recursive: true }));

const offline: RequestEnvironment['connect'] = () => Promise.reject(new Error('no cluster'));
const ask = (request: readonly string[], connect = offline): Promise<string[]> =>
  handleRequest(request, { table: commandTable, variables: { HOME: home, PROD: 'h:1' }, connect });

test.each([
  ['zkl vers', 'vers', ['version ']],
  ['zkl pw', 'pw', []],
  ['zkl --json cluster \\\n kill-', 'kill-', ['kill-leader ']],
  ['zkl --endpoints h:1 --data', '--data', ['--data-dir ']],
  ['zkl watch /a --scope=s', 's', ['subtree ']],
  ['zkl get 2>/dev/null ', '', ['/']],
  ['zkl get /a', '/a', []],
  ['zkl --data-dir $HOME/', '$HOME/', ['$HOME/many/']],
  ['zkl cert show ~/"a', 'a', ['a "\\$"(b)"']],
  ["zkl cert show ~/q'", '', ["''\\''r'"]],
  ['zkl cert show ~/a\\', '~/a\\', ['~/a\\ \\$\\(b\\) ']],
])('bash: %j', async (line, replaced, expected) => {
  expect(await ask(['bash', line, '', replaced])).toEqual(expected);
});

test.each([
  ['zkl cert show ~/', '~/', ['~/a\\ \\$\\(b\\) ', '~/many/', "~/q\\'r ", '~/x:y ']],
  ['zkl txn < ~/x:', '', ['y ']],
])('bash, with a colon and a newline in file names: %j', { tags: 'posix' }, async (line, replaced, expected) => {
  for (const name of ['x:y', 'new\nline']) await writeFile(join(home, name), '');
  expect(await ask(['bash', line, '', replaced])).toEqual(expected);
});

test('a large directory is truncated without lengthening the common prefix', async () => {
  const lines = await ask(['bash', 'zkl cert show ~/many/', '', '']);
  expect([lines.length, lines.at(-1)]).toEqual([NAMES_MAX + 1, 'b ']);
});

test('zsh and fish get summaries, and complete local files themselves', async () => {
  expect(await ask(['zsh', 'zkl vers'])).toEqual(['described version:print the version of this program']);
  expect(await ask(['fish', 'zkl vers'])).toEqual(['words', 'version\tprint the version of this program']);
  expect(await ask(['zsh', 'zkl set /a --from-file '])).toEqual(['file']);
  expect(await ask(['fish', 'zkl --folder='])).toEqual(['directory']);
});

test('connects with the options on both sides of the cursor, but not those of a job', async () => {
  const connect = vi.fn(offline);
  await ask(['bash', 'zkl --endpoints $PROD lock /a', ' --token-file=~/t -- job --ca-file x', '/a'], connect);
  expect(connect.mock.calls.map(([flags]) => flags)).toEqual([['--endpoints=h:1', `--token-file=${home}/t`]]);
});

test('gives up on a cluster that does not respond', async () => {
  vi.useFakeTimers();
  try {
    const lines = ask(['bash', 'zkl get /a', '', '/a'], () => new Promise(() => undefined));
    await vi.advanceTimersByTimeAsync(COMPLETION_TIMEOUT_MS);
    expect(await lines).toEqual([]);
  } finally {
    vi.useRealTimers();
  }
});

test.each([
  ['zp get /', "alias zp='zkl --endpoints '\\''h:2'\\'''", ['--endpoints=h:2'], undefined],
  ['zp get /', "alias zp='ZKL_ENDPOINTS=$PROD npx zkl'", [], 'h:1'],
  ['ZKL_ENDPOINTS=h:3 zkl get /', '', [], 'h:3'],
])('%j asks the cluster that the line would use, with %j', async (line, alias, globals, endpoints) => {
  const connect = vi.fn(offline);
  await ask(['bash', line, '', '/', alias], connect);
  expect(connect.mock.calls.map(([flags, { ZKL_ENDPOINTS }]) => [flags, ZKL_ENDPOINTS])).toEqual([
    [globals, endpoints],
  ]);
});

test('the shell inserts the slash after a parent only for a command that accepts it', async () => {
  const children = [{ name: 'app', stat: { numChildren: 1 } }];
  const client = { exists: () => Promise.resolve(undefined), listChildren: () => Promise.resolve({ children }) };
  const connect = () => Promise.resolve(client as unknown as Client);
  expect(await ask(['bash', 'zkl ls /a', '', '/a'], connect)).toEqual(['/app/']);
  expect(await ask(['bash', 'zkl apply config /a', '', '/a'], connect)).toEqual(['/app', '/app/']);
});
