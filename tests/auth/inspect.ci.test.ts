// Tests what InspectService hides from a caller, and what it writes to the audit log.
import { Inspector } from '@zkl/client-sdk/inspect';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { createClient } from '@connectrpc/connect';
import { InspectService } from '@zkl/protocol';
import { createClient as createSdkClient, type Client } from '@zkl/client-sdk';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { ServerLog } from '../support/server-log.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { codeOf, fileWith, POLICY, startGuarded, tokenOf, type Guarded } from './support.ts';

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup, { audit: { level: 'changes' } })));
afterAll(() => cleanup[Symbol.asyncDispose]());

function as(caller: string, create: typeof createWebClient = createSdkClient, name = `${caller}-host`): Client {
  const endpoints = [`127.0.0.1:${guarded.server.address.port}`];
  return cleanup.use(create({ endpoints, credentials: { token: tokenOf(caller) }, name, timeoutMs: PATIENCE_MS }));
}

it('InspectService shows paths only with `read`, and clients only with `observe`', async () => {
  await using session = await as('ops').session({ timeoutMs: 60_000 });
  for (const path of ['/top/app/lock', '/top/app-secret', '/top/app/lock2']) await new Lock(session, path).acquire();
  const app = new Inspector(as('app'));
  const first = await app.listLocks('/top/app', { pageSize: 1 });
  const rest = await app.listLocks('/top/app', { cursor: first.next });
  expect([...first.locks, ...rest.locks]).toMatchObject(
    ['/top/app/lock', '/top/app/lock2'].map((path) => ({
      path,
      holders: [{ sessionId: session.id, session: undefined }],
    })),
  );
  // A pagination cursor cannot reach znodes outside the requested path.
  expect((await app.listLocks('/top/app', { cursor: '/top/app-secret/' })).locks).toHaveLength(2);
  await expect(app.listLocks('/top')).rejects.toMatchObject({ code: 'NO_AUTH' });

  const client = { name: 'ops-host', caller: 'ops', address: '127.0.0.1' };
  const seen = { timeoutMs: 60_000, ephemeralCount: 3, client };
  expect((await new Inspector(as('monitor')).listSessions()).sessions).toMatchObject([{ ...seen, ephemerals: [] }]);
  const ops = new Inspector(as('ops'));
  expect((await ops.listSessions()).sessions[0]?.ephemerals).toHaveLength(3);
  expect((await ops.listLocks('/top/app')).locks[0]?.holders[0]?.session).toMatchObject(seen);
});

it('ending a session is audited once, however often the request is repeated', async () => {
  const session = await as('app', createWebClient, 'tab').session({ timeoutMs: 60_000 });
  await session.create('/top/app/tab', '', { mode: 'ephemeral' });
  const service = createClient(InspectService, guarded.as('ops'));
  const sessionId = session.id;
  expect((await service.listSessions({ sessionIds: [sessionId] })).sessions[0]?.client).toMatchObject({
    name: 'tab',
    address: '127.0.0.1',
  });
  expect(await codeOf(service.endSession({ sessionId, history: new Uint8Array(16).fill(1) }))).toBe('OTHER_HISTORY');
  for (let count = 0; count < 3; count++)
    expect((await service.endSession({ sessionId })).expiresInMs).toBeGreaterThan(0);
  expect(guarded.events('session_ending')).toMatchObject([{ caller: 'app', address: '127.0.0.1' }]);
  expect(guarded.events('audit').filter(({ method }) => method === 'EndSession')).toMatchObject([
    { message: 'change', caller: 'ops', code: 'OK', session: `0x${sessionId.toString(16)}` },
  ]);
});

it('endSessions polls only one of its sessions', async () => {
  await using own = new Cleanup();
  const { server, metrics } = await startGuarded(own);
  const options = {
    endpoints: [`127.0.0.1:${server.address.port}`],
    timeoutMs: PATIENCE_MS,
    attemptTimeoutMs: PATIENCE_MS,
  };
  const ops = own.use(createSdkClient({ ...options, credentials: { token: tokenOf('ops') } }));
  const sessions = await Promise.all(Array.from({ length: 20 }, () => ops.session({ timeoutMs: 120_000 })));
  const abort = new AbortController();
  let rounds = 0;
  const onProgress = (): void => void (++rounds === 3 && abort.abort());
  const ending = new Inspector(ops).endSessions(
    sessions.map(({ id }) => id),
    { signal: abort.signal, onProgress },
  );
  await expect(ending).rejects.toMatchObject({ code: 'ABORTED' });
  const calls = /^zkl_requests_total\{[^}]*"EndSession"[^}]*\} (\d+)$/m.exec(await metrics())?.[1];
  expect(Number(calls)).toBeLessThan(2 * sessions.length);
});

it('the leader logs the caller of an ending session whose client uses another server', async () => {
  await using own = new Cleanup();
  const logger = new ServerLog();
  const cluster = await startCluster(own, 3, { logger, auth: { policyFile: await fileWith(own, POLICY) } });
  const endpoints = [`127.0.0.1:${cluster.server((cluster.leaderId % 3) + 1).address.port}`];
  const ops = cluster.client({
    endpoints,
    discover: false,
    credentials: { token: tokenOf('ops') },
    timeoutMs: PATIENCE_MS,
  });
  // A server that responds late is left out, so it may take another session.
  await until('a line with the caller', async () => {
    const { id } = await ops.session({ timeoutMs: 120_000 });
    const abort = new AbortController();
    await new Inspector(ops)
      .endSession(id, { signal: abort.signal, onProgress: () => abort.abort() })
      .catch(() => false);
    return logger.events('session_ending').some((line) => line['caller'] === 'ops');
  });
});

it('describeZnode reports containers and TTLs to a caller that may read them', async () => {
  const client = as('app');
  await client.create('/top/app/box', null, { mode: 'container' });
  await client.create('/top/app/lease', null, { ttlMs: 2 ** 39 + 1 });
  const inspector = new Inspector(client);
  const paths = ['box', 'lease', 'a', 'missing'].map((name) => `/top/app/${name}`);
  expect(await Promise.all(paths.map((path) => inspector.describeZnode(path)))).toEqual([
    { container: true },
    { container: false, ttlMs: 2 ** 39 + 1 },
    { container: false },
    { container: false },
  ]);
  await expect(inspector.describeZnode('/top/apple')).rejects.toMatchObject({ code: 'NO_AUTH' });
  await expect(inspector.describeZnode('/top/app/')).rejects.toMatchObject({ code: 'BAD_ARGUMENTS' });
});
