import { createClient } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.js';
import { PATIENCE_MS, until } from '../support/until.js';
import { leaderOf, startAs, startRelease } from './release-servers.js';
import { BuiltRelease, thisRelease } from './programs.js';
import { isInHistory, RELEASE_0_2, RELEASE_0_3 } from './release-source.js';

it.skipIf(!isInHistory(RELEASE_0_2.commit))(
  'the inspector works on a cluster whose other servers run release 0.2',
  async () => {
    await using cleanup = new Cleanup();
    const release = await BuiltRelease.build(RELEASE_0_2);
    cleanup.add(() => release.remove());
    const cluster = await startRelease(cleanup, release.server);
    const leader = await leaderOf(cluster);
    const upgraded = (leader % 3) + 1;
    await cluster.stop([upgraded]);
    await startAs(cluster, upgraded, thisRelease(process.env['ZKL_SERVER_PROGRAM'] as string));
    const clientOf = (id: number) =>
      cleanup.use(createClient({ endpoints: [cluster.endpoints[id - 1]!], discover: false, timeoutMs: PATIENCE_MS }));
    const [old, inspector] = [clientOf(leader), new Inspector(clientOf(upgraded))];

    const overview = await until(async () => {
      const found = await inspector.overview();
      return found.leaderId !== 0 && found.members.every(({ connected }) => connected) && found;
    });
    expect(overview.members.filter(({ serverId }) => serverId !== upgraded)).toMatchObject(
      [1, 2].map(() => ({ absence: 'earlierRelease', version: '0.2.0', status: undefined })),
    );

    // Release 0.2 ignores the client's name and the watch option `reportGaps`.
    const session = await old.session({ timeoutMs: 60_000 });
    await old.watch('/', { scope: 'subtree', reportGaps: true }).ready();
    await new Lock(session, '/lock').acquire();
    const lock = await until(async () => (await inspector.listLocks()).locks[0]);
    expect(lock.holders).toMatchObject([{ sessionId: session.id, session: { client: undefined } }]);

    await expect(inspector.endSession(session.id)).rejects.toMatchObject({
      code: 'UNIMPLEMENTED',
      outcome: 'rejected',
    });
    await expect(new Inspector(old).overview()).rejects.toMatchObject({ code: 'UNIMPLEMENTED' });
  },
  240_000,
);

it.skipIf(!isInHistory(RELEASE_0_3.commit))(
  'the list of clients names the servers that run release 0.3, and their sessions can be ended',
  async () => {
    await using cleanup = new Cleanup();
    const release = await BuiltRelease.build(RELEASE_0_3);
    cleanup.add(() => release.remove());
    const cluster = await startRelease(cleanup, release.server);
    const leader = await leaderOf(cluster);
    const upgraded = (leader % 3) + 1;
    await cluster.stop([upgraded]);
    await startAs(cluster, upgraded, thisRelease(process.env['ZKL_SERVER_PROGRAM'] as string));
    const clientOf = (id: number) =>
      cleanup.use(createClient({ endpoints: [cluster.endpoints[id - 1]!], discover: false, timeoutMs: PATIENCE_MS }));
    const [old, inspector] = [clientOf(leader), new Inspector(clientOf(upgraded))];

    const missing = [1, 2, 3].filter((id) => id !== upgraded).map((serverId) => ({ serverId, why: 'earlierRelease' }));
    await expect.poll(async () => (await inspector.listClients()).missing, { timeout: PATIENCE_MS }).toEqual(missing);
    await expect(new Inspector(old).listClients()).rejects.toMatchObject({ code: 'UNIMPLEMENTED' });
    const sessions = await Promise.all([1, 2].map(() => old.session({ timeoutMs: 10_000 })));
    expect(await inspector.endSessions(sessions.map(({ id }) => id))).toBe(2);
  },
  240_000,
);
