import { createClient as createRpcClient } from '@connectrpc/connect';
import { createClient } from '@zkl/client-sdk';
import { ZnodeService } from '@zkl/protocol';
import { expect, it } from 'vitest';
import { connectTo, detailOf } from '../server/clients.js';
import { Cleanup } from '../support/cleanup.js';
import { PATIENCE_MS, until } from '../support/until.js';
import { hasEqualStates, leaderOf, startAs, startRelease } from './release-servers.js';
import { BuiltRelease, thisRelease } from './programs.js';
import { isInHistory, RELEASE_0_2 } from './release-source.js';

it.skipIf(!isInHistory(RELEASE_0_2.commit))(
  'put and parents work through an upgraded server, and release 0.2 rejects them cleanly',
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
    const znodesOf = (id: number) =>
      createRpcClient(ZnodeService, connectTo(cleanup, `http://${cluster.endpoints[id - 1]}`));
    const [old, current] = [clientOf(leader), clientOf(upgraded)];

    expect(await current.put('/a/b/c', '1')).toMatchObject({ created: true });
    await current.create('/d/e', '2', { parents: true });
    // Writes that are queued after a rejected write are still applied.
    const calls = [old.put('/f/g', '3'), old.create('/f/g', '3', { parents: true }), old.set('/a/b/c', '4')];
    const rejected = { reason: { code: 'UNIMPLEMENTED', outcome: 'rejected' } };
    expect(await Promise.allSettled(calls)).toMatchObject([rejected, rejected, { value: { stat: { version: 1 } } }]);

    // Release 0.2 has TTLs, but cannot report them, so a client renews only what it has put there.
    const ttl = { ttlMs: 600_000 };
    expect(await old.put('/beat', '1', ttl)).toMatchObject({ created: true });
    expect(await old.put('/beat', '2', ttl)).toMatchObject({ stat: { version: 1 } });
    expect(await Promise.allSettled([old.put('/a', '5', ttl), old.put('/f/g', '5', ttl)])).toMatchObject([
      rejected,
      rejected,
    ]);

    const request = { path: '/f/g', parents: true };
    expect(await detailOf(znodesOf(leader).create(request))).toMatchObject({ code: 'NO_NODE' });
    const withId = { ...request, writeId: { clientId: 'c', requestId: 1n } };
    expect(await detailOf(znodesOf(upgraded).create(withId))).toMatchObject({ code: 'UNIMPLEMENTED' });
    expect(await old.exists('/f')).toBeUndefined();
    await until(() => hasEqualStates(cluster));
  },
  240_000,
);
