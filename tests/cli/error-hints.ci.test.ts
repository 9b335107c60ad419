import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { zkl } from './run-zkl.ts';
import { type Site, startSite } from './transfer/transfer-site.ts';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const stderrOf = async (...words: string[]): Promise<string> => (await site.run(words)).stderr;

test('only `create` and `set` advise creating a missing znode', async () => {
  for (const command of ['get', 'ls', 'tree', 'count', 'export']) {
    expect(await stderrOf(command, '/typo')).toMatch(
      /no znode \/typo\.?\n(.*effect.*\n)?.*Check the path with `ls`\.\n$/,
    );
    expect(await stderrOf(command, '/ty*')).toContain('no wildcards');
  }
  expect(await stderrOf('rm', '/typo')).toMatch(/Check the path with `ls`\. `rm -f` accepts a missing znode\.\n$/);
  expect(await stderrOf('rm', '/ty*')).toContain('no wildcards');
  expect(await stderrOf('rm', '/typo', '/other')).not.toMatch(/create/i);
  expect((await site.run(['get', '/typo', '--json'])).stdout).not.toMatch(/create/i);
  for (const command of ['create', 'set']) expect(await stderrOf(command, '/typo/a', '1')).toContain('`create -p`');
});

test('`rm` of a parent advises `rm -r`, and not a function of the SDK', async () => {
  const root = await site.tree({ a: '' });
  for (const paths of [[root], [root, `${root}/a`]]) {
    const stderr = await stderrOf('rm', ...paths);
    expect(stderr).toContain('`rm -r`');
    expect(stderr).not.toContain('deleteRecursive');
  }
});

test('--from-file warns of a byte-order mark and CRLF in text, and `get` shows them', async () => {
  const [directory, path] = [await site.files({ windows: '\ufeffa\r\n', binary: '\0\r\n' }), site.newPath()];
  expect(await stderrOf('put', path, '--from-file', join(directory, 'binary'))).toBe('');
  expect(await stderrOf('put', path, '--from-file', join(directory, 'windows'))).toContain('byte-order mark and CRLF');
  expect((await site.run(['get', path])).stdout).toContain(String.raw`"\u{feff}a\r\n"`);
});

test('the shell and `txn` refuse JSON that would lose its quotes', async () => {
  const path = await site.tree({ '.': 'kept' });
  for (const { stderr } of [
    await zkl(['--endpoints', site.endpoint], { stdin: `put ${path} {"a":1}` }),
    await zkl(['--endpoints', site.endpoint, 'txn'], { stdin: `set ${path} {"a":1}` }),
    await site.run(['txn', `set ${path} ["a"]`]),
  ])
    expect(stderr).toContain('Put JSON in single quotes');
  expect(await site.dump(path)).toEqual({ '.': 'kept' });
});

test('a value that is too large is refused before its syntax is checked', async () => {
  const directory = await site.files({ 'a.yaml': `[${' '.repeat(2 << 20)}` });
  for (const command of ['create', 'put', 'set']) {
    const { code, stderr } = await site.run([command, '/large', '--from-file', join(directory, 'a.yaml')]);
    expect([code, stderr]).toEqual([1, expect.stringMatching(/^VALUE_TOO_LARGE .*limit is 1048576/)]);
  }
});
