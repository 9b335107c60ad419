import { readdir, readFile, rm, stat, truncate, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Client } from '@zkl/client-sdk';
import { backupSource } from '@zkl/client-sdk/backup';
import { restoreServer } from '@zkl/server';
import { followCluster, loadBackup, verifyBackup, type FollowEvent, type FollowOptions } from '@zkl/server/backup';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { freePort } from '../support/ports.ts';
import { until } from '../support/until.ts';
import { clientOf, SHORT_LOG, textIn, zxidOf } from './support.ts';

let cleanup: Cleanup;
let folder: string;
beforeEach(async () => {
  cleanup = new Cleanup();
  folder = await temporaryDirectory(cleanup);
});
afterEach(() => cleanup[Symbol.asyncDispose]());

async function start(limits = {}) {
  const dataFolder = await temporaryDirectory(cleanup);
  const { server } = await startServer(cleanup, { dataFolder, limits, port: await freePort() });
  const client = clientOf(cleanup, server.address.port, { messageBytesMax: 32 << 20, timeoutMs: 60_000 });
  await client.create('/a', 'first');
  return { server, client, dataFolder };
}

/** Starts a continuous backup, and resolves when it has caught up. */
async function follow(client: Client, options: Partial<FollowOptions> = {}) {
  const abort = new AbortController();
  const events: FollowEvent[] = [];
  let done: Promise<void>;
  await new Promise<void>((resolve, reject) => {
    const onEvent = (event: FollowEvent): void => {
      events.push(event);
      if (event.kind === 'following') resolve();
    };
    done = followCluster(backupSource(client), folder, { ...options, pollMs: 5, signal: abort.signal, onEvent });
    done.catch(reject);
  });
  const stop = async (): Promise<string[]> => {
    abort.abort();
    await done;
    return events.map(({ kind }) => kind);
  };
  cleanup.add(stop);
  return { stop, saves: () => events.filter(({ kind }) => kind === 'saved').length };
}

const catchUp = async (client: Client) => (await follow(client)).stop();
const filesOf = async (ending: string) =>
  (await readdir(folder)).sort().flatMap((name) => (name.endsWith(ending) ? join(folder, name) : []));

it('a continuous backup can be loaded at any zxid, even within a block, or at a time', async () => {
  const { client } = await start();
  await catchUp(client);
  const writes = await Promise.all(['0', '1', '2', '3'].map((text) => client.set('/a', text)));
  const timeMs = Date.now();
  await until('the clock to move', () => Date.now() > timeMs);
  const { zxid: last } = await client.delete('/a');
  expect(await catchUp(client)).toEqual(['following']);
  for (const [at, { zxid }] of writes.entries())
    expect(await textIn(folder, '/a', { zxid: zxidOf(zxid) })).toBe(`${at}`);
  expect([await textIn(folder, '/a', { timeMs }), await textIn(folder, '/a')]).toEqual(['3', 'NO_NODE']);
  expect((await loadBackup(folder, { timeMs })).latestZxid).toEqual(zxidOf(last));
  await expect(loadBackup(folder, { timeMs: 1 })).rejects.toThrow('has no earlier state');
  await expect(loadBackup(folder, { zxid: zxidOf(last + 1n) })).rejects.toThrow('has no write');
  for (const file of await filesOf('')) expect((await stat(file)).mode & 0o777).toBe(0o600);
});

it('a continuous backup hides a directory that it creates in a project from git', async () => {
  const { client } = await start();
  await writeFile(join(folder, 'package.json'), '{}');
  folder = join(folder, 'backups');
  await catchUp(client);
  expect(await readFile(join(folder, '.gitignore'), 'utf8')).toMatch(/^\*$/m);
  expect(await catchUp(client)).toEqual(['following']);
  expect(await textIn(folder, '/a')).toBe('first');
});

it('a continuous backup refetches a truncated log, and starts a new backup after corruption', async () => {
  const { client } = await start();
  await catchUp(client);
  await client.set('/a', 'second');
  await catchUp(client);
  const [log = ''] = await filesOf('.zklw');
  await truncate(log, (await stat(log)).size - 30);
  expect(await textIn(folder, '/a')).toBe('first');
  expect(await catchUp(client)).toEqual(['following']);
  expect(await textIn(folder, '/a')).toBe('second');
  const bytes = await readFile(log);
  bytes[bytes.length - 30]! ^= 1;
  await writeFile(log, bytes);
  expect(await catchUp(client)).toEqual(['gap', 'saved', 'following']);
  expect(await textIn(folder, '/a')).toBe('second');
  await expect(verifyBackup(folder)).rejects.toThrow(`${log} is damaged in bytes`);
});

it('loading a continuous backup with a torn last write names the last intact zxid', async () => {
  const { client } = await start();
  await catchUp(client);
  const { zxid } = await client.set('/a', 'synced');
  await catchUp(client);
  await client.set('/a', 'torn'.repeat(2_000));
  await catchUp(client);
  const [log = ''] = await filesOf('.zklw');
  await writeFile(log, (await readFile(log)).fill(0, 4_096));
  await expect(loadBackup(folder)).rejects.toThrow(`--until 0x${zxid.toString(16)}`);
  expect(await textIn(folder, '/a', { zxid: zxidOf(zxid) })).toBe('synced');
});

it('a continuous backup resumes after the server purged its log, and reports the gap', async () => {
  const { client, dataFolder } = await start(SHORT_LOG);
  await catchUp(client);
  const { zxid } = await client.set('/a', 'missed');
  await until('the log to be purged', async () => {
    await client.set('/a', new Uint8Array(1 << 18));
    return (await readdir(dataFolder)).every((name) => !/^log-0+[12]\./.test(name));
  });
  await client.set('/a', 'last');
  expect(await catchUp(client)).toEqual(['gap', 'saved', 'following']);
  expect(await verifyBackup(folder)).toHaveLength(2);
  expect(await textIn(folder, '/a')).toBe('last');
  await expect(loadBackup(folder, { zxid: zxidOf(zxid) })).rejects.toThrow('has no log between');
});

it('a continuous backup keeps `keep` backups with a gapless log, and a missing file is detected', async () => {
  const { client, server } = await start();
  const follower = await follow(client, { keep: 3, everyBytes: 4_096 });
  await until('six backups', async () => {
    await client.set('/a', new Uint8Array(2_048));
    return follower.saves() >= 6;
  });
  expect(await follower.stop()).not.toContain('gap');
  expect(await filesOf('.zklb')).toHaveLength(3);
  const logs = await filesOf('.zklw');
  expect(logs.length).toBeLessThanOrEqual(4);
  await catchUp(client);
  expect(await verifyBackup(folder)).toMatchObject([{ digest: server.status().digest }]);
  await rm(logs[1]!);
  await expect(verifyBackup(folder)).rejects.toThrow(/the log between .* is missing/);
});

it('a continuous backup continues after the cluster is restored, even twice from the same backup', async () => {
  const { client, dataFolder, ...first } = await start();
  let { server } = first;
  const options = { dataFolder, port: server.address.port };
  const follower = await follow(client);
  const [from = ''] = await filesOf('.zklb');
  const write = async (text: string): Promise<bigint> => {
    const { zxid } = await clientOf(cleanup, options.port).set('/a', text);
    await until(`"${text}" to be followed`, async () => (await textIn(folder, '/a')) === text);
    return zxid;
  };
  const undone = await write('undone');
  for (const text of ['restored', 'restored again']) {
    await server.stop();
    await restoreServer({ from, wait: false, ...options });
    ({ server } = await startServer(cleanup, options));
    await write(text);
  }
  await follower.stop();
  expect(new Set((await verifyBackup(folder)).map(({ head }) => head.history)).size).toBe(3);
  expect(await textIn(folder, '/a', { zxid: zxidOf(undone) })).toBe('undone');
});

it('a continuous backup handles the largest value that a cluster allows', async () => {
  const { client } = await start({ valueBytesMax: 16 << 20, historyBytesMax: 64 << 20 });
  await catchUp(client);
  await client.set('/a', new Uint8Array(16 << 20));
  expect(await catchUp(client)).toEqual(['following']);
  expect((await textIn(folder, '/a')).length).toBe(16 << 20);
});

it("a continuous backup refuses a directory that is in use, or has another cluster's or unrelated files", async () => {
  const { client, dataFolder } = await start();
  const follower = await follow(client);
  await expect(follow(client)).rejects.toThrow('another process is already writing backups');
  await follower.stop();
  const before = await filesOf('');
  await expect(follow((await start()).client, { keep: 1 })).rejects.toThrow('was not restored from it');
  expect(await filesOf('')).toEqual(before);
  folder = dataFolder;
  await expect(follow(client)).rejects.toThrow('contains other files');
});
