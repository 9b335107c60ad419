import { readdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { firstSeed } from '@zkl/dev-tools/seeds';
import { createClient } from '@zkl/client-sdk';
import { listChanges } from '@zkl/client-sdk/internal/tools';
import { compareZxids, LEVEL_OF_ZOOKEEPER } from '@zkl/wire';
import { CREATE_FLAGS, requests } from '@zkl/zookeeper/testing';
import { describe, expect, it } from 'vitest';
import { sessionPassword } from '../../packages/zookeeper/src/import/ephemeral-owner.ts';
import { encodeLog, numbered, txn, zxid } from '../../packages/zookeeper/src/testing/test-snapshots-and-logs.ts';
import { Cleanup, temporaryDirectory } from '../support/cleanup.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { NEVER_MS } from '../support/until.ts';
import { openSession, startZklServer, tryConnect } from './harness.ts';
import { randomWrites, readTree, runImport, sendWrites, SESSION, smallSource } from './import-support.ts';
import { hasZooKeeper, startZooKeeper } from './real-zookeeper.ts';

describe('the import of ZooKeeper data', () => {
  it('an import ends the ZooKeeper sessions, and waits for the longest session timeout', async () => {
    await using cleanup = new Cleanup();
    const server = { port: 0, dataFolder: await temporaryDirectory(cleanup) };
    const source = await smallSource(cleanup, { timeoutMs: NEVER_MS });
    const waiting = new AbortController();
    const onProgress = (step: string): void => void (step.startsWith('Waiting') && waiting.abort(new Error(step)));
    await expect(runImport(server, source, { wait: true, signal: waiting.signal, onProgress })).rejects.toThrow(
      /^Waiting (?:5\d\d|600) s.* safe to interrupt.* --keep-sessions/,
    );

    const report = await runImport(server, source);
    expect(report).toMatchObject({
      znodes: 1,
      sessionsEnded: 1,
      sessionsKept: 0,
      level: LEVEL_OF_ZOOKEEPER,
      warnings: [],
    });
    const { address } = await startZklServer(cleanup, server);
    const { client } = await openSession(cleanup, address);
    expect(await client.call(requests.getChildren('/'))).toEqual(['zookeeper']);
    expect((await tryConnect(cleanup, address, { session: SESSION })).connected?.timeoutMs).toBe(0);
  });

  it('the change history does not show the id of a kept session, which gives away its password', async () => {
    await using cleanup = new Cleanup();
    const server = { port: 0, dataFolder: await temporaryDirectory(cleanup) };
    await runImport(server, await smallSource(cleanup, { timeoutMs: NEVER_MS }), { keepSessions: true });
    const { address } = await startZklServer(cleanup, server);
    const { client } = await openSession(cleanup, address, { session: SESSION, password: sessionPassword(SESSION) });
    await client.call(requests.create('/written', ''));
    const reader = cleanup.use(createClient({ endpoints: [address] }));
    const { changes } = await listChanges(reader, '/written', (await reader.get('/')).zxid, () => true, {});
    expect(changes).toHaveLength(1);
    expect([0n, (BigInt(SESSION.epoch) << 32n) | BigInt(SESSION.counter)]).not.toContain(changes[0]!.author);
  });
});

describe('zkl-server import', () => {
  it('`zkl-server import` reads separate snapshot and log directories, and exits with 4 if files are missing', async () => {
    await using cleanup = new Cleanup();
    const [snapshots, logs] = [await smallSource(cleanup), await temporaryDirectory(cleanup)];
    await rename(join(snapshots, 'version-2', 'log.300000001'), join(logs, 'log.300000001'));
    const flags = [
      '--keep-sessions',
      '--zookeeper-enabled',
      '--port',
      '0',
      '--data-dir',
      await temporaryDirectory(cleanup),
    ];
    const { code, stdout, stderr } = await endOf(zklServer(cleanup, 'import', snapshots, logs, ...flags));
    expect(code).toBe(0);
    expect(stdout).toMatch(/^Imported into .*last write +0x300000001.*sessions kept +1.*password.*Next steps/s);
    expect(stderr).not.toContain('\r');

    await writeFile(join(logs, 'log.300000003'), encodeLog(numbered(zxid(3, 3), [txn.error()])));
    expect(await endOf(zklServer(cleanup, 'import', snapshots, logs, ...flags))).toMatchObject({
      code: 4,
      stderr: expect.stringMatching(
        /DAMAGE: the transactions between 0x300000001 and 0x300000003 are missing/,
      ) as string,
    });
  });
});

describe.skipIf(!hasZooKeeper)('the import of a real ZooKeeper', () => {
  it("the import of a ZooKeeper that was killed during writes equals that server's state after a restart", async () => {
    await using cleanup = new Cleanup();
    const config = { snapCount: 100, maxSessionTimeout: NEVER_MS, 'znode.container.checkIntervalMs': NEVER_MS };
    const zookeeper = await startZooKeeper(cleanup, { config });
    const server = {
      port: zookeeper.port(),
      dataFolder: await temporaryDirectory(cleanup),
      timing: { emptyContainerMs: NEVER_MS },
    };
    const seed = firstSeed();
    const writes = randomWrites(seed);
    const [closed, kept] = [
      await openSession(cleanup, zookeeper.connectString),
      await openSession(cleanup, zookeeper.connectString, { timeoutMs: 100_001 }),
    ];
    await sendWrites(closed.client, writes, 500);
    await kept.client.call(requests.create('/lock', '', { flags: CREATE_FLAGS.ephemeral }));
    await expect(runImport(server, zookeeper.dataDir())).rejects.toThrow(
      `ZooKeeper is still running at ${zookeeper.connectString}`,
    );
    await Promise.all([sendWrites(kept.client, writes, 1_000), closed.client.call(requests.closeSession())]);
    const some = sendWrites(kept.client, writes, 300);
    void sendWrites(kept.client, writes, 2_000);
    await some;
    await zookeeper.kill();
    expect((await readdir(join(zookeeper.dataDir(), 'version-2'))).length).toBeGreaterThan(5);

    const { warnings } = await runImport(server, zookeeper.dataDir(), { keepSessions: true });
    expect(
      warnings.filter((warning) => !/password|older snapshot|stopped while writing|padding/.test(warning)),
      `seed ${seed}`,
    ).toEqual([]);
    await zookeeper.start();
    const { address } = await startZklServer(cleanup, { ...server, port: 0 });
    const resume = { ...kept.connected, lastSeen: kept.client.lastZxid };
    const [real, imported] = [
      await openSession(cleanup, zookeeper.connectString, resume),
      await openSession(cleanup, address, resume),
    ];
    const expected = await readTree(real.client);
    expect(Object.keys(expected).length).toBeGreaterThan(50);
    expect(await readTree(imported.client), `seed ${seed}`).toEqual(expected);

    const next = requests.create2('/r/next-', '', { flags: CREATE_FLAGS.sequential });
    const [inZooKeeper, inZkl] = [await real.client.call(next), await imported.client.call(next)];
    expect(inZkl.path).toBe(inZooKeeper.path);
    expect(compareZxids(inZkl.stat.czxid, inZooKeeper.stat.czxid)).toBeGreaterThan(0);
    await imported.client.call(requests.closeSession());
    const { client } = await openSession(cleanup, address);
    expect(await client.call(requests.getChildren('/'))).not.toContain('lock');
  });

  it('the import of a ZooKeeper that was killed as it created a log file has every write', async () => {
    await using cleanup = new Cleanup();
    const zookeeper = await startZooKeeper(cleanup);
    const { client } = await openSession(cleanup, zookeeper.connectString);
    await client.call(requests.create('/r', 'the last write'));
    await zookeeper.kill();
    // The session and the znode have the zxids 1 and 2.
    await writeFile(join(zookeeper.dataDir(), 'version-2', 'log.3'), '');

    const server = { port: 0, dataFolder: await temporaryDirectory(cleanup) };
    await runImport(server, zookeeper.dataDir());
    await zookeeper.start();
    const { address } = await startZklServer(cleanup, server);
    const [real, imported] = [await openSession(cleanup, zookeeper.connectString), await openSession(cleanup, address)];
    const expected = await readTree(real.client);
    expect(Object.keys(expected)).toContain('/r');
    expect(await readTree(imported.client)).toEqual(expected);
  });
});
