// `zkl history` and `zkl export`, from the servers and from a directory of `zkl backup follow`.
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from '@zkl/client-sdk';
import { backupSource, saveBackup } from '@zkl/client-sdk/backup';
import { followCluster } from '@zkl/server/backup';
import { expect, it } from 'vitest';
import { fileWith, hashOf, tokenOf } from '../auth/support.ts';
import { runInProcess, startSite } from '../cli/transfer/transfer-site.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { clientOf } from './support.ts';

const POLICY = `callers:
${['anna', 'deploy'].map((name) => `  ${name}: { token: "${hashOf(tokenOf(name))}" }`).join('\n')}
cluster:
  - { to: anna, allow: [operate] }
grants:
  - { to: anna, path: /, allow: [admin] }
  - { to: deploy, path: /, allow: [read, write] }
`;

/** Runs a continuous backup into `directory` until it has caught up with the cluster. */
async function catchUp(client: Client, directory: string): Promise<void> {
  const abort = new AbortController();
  const onEvent = ({ kind }: { readonly kind: string }): void => void (kind === 'following' && abort.abort());
  await followCluster(backupSource(client), directory, { pollMs: 5, signal: abort.signal, onEvent });
}

const hex = (zxid: bigint): string => `0x${zxid.toString(16)}`;

it('the history in a backup lists every version with its caller after 200,000 other changes, and can undo a delete', async () => {
  await using cleanup = new Cleanup();
  const [directory, dataFolder, port] = [
    await temporaryDirectory(cleanup),
    await temporaryDirectory(cleanup),
    await freePort(),
  ];
  const options = { dataFolder, port, auth: { policyFile: await fileWith(cleanup, POLICY) } };
  const { server } = await startServer(cleanup, options);
  const [anna, deploy] = ['anna', 'deploy'].map((name) =>
    clientOf(cleanup, port, { credentials: { token: tokenOf(name) }, messageBytesMax: 32 << 20, timeoutMs: 60_000 }),
  ) as [Client, Client];
  const tokenFile = await fileWith(cleanup, tokenOf('anna'));
  const run = (...words: string[]) => runInProcess(`127.0.0.1:${port}`, words, { tokenFile });
  await catchUp(anna, directory);

  await deploy.put('/config/pool', '10');
  await expect(deploy.set('/config/pool', 'failed', { version: 7 })).rejects.toThrow();
  const edit = await anna
    .transaction()
    .set('/config/pool', '20')
    .create('/config/lease', 'x', { ttlMs: 3_600_000 })
    .commit();
  const callersFor = async (client: Client) =>
    (await client.history('/config/pool')).versions.map(({ caller }) => caller);
  expect([await callersFor(anna), await callersFor(deploy)]).toEqual([
    ['anna', 'deploy'],
    [undefined, undefined],
  ]);
  expect((await run('history', '/config/pool')).stdout).toMatch(/anna {2}version 1 {2}"20"\n.*deploy {2}version 0/);
  const exported = (await run('export', '/config')).stdout;
  await deploy.deleteRecursive('/config');
  for (let round = 0; round < 200; round++) {
    const transaction = deploy.transaction();
    for (let use = 0; use < 500; use++) transaction.create('/lock').delete('/lock');
    await transaction.commit();
  }
  await catchUp(anna, directory);
  await server.stop();
  await startServer(cleanup, options);
  expect((await anna.history('/config/pool')).versions).toEqual([]);

  const time = expect.stringMatching(/^20.*Z$/) as string;
  expect((await run('history', '/config/pool', '--from', directory, '--json')).lines()).toMatchObject([
    { change: 'created', caller: 'deploy', value: '10', time },
    { change: 'set', caller: 'anna', value: '20', time, at: hex(edit.zxid) },
    { change: 'deleted', caller: 'deploy', time },
    { changes: 3, gaps: 0 },
  ]);
  const file = join(directory, 'config.json');
  expect((await run('export', '/config', '--from', directory, '--at', hex(edit.zxid), '--to-file', file)).code).toBe(0);
  expect((await run('import', '/config', '--from-file', file)).code).toBe(0);
  expect((await run('export', '/config')).stdout).toBe(exported);
});

it('the history in a backup can start at a zxid or a time, shows a subtree by znode, and marks a gap', async () => {
  await using cleanup = new Cleanup();
  const { client, directory, run } = await startSite(cleanup);
  const history = async (...words: string[]) =>
    (await run(['history', '/a', '--from', directory, '--json', ...words]))
      .lines()
      .slice(0, -1)
      .map(({ change, path, value, gap }) => (gap ? 'gap' : [change, path, value].join(' ').trim()));
  await client.create('/a', '0');
  await catchUp(client, directory);
  const { zxid, stat } = await client.set('/a', '1');
  await until('the clock to move', () => Date.now() > stat.mtime);
  await client.transaction().create('/a/b', 'x').create('/ab').commit();
  await client.deleteRecursive('/a');
  await catchUp(client, directory);
  expect(await history()).toEqual(['existing /a 0', 'set /a 1', 'deleted /a']);
  for (const since of [hex(zxid), new Date(stat.mtime).toISOString()]) {
    expect(await history('-R', '--since', since)).toEqual(['set /a 1', 'created /a/b x', 'deleted /a/b', 'deleted /a']);
    expect((await run(['export', '/a', '--from', directory, '--at', since])).stdout).toContain('"value": "1"');
  }

  // A full backup that starts a new chain is what the follower leaves after it has missed writes.
  const later = await client.create('/a', 'after the gap');
  await saveBackup(client, join(directory, `follow-99999999-${later.zxid.toString(16).padStart(16, '0')}.zklb`));
  expect((await history()).slice(2)).toEqual(['deleted /a', 'gap', 'existing /a after the gap']);
});

it('`history -R --since` starts at the versions that were current then, and --hide-values omits values', async () => {
  await using cleanup = new Cleanup();
  const { client, directory, run } = await startSite(cleanup);
  await client.put('/db/user', 'secret-0');
  await catchUp(client, directory);
  await client.transaction().create('/db/host', 'secret-1').create('/db/gone').commit();
  const { zxid } = await client.transaction().set('/db/host', 'secret-2').delete('/db/gone').commit();
  await client.set('/db/host', 'secret-3');
  await catchUp(client, directory);
  const followed = ['/db', '-R', '--from', directory, '--since', hex(zxid)];
  expect((await run(['history', ...followed, '--json'])).lines()).toMatchObject([
    { change: 'existing', path: '/db' },
    { change: 'existing', path: '/db/user', value: 'secret-0' },
    { change: 'set', path: '/db/host', value: 'secret-2' },
    { change: 'set', path: '/db/host', value: 'secret-3' },
    { changes: 1 },
  ]);
  for (const words of [followed, [...followed, '--json'], ['/db/host'], ['/db/host', '--json']]) {
    const { stdout } = await run(['history', ...words, '--hide-values']);
    expect([stdout.includes(hex(zxid)), stdout.includes('secret')]).toEqual([true, false]);
  }
  expect((await run(['history', '/db/host'])).stderr).toContain('the right observe');
});

it('an export with --at and --all-counters restores an empty queue without reusing its numbers', async () => {
  await using cleanup = new Cleanup();
  const { client, directory, run } = await startSite(cleanup);
  const enqueue = async () => (await client.create('/app/queue/job-', '', { sequential: true })).path;
  await client.put('/app/queue', '');
  for (let job = 0; job < 3; job++) await client.delete(await enqueue());
  const at = hex((await client.get('/app')).zxid);
  await catchUp(client, directory);
  const file = join(await temporaryDirectory(cleanup), 'app.json');
  for (const from of [[], ['--from', directory]]) {
    await client.deleteRecursive('/app');
    await run(['export', '/app', ...from, '--at', at, '--all-counters', '--to-file', file]);
    expect((await run(['import', '/app', '--prune', '--from-file', file])).code).toBe(0);
    expect(await enqueue()).toBe('/app/queue/job-0000000003');
  }
});

it('znodes can be exported from a single backup file, and unusable input is explained', async () => {
  await using cleanup = new Cleanup();
  const { client, directory, run } = await startSite(cleanup);
  await client.put('/a/b', 'x');
  const file = join(directory, 'one.zklb');
  await saveBackup(client, file);
  expect((await run(['export', '/a', '--from', file])).stdout).toBe((await run(['export', '/a'])).stdout);
  await writeFile(join(directory, 'other'), 'no backup');
  for (const [words, message] of [
    [['history', '/a', '--from', file], 'not a directory that `zkl backup follow` has written'],
    [['history', '/a', '--since', '09:30'], 'it has no date'],
    [['export', '/none', '--from', file], 'there was no znode /none'],
    [['export', '/a', '--from', file, '--at', 'yesterday'], '--at yesterday: give a time with its zone'],
    [['export', '/a', '--at', '2026-03-14T09:30Z'], 'there was no znode /a'],
    [['export', '/a', '--from', join(directory, 'other')], 'other'],
  ] as const) {
    const { code, stdout, stderr } = await run(words);
    expect([code > 0, stdout, stderr]).toEqual([true, '', expect.stringContaining(message)]);
  }
});

it('a chroot applies to a backup as it does to the cluster', async () => {
  await using cleanup = new Cleanup();
  const { client, directory, endpoint } = await startSite(cleanup);
  const run = (...words: string[]) => runInProcess(`zkl://${endpoint}/shop`, words);
  await client.transaction().create('/a', 'outside').create('/shop').create('/shop/a', 'old').commit();
  await catchUp(client, directory);
  await run('set', '/a', 'new');
  await catchUp(client, directory);
  for (const path of ['/', '/a']) {
    const { stdout } = await run('export', path, '--from', directory);
    expect(stdout).toContain('"value": "new"');
    expect(stdout).toBe((await run('export', path)).stdout);
    const lines = (await run('history', path, '-R', '--from', directory, '--json')).lines();
    expect(lines.filter(({ value }) => value)).toMatchObject(['old', 'new'].map((value) => ({ path: '/a', value })));
  }
});

it('`undo --by` takes the authors from a followed directory, and the later changes from the servers', async () => {
  await using cleanup = new Cleanup();
  const { client, directory, run, dump } = await startSite(cleanup);
  await client.transaction().create('/a').create('/a/b', 'old').create('/a/c', 'old').commit();
  await catchUp(client, directory);
  await using culprit = await client.session();
  await culprit.transaction().delete('/a/b').set('/a/c', 'wrong').commit();
  await catchUp(client, directory);
  await client.set('/a/c', 'corrected');
  const { stderr } = await run(['history', '/a', '-R', '--from', directory]);
  const [, at = '', to = '', by = ''] =
    /1 set, 1 deleted .* --at (\S+) --to (\S+) --by (\S+)/.exec(stderr) ?? expect.fail(stderr);
  expect(by).toBe(hex(culprit.id));
  expect((await run(['undo', '/a', '--from', directory, '--at', at, '--to', to, '--by', by])).code).toBe(4);
  expect(await dump('/a')).toEqual({ '.': null, b: 'old', c: 'corrected' });
});
