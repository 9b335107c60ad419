import { createClient } from '@connectrpc/connect';
import {
  BackupService,
  CreateMode,
  ResetReason,
  SessionService,
  WatchScope,
  WatchService,
  ZnodeService,
} from '@zkl/protocol';
import { expect, it } from 'vitest';
import { Cleanup, temporaryDirectory } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { connectTo, detailOf } from '../clients.ts';
import { openSession } from '../stream-client.ts';

it('after the cluster has lost writes, the server responds to each call that names a lost zxid, and other calls are unaffected', async () => {
  await using cleanup = new Cleanup();
  const dataFolder = await temporaryDirectory(cleanup);
  const before = await startServer(cleanup, { dataFolder });
  const { ref } = await openSession(createClient(SessionService, connectTo(cleanup, before.baseUrl)), 60_000);
  await before.server.stop();

  // The server cannot distinguish a zxid past the end of the first epoch from one that was lost by
  // restoring an older copy.
  const lost = ref.sessionId + 100n;
  const transport = connectTo(cleanup, (await startServer(cleanup, { dataFolder })).baseUrl);
  const [sessions, znodes] = [createClient(SessionService, transport), createClient(ZnodeService, transport)];

  // The new epoch has no write yet, so the server must make one to get past the lost zxid.
  const { header } = await znodes.exists({ path: '/', read: { atLeastZxid: lost } });
  const { history, zxid } = header!;
  expect(zxid).toBeGreaterThan(lost);

  const expired = { code: 'SESSION_EXPIRED', rolledBack: true };
  for (const lastSeenZxid of [lost, zxid + 100n]) {
    expect(await detailOf(sessions.keepAlive({ session: { ...ref, lastSeenZxid }, history }))).toMatchObject(expired);
  }
  const create = { path: '/a', mode: CreateMode.EPHEMERAL };
  expect((await detailOf(znodes.create({ ...create, session: { ...ref, lastSeenZxid: lost } }))).code).toBe(
    expired.code,
  );
  const hello = { session: ref, attachment: 1n, layout: 1, history, lastSeenZxid: lost };
  const goodbyes = [];
  for await (const { goodbye } of sessions.exchange({ hello })) goodbyes.push(goodbye);
  expect(goodbyes).toMatchObject([expired]);

  const watch = createClient(WatchService, transport).watch({ path: '/', scope: WatchScope.NODE, fromZxid: lost });
  for await (const { batch } of watch) {
    if (batch === undefined) continue;
    expect(batch.snapshot?.reason).toBe(ResetReason.HISTORY_GONE);
    break;
  }
  expect((await createClient(BackupService, transport).readLog({ afterZxid: lost })).gone).toBe(true);

  const { stat } = await znodes.create({ ...create, session: { ...ref, lastSeenZxid: zxid } });
  expect(stat?.ephemeralOwner).toBe(ref.sessionId);
});
