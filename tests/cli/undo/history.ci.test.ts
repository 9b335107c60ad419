import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createClient } from '@zkl/client-sdk';
import type { ProcessCluster } from '@zkl/cli/cluster';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { startLocalCluster } from '../../support/local-cluster.ts';
import { runInProcess } from '../transfer/transfer-site.ts';

let parent: string;
let cluster: ProcessCluster;
beforeAll(async () => {
  parent = await mkdtemp(join(tmpdir(), 'zkl-history-'));
  cluster = await startLocalCluster({ size: 1, folder: join(parent, '.zkl') });
});
afterAll(async () => {
  await cluster[Symbol.asyncDispose]();
  await rm(parent, { recursive: true });
});

const one = (...words: string[]) => runInProcess(cluster.endpoints.join(), words);

test('`history` lists earlier values, which can be read byte for byte and restored', async () => {
  const bytes = Buffer.from([0xff, 0, 0x0a]);
  const file = join(parent, 'bytes');
  await writeFile(file, bytes);
  expect((await one('create', '/config', '--from-file', file)).code).toBe(0);
  expect((await one('set', '/config', 'broken')).code).toBe(0);

  const listed = (await one('history', '/config', '--json')).lines();
  expect(listed).toMatchObject([
    { value: 'broken', stat: { version: 1 } },
    { valueBase64: bytes.toString('base64'), stat: { version: 0 } },
    { versions: 2, more: false, rememberedAfter: '0x0' },
  ]);
  const at = String(listed[1]?.at);
  expect((await one('get', '/config', '--at', at, '--json')).lines()).toMatchObject([
    { valueBase64: bytes.toString('base64') },
  ]);
  expect((await one('set', '/config', '--from-zxid', at, '--if-version', '1')).code).toBe(0);
  await using reader = createClient({ endpoints: cluster.endpoints });
  expect(Buffer.from((await reader.get('/config')).data!)).toEqual(bytes);

  const shown = await one('history', '/config', '--limit', '1');
  expect(shown.stdout).toMatch(
    /version 2 {2}3 bytes 0xff000a\nolder versions exist: see --limit; the change history has/,
  );
});

test('invalid uses of `history`, --at and --from-zxid are rejected', async () => {
  const [watching, twice, neither, gone] = await Promise.all([
    one('get', '/', '--at', '1:1', '--watch'),
    one('set', '/', 'x', '--from-zxid', '1:1'),
    one('history', 'config'),
    one('set', '/nobody', '--from-zxid', '1:1'),
  ]);
  expect([watching.code, watching.stderr]).toEqual([2, expect.stringContaining('cannot be combined')]);
  expect([twice.code, twice.stderr]).toEqual([2, expect.stringContaining('given twice')]);
  expect([neither.code, neither.stderr]).toEqual([2, expect.stringContaining('neither a path nor')]);
  expect([gone.code, gone.stderr]).toEqual([1, expect.stringContaining('NO_NODE')]);
});
