import { lstat, readdir, rename, readFile, stat, symlink, utimes, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { backupSource, saveBackup } from '@zkl/client-sdk/backup';
import { loadBackup, verifyBackup } from '@zkl/server/backup';
import { startTestCluster } from '@zkl/testing';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { POLICY, startGuarded, tokenOf } from '../auth/support.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import { addBulk, clientOf, SHORT_LOG, stallingStream, textIn, zxidOf } from './support.ts';

let cleanup: Cleanup;
let folder: string;
let file: string;
beforeEach(async () => {
  cleanup = new Cleanup();
  folder = await temporaryDirectory(cleanup);
  file = join(folder, 'orders.zklb');
});
afterEach(() => cleanup[Symbol.asyncDispose]());

describe('saving a backup', () => {
  it.each([0, 1])(
    'a backup at feature level %i has the last write, with no snapshot, a new one or an old one',
    async (levelMax) => {
      const limits = { valueBytesMax: 2_048 };
      await using cluster = await startTestCluster({
        servers: 1,
        server: { limits },
        surroundings: () => ({ levelMax }),
      });
      const client = cluster.client();
      await until('the level', async () => (await client.cluster.level()).level === levelMax);
      await client.create('/a', '');
      for (const [round, fresh] of [false, true, false].entries()) {
        await client.set('/a', `${round}`);
        const saved = await saveBackup(client, file, { fresh });
        const { digest, history } = cluster.server(1).status!;
        expect(saved).toMatchObject({ hasLog: !fresh, digest });
        expect(await textIn(file, '/a')).toBe(`${round}`);
        const { rules } = (await loadBackup(file)).state;
        expect(rules).toMatchObject({ level: levelMax, limits, historyId: Uint8Array.from(history.id!) });
      }
      expect((await stat(file)).mode & 0o777).toBe(0o600);
    },
  );

  it('a backup is read from a follower, but never from one that is cut off', async () => {
    await using cluster = await startTestCluster({ server: { timing: { electionTimeoutMs: 1_500 } } });
    const client = cluster.client();
    const { serverId } = await saveBackup(client, file);
    const leader = await cluster.leader();
    expect(serverId).not.toBe(leader.id);
    const before = await readFile(file);
    cluster.isolate(serverId);
    await cluster.client({ of: [leader.id] }).create('/late', 'here');
    const stale = saveBackup(cluster.client({ server: serverId }), file, { timeoutMs: 300 });
    await expect(stale).rejects.toMatchObject({ retryable: true });
    expect(await readFile(file)).toEqual(before);
    expect((await saveBackup(client, file, { timeoutMs: 1_000 })).serverId).not.toBe(serverId);
    expect(await textIn(file, '/late')).toBe('here');
    expect(await readdir(folder)).toEqual(['orders.zklb']);
  });

  it('a server with a full disk can still serve a backup', async () => {
    await using cluster = await startTestCluster({ servers: 1, surroundings: () => ({ levelMax: 0 }) });
    const client = cluster.client();
    await client.create('/a', 'kept');
    cluster.server(1).failDisk('ENOSPC');
    expect(await saveBackup(client, file, { fresh: true })).toMatchObject({ hasLog: true });
    expect(await textIn(file, '/a')).toBe('kept');
  });

  it('a backup is complete or fails if the server replaces its snapshot and purges its log meanwhile', async () => {
    const dataFolder = join(folder, 'data');
    const { server } = await startServer(cleanup, { dataFolder, limits: SHORT_LOG });
    const client = clientOf(cleanup, server.address.port);
    await addBulk(client, 6);
    const dataFiles = async () => (await readdir(dataFolder)).filter((name) => name.endsWith('.zkl'));
    const replaceAll = async (): Promise<void> => {
      const old = await dataFiles();
      await until('all files to be replaced', async () => {
        await client.set('/bulk-0', new Uint8Array(1 << 18));
        return (await dataFiles()).every((name) => !old.includes(name));
      });
    };
    const { zxid } = await client.set('/bulk-0', 'before');
    const stream = stallingStream(replaceAll);
    await saveBackup(client, stream);
    await stream.saveAs(file);
    expect(await textIn(file, '/bulk-0', { zxid: zxidOf(zxid) })).toBe('before');

    await saveBackup(client, file, { fresh: true });
    await client.set('/bulk-0', 'only in the log');
    await expect(saveBackup(client, stallingStream(replaceAll), { fresh: false })).rejects.toThrow(
      'the log was purged',
    );
  });

  it('a backup makes the server take a new snapshot if the start of its existing one is damaged', async () => {
    const dataFolder = join(folder, 'data');
    const { server } = await startServer(cleanup, { dataFolder });
    const client = clientOf(cleanup, server.address.port);
    await client.create('/a', 'rotten');
    await saveBackup(client, file, { fresh: true });
    const name = (await readdir(dataFolder)).find((each) => each.startsWith('snapshot-'))!;
    const bytes = await readFile(join(dataFolder, name));
    bytes[bytes.indexOf('rotten')]! ^= 1;
    await writeFile(join(dataFolder, name), bytes);
    await client.create('/b', '');
    expect(await saveBackup(client, file)).toMatchObject({ hasLog: false });
    expect(await textIn(file, '/a')).toBe('rotten');
  });

  it('a server serves one backup at a time, and is free again after a failure or an abort', async () => {
    await using cluster = await startTestCluster({ servers: 1 });
    const client = cluster.client();
    await addBulk(client, 2);
    const second = stallingStream(() => saveBackup(client, file, { timeoutMs: 500 }));
    await expect(saveBackup(client, second)).rejects.toMatchObject({ code: 'THROTTLED' });
    const abort = new AbortController();
    const stuck = stallingStream(() => new Promise(() => abort.abort()));
    const options = { signal: abort.signal, timeoutMs: 3_000 };
    await expect(saveBackup(client, stuck, options)).rejects.toMatchObject({ code: 'ABORTED' });
    expect(await saveBackup(client, file, { timeoutMs: 3_000 })).toMatchObject({ znodes: 3 });
  });

  it('a backup needs its grants until the last page, and appears in the log and the metrics', async () => {
    const guarded = await startGuarded(cleanup);
    const client = clientOf(cleanup, guarded.server.address.port, { credentials: { token: tokenOf('ops') } });
    const sentAt = async () => Number(/^zkl_backup_sent_timestamp_seconds\S* (.*)/m.exec(await guarded.metrics())?.[1]);
    await addBulk(client, 2);
    expect(await sentAt()).toBe(0);
    const startedS = Date.now() / 1_000;
    await saveBackup(client, file);
    expect(await sentAt()).toBeGreaterThanOrEqual(startedS);
    expect(await verifyBackup(file)).toMatchObject([{ head: { level: 8 }, digest: guarded.server.status().digest }]);
    const narrowed = stallingStream(() => guarded.setPolicy(POLICY.replace('ops, path: /,', 'ops, path: /top,')));
    await expect(saveBackup(client, narrowed)).rejects.toThrow(/NO_AUTH.*needs read/);
    expect(guarded.events('backup_sent')).toMatchObject([{ caller: 'ops' }]);
    const log = backupSource(client).readLog({ history: undefined, after: 0n }, new AbortController().signal);
    await expect(log).rejects.toThrow(/NO_AUTH.*needs read/);
  });
});

describe('the destination of a backup', () => {
  it("saving with `keep` prunes only the cluster's own old backups and `.part` files", async () => {
    await using cluster = await startTestCluster({ servers: 1 });
    await using namesake = await startTestCluster({ servers: 1 });
    const client = cluster.client();
    await namesake.client().create('/other', '');
    const foreign = basename((await saveBackup(namesake.client(), folder)).path!);
    const save = async (round: number, keep?: number): Promise<string> => {
      await client.create(`/${round}`, '');
      return basename((await saveBackup(client, folder, { keep })).path!);
    };
    const first = await save(0);
    const others = [`${first}.gpg`, 'orders.zklb', 'zkl.000000000000.part'];
    for (const name of [...others, 'zkl.111111111111.part']) await writeFile(join(folder, name), '');
    await utimes(join(folder, 'zkl.111111111111.part'), 1, 1);
    const kept = [await save(1, 2), await save(2, 2)];
    expect((await readdir(folder)).sort()).toEqual([foreign, ...others, ...kept].sort());
    await cluster.server(1).kill();
    await expect(saveBackup(client, folder, { keep: 1, timeoutMs: 100 })).rejects.toMatchObject({ retryable: true });
    expect(await readdir(folder)).toHaveLength(6);
  });

  it('saving with `keep` prunes the oldest state, although a clock that was ahead named it', async () => {
    await using cluster = await startTestCluster({ servers: 1 });
    const client = cluster.client();
    const first = (await saveBackup(client, folder)).path!;
    const misdated = first.replace(/\d{8}T(?=\d{6}Z-)/, '29991231T');
    await rename(first, misdated);
    await client.create('/a');
    await saveBackup(client, folder);
    await client.create('/b');
    expect((await saveBackup(client, folder, { keep: 2 })).removed).toEqual([misdated]);
  });

  it('saving a backup keeps a symlink, and rejects a destination that does not fit the options', async () => {
    await using cluster = await startTestCluster({ servers: 1 });
    const client = cluster.client();
    const link = join(folder, 'link');
    await writeFile(file, '');
    await symlink(file, link);
    const { bytes } = await saveBackup(client, link);
    expect([(await lstat(link)).isSymbolicLink(), (await stat(file)).size]).toEqual([true, bytes]);
    await expect(saveBackup(client, file, { keep: 7 })).rejects.toThrow('keep needs a directory');
    await expect(saveBackup(client, folder, { keep: 0 })).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
    await expect(saveBackup(client, '')).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
  });
});
