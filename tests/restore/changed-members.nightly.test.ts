// Backups and restores of a cluster whose members have changed.
import { backupSource, saveBackup } from '@zkl/client-sdk/backup';
import { restoreServer } from '@zkl/server';
import { followCluster, loadBackup, readBackupHead, verifyBackup, type FollowEvent } from '@zkl/server/backup';
import { describe, it } from 'vitest';
import { ChangingCluster, PEER_SECRET } from '../members/changing-cluster.ts';
import { Cleanup } from '../support/cleanup.ts';
import { freePort } from '../support/ports.ts';
import { endOf, zklServer } from '../support/server-process.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

describe.concurrent('after a membership change', () => {
  it('continuous backups survive a membership change, and a restore finds the new members', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 1);
    const { cluster } = changing;
    const [followed, before, after] = [cluster.path('followed'), cluster.path('a.zklb'), cluster.path('b.zklb')];
    const client = cluster.client({ timeoutMs: PATIENCE_MS });
    const early = await client.create('/early');
    await saveBackup(client, before);
    const abort = new AbortController();
    const events: FollowEvent[] = [];
    const onEvent = (event: FollowEvent): void => void events.push(event);
    const following = followCluster(backupSource(client), followed, { signal: abort.signal, pollMs: 5, onEvent });
    cleanup.add(() => (abort.abort(), following));
    await until('the first backup', () => events.some(({ kind }) => kind === 'following'));

    await changing.run(2);
    await changing.untilMembers([1], [2]);
    await until('server 2 to take over', () =>
      client.cluster.removeMembers([1]).then(
        () => true,
        () => false,
      ),
    );
    await changing.untilMembers([2]);
    await client.create('/late');
    await cluster.stop([1]);
    await client.create('/last');
    await until('the copy of the last write', async () => (await loadBackup(followed)).state.znodeCount === 4);
    abort.abort();
    await following;
    expect(await verifyBackup(followed)).toMatchObject([{ znodes: 4 }]);

    await saveBackup(client, after);
    const members = [{ id: 2, address: cluster.members[2] }];
    expect((await readBackupHead(before)).memberList).toBeUndefined();
    expect(await readBackupHead(after)).toMatchObject({ members, memberList: { list: { voters: [[2]], members } } });
    const { stdout } = await endOf(zklServer(cleanup, 'inspect', followed));
    expect(stdout).toMatch(/\nmembers from 0x\w+: voters 2; 2="127\.0\.0\.1:\d+"\n$/);

    const target = { dataFolder: cluster.path('new'), port: await freePort(), peerSecret: PEER_SECRET, wait: false };
    const running = `server 2 at ${cluster.members[2]} is still`;
    await expect(restoreServer({ ...target, from: after })).rejects.toThrow(running);
    await expect(restoreServer({ ...target, from: followed, until: early.stat.czxid })).rejects.toThrow(running);
    await expect(restoreServer({ ...target, from: cluster.path(1) })).rejects.toThrow(running);
    const joining = { serverId: 1, members: { 1: `127.0.0.1:${target.port}` }, join: [cluster.members[2]!] };
    await expect(restoreServer({ ...target, ...joining, from: before })).rejects.toThrow(
      `the server at ${cluster.members[2]} is still running`,
    );
    const { warnings } = await restoreServer({ ...target, from: before });
    expect(warnings).toContainEqual(expect.stringContaining('Servers that joined after this backup'));
  });

  it('an observer that joined can be restored as the only server, and others join it', async ({ expect }) => {
    await using cleanup = new Cleanup();
    const changing = await ChangingCluster.start(cleanup, 1);
    const { cluster } = changing;
    await cluster.client({ timeoutMs: PATIENCE_MS }).create('/kept');
    await changing.run(2);
    await changing.untilMembers([1], [2]);
    await cluster.kill();

    const advertise = cluster.members[2]!;
    const own = { dataFolder: cluster.path(2), peerSecret: PEER_SECRET, join: [cluster.members[1]!], advertise };
    const request = { ...own, from: cluster.path(2), wait: false };
    await expect(restoreServer(request)).rejects.toThrow(`add --server-id 2 --members 2=${advertise}`);
    const withoutId = { dataFolder: own.dataFolder, from: request.from, wait: false };
    await expect(restoreServer(withoutId)).rejects.toThrow(/belongs to server 2.*add --server-id 2 --members 2=/);
    const lines: string[] = [];
    const onProgress = (line: string): void => void lines.push(line);
    const { warnings } = await restoreServer({ ...request, serverId: 2, members: { 2: advertise }, onProgress });
    expect(lines[0]).toContain('Its last write, apart from membership changes, was at');
    expect(warnings).toContainEqual(expect.stringContaining('Server 2 was not a voter'));

    // The server starts with its previous options, which have no `members`.
    await changing.run(2);
    await changing.run(3);
    await changing.untilMembers([2], [3]);
    expect(await cluster.client({ timeoutMs: PATIENCE_MS }).get('/kept')).toBeDefined();
  });
});
