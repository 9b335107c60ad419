import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { zkl } from './run-zkl.js';
import { type Site, startSite } from './transfer-site.js';

const cleanup = new Cleanup();
let site: Site;
beforeAll(async () => void (site = await startSite(cleanup)));
afterAll(() => cleanup[Symbol.asyncDispose]());

const stderrOf = async (...words: string[]): Promise<string> => (await site.run(words)).stderr;

test('only `create` and `set` advise creating a missing znode', async () => {
  for (const command of ['rm', 'get', 'ls', 'tree', 'count', 'export']) {
    expect(await stderrOf(command, '/typo')).toMatch(
      /no znode \/typo\.?\n(.*effect.*\n)?.*Check the path with `ls`\.\n$/,
    );
    expect(await stderrOf(command, '/ty*')).toContain('no wildcards');
  }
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

test('the shell and `txn` warn if JSON data has lost its quotes', async () => {
  const { stderr } = await zkl(['--endpoints', site.endpoint], { stdin: 'put /json {"a":1}\n' });
  expect(stderr).toContain('leaves {a:1}');
  expect(await site.dump('/json')).toEqual({ '.': '{a:1}' });
  expect(await stderrOf('txn', 'set /json {"a":2}')).toContain('leaves {a:2}');
});
