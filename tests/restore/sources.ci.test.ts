// Tests the sources of a restore, and restores up to a zxid or a time.
import { cp, mkdir, readdir, readFile, rm } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient } from '@connectrpc/connect';
import { SessionService } from '@zkl/protocol';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { ERROR, requests } from '@zkl/zookeeper/testing';
import { describe, it } from 'vitest';
import { dump } from '../../packages/state-machine/src/testing/dump.ts';
import { startGuarded, transportOf } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { endOf, ServerProcess, zklServer } from '../support/server-process.ts';
import { storeJob } from '../support/stored-job.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { openSession } from '../zookeeper/harness.ts';
import { contentsOf, Site } from './support.ts';

const packages = fileURLToPath(new URL('../../packages/', import.meta.url));

describe.concurrent('a restore', () => {
  it('a restore from a data directory of release 0.1 keeps all znodes but the ephemeral ones', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1, { clusterId: 'recorded' });
    await cp(join(packages, 'log-store/testdata/releases/0.1/data'), site.path(1), { recursive: true });
    const before = await contentsOf(site.path(1));
    const report = await site.restore(1, site.path(1));
    expect(report).toMatchObject({ level: 1, parentHistory: undefined });
    expect(await contentsOf(report.oldDataFolder!)).toEqual(before);
    expect(await readFile(join(site.path(1), 'meta'), 'utf8')).toContain('format 2');
    const recorded = new ZnodeStateMachine();
    await recorded.restore(
      (async function* () {
        yield await readFile(join(packages, 'state-machine/testdata/releases/0.1/snapshot.bin'));
      })(),
    );
    const lasting = [...dump(recorded)].filter(([, { stat }]) => stat.ephemeralOwner.counter === 0);
    expect(report).toMatchObject({ znodes: lasting.length, sessionsEnded: recorded.sessionCount });
    await site.serve([1], { timing: { emptyContainerMs: PATIENCE_MS } });
    const client = site.client();
    for (const [path, { data, stat }] of lasting) {
      const found = await client.get(path);
      expect([found.data && [...found.data], found.stat.version]).toEqual([data, stat.version]);
    }
  });

  it.for([false, true])('a restore warns about scheduled jobs only if it has some: %s', async (hasJob, { expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await site.serve([1]);
    if (hasJob) await storeJob(site.client(), '/mail');
    await site.stop();
    const { warnings } = await site.restore(1, site.path(1));
    expect(warnings.some((warning) => warning.startsWith('Scheduled jobs'))).toBe(hasJob);
  });

  it.for([
    { size: 1, level: 2 },
    { size: 2, level: 3 },
  ])('a restore from feature level 2 into a cluster of $size has level $level', async ({ size, level }, { expect }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, size);
    const { server } = await startGuarded(cleanup, { dataFolder: site.path('old'), dependencies: { levelMax: 2 } });
    await server.stop();
    expect(await site.restore(1, site.path('old'))).toMatchObject({ level });
    await site.serve(site.ids);
    expect(await site.list()).toEqual(['/top']);
  });

  it('a restore from feature level 8 keeps the level and the ACLs, from a log and from a snapshot', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    const zookeeper = { enabled: true };
    const acl = [{ permissions: 1, scheme: 'ip', id: '127.0.0.0/8' }];
    await site.serve([1], { dataFolder: site.path('old'), zookeeper });
    await (await openSession(cleanup, site.members[1]!)).client.call(requests.create('/kept', '', { acl }));
    // The second backup is of the restored server, which starts from a snapshot.
    for (const dataFolder of [site.path('first'), site.path('second')]) {
      const backup = await site.backup(`${basename(dataFolder)}.zklb`);
      await site.stop();
      expect(await site.restore(1, backup, { dataFolder })).toMatchObject({ level: 8 });
      expect(await readFile(join(dataFolder, 'meta'), 'utf8')).toContain('format 9\n');
      await site.serve([1], { dataFolder, zookeeper });
      const { client } = await openSession(cleanup, site.members[1]!);
      expect(await client.call(requests.getAcl('/kept'))).toMatchObject({ acl });
      expect((await client.send(requests.setData('/kept', 'x'))).error).toBe(ERROR.noAuth);
    }
  });

  it.for(['followFolder', 'dataFolder'])(
    'a restore from a %s can stop at a zxid or a time',
    async (kind, { expect }) => {
      await using cleanup = new Cleanup();
      const site = await Site.of(cleanup, 1, { limits: { snapshotEveryBytes: 65_536 } });
      const from = site.path('source');
      const holds = async (suffix: RegExp) => (await readdir(from).catch(() => [])).filter((name) => suffix.test(name));
      await site.serve([1], kind === 'dataFolder' ? { dataFolder: from } : {});
      const command = [
        process.env['CLI_PROGRAM_UNDER_TEST']!,
        '--endpoints',
        site.members[1]!,
        'backup',
        'follow',
        from,
      ];
      const follower = kind === 'followFolder' ? new ServerProcess(cleanup, [process.execPath, ...command]) : undefined;
      if (follower) await until('its first backup', async () => (await holds(/\.zklb$/)).length > 0);
      const client = site.client();
      // These two writes are sent together, so they are in one block.
      const [a, b] = await Promise.all([client.create('/a'), client.create('/b')]);
      await until('a later time', () => Date.now() > b.stat.ctime);
      await client.create('/c', 'c'.repeat(100_000));
      if (!follower) await until('a snapshot', async () => (await holds(/^snapshot.*zkl$/)).length > 0);
      await client.create('/d', 'the very last');
      const isFollowed = async (): Promise<boolean> => {
        const files = await Promise.all((await holds(/./)).map((name) => readFile(join(from, name)).catch(() => '')));
        return files.some((bytes) => bytes.includes('the very last'));
      };
      await until('the last write', isFollowed);
      follower?.child.kill('SIGKILL');
      await follower?.ended;
      await site.kill();

      const before = await contentsOf(from);
      const { stdout } = await endOf(zklServer(cleanup, 'inspect', '--records', from));
      expect(stdout).toMatch(new RegExp(`0x${a.stat.czxid.toString(16)}  20.*create  "/a"`));
      const found: string[] = [];
      for (const end of [a.stat.czxid, new Date(b.stat.ctime), new Date()]) {
        const onProgress = (step: string): void =>
          void (step.includes('--until has no effect') && found.push('warned'));
        expect((await site.restore(1, from, { until: end, onProgress })).source.kind).toBe(kind);
        await site.serve([1]);
        found.push((await site.list()).join(' '));
        await site.kill();
      }
      expect(found).toEqual(['/a', '/a /b', 'warned', '/a /b /c /d']);
      for (const end of ['0x900000001', '2001-01-01T00:00Z']) {
        await expect(site.restore(1, from, { until: end })).rejects.toMatchObject({ code: 'CONFIGURATION' });
      }
      expect(await contentsOf(from)).toEqual(before);
    },
  );

  it('a restore from a directory takes the newest backup, and picks an epoch above all that it finds', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await mkdir(site.path('backups/lost+found'), { recursive: true });
    await site.serve([1]);
    const older = await site.backup('backups/z.zklb');
    await site.wipe([1]);
    const first = await site.restore(1, older);
    expect(first.warnings).toEqual([]);
    await site.serve([1]);
    const newer = await site.create('/a').then(() => site.backup('backups/a.zklb'));
    await site.wipe([1]);
    expect((await site.restore(1, older, { afterEpoch: 0 })).epoch).toBeGreaterThan(first.epoch + 65_536);
    const last = await site.restore(1, site.path('backups'), { afterEpoch: 2_000_000_000 });
    expect(last).toMatchObject({ source: { path: newer }, warnings: [expect.stringContaining('53 bits')] });
    await site.serve([1]);
    await using client = site.client();
    const session = await client.session();
    const { stat } = await session.create('/mine', null, { mode: 'ephemeral' });
    expect(stat.czxid >> 32n).toBeGreaterThan(2_000_065_536n);
    await session.close();
    expect(await site.list()).toEqual(['/a']);

    await site.wipe([1]);
    await site.serve([1]);
    await site.backup('backups/begun-anew.zklb');
    await rm(newer);
    await expect(site.restore(1, site.path('backups'))).rejects.toThrow(`does not continue ${older}`);
    await site.kill();
    const again = await site.restore(1, older);
    expect(again.warnings).toEqual(first.warnings);
    expect((await site.restore(1, older, { afterEpoch: again.epoch })).warnings).toEqual([]);
  });

  it('a restore ends hundreds of sessions, and still records the original cluster UUID when it is repeated in place', async ({
    expect,
  }) => {
    await using cleanup = new Cleanup();
    const site = await Site.of(cleanup, 1);
    await site.serve([1]);
    const sessions = createClient(
      SessionService,
      transportOf(cleanup, Number(site.members[1]!.split(':')[1]), 'gRPC', undefined),
    );
    for (let i = 0; i < 6; i++)
      await Promise.all(
        Array.from({ length: 50 }, () => sessions.open({ secretHash: new Uint8Array(32), timeoutMs: PATIENCE_MS })),
      );
    await site.kill();
    const [first, second] = [await site.restore(1, site.path(1)), await site.restore(1, site.path(1))];
    expect(first).toMatchObject({ sessionsEnded: 300, parentHistory: expect.any(String) as string });
    expect(first.warnings).toEqual([]);
    expect(second).toMatchObject({ sessionsEnded: 0, parentHistory: first.parentHistory });
    expect(second.oldDataFolder).toBe(site.path('1/before-restore-2'));
  });
});
