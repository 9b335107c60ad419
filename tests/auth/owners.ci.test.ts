// Tests that a caller who has filled a limit leaves a reserve to the others, by every protocol.
import { createClient } from '@connectrpc/connect';
import { createClient as createZklClient, withLock } from '@zkl/client-sdk';
import { ClusterService, SessionService, WatchScope, WatchService, ZnodeService } from '@zkl/protocol';
import { LEVEL_OF_RESERVES } from '@zkl/wire';
import { requests as r } from '@zkl/zookeeper/testing';
import { expect, it } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import type { TestServerOptions } from '../support/cluster.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { openSession } from '../zookeeper/harness.ts';
import { codeOf, exchange, POLICY, startGuarded, tokenOf, watchOf, type Guarded } from './support.ts';

const OPEN = { timeoutMs: 120_000, secretHash: new Uint8Array(32) };
const WAYS = ['frames', 'gRPC', 'Connect with JSON and GET'] as const;

async function start(cleanup: Cleanup, limits: TestServerOptions['limits']): Promise<Guarded> {
  const policy = `${POLICY}  - { to: anyone, path: /zookeeper, allow: [zookeeper] }\n`;
  const guarded = await startGuarded(cleanup, { ...(limits && { limits }), zookeeper: { enabled: true } }, policy);
  const cluster = createClient(ClusterService, guarded.as('ops'));
  await until('the level', async () => (await cluster.getLevel({})).level!.level >= LEVEL_OF_RESERVES);
  return guarded;
}

it.each(WAYS)('sessions and watches have a reserve over %s', async (way) => {
  await using cleanup = new Cleanup();
  const { as, events } = await start(cleanup, { sessionsMax: 20, watchesMax: 2 });
  const sessionsOf = (name: string) => createClient(SessionService, as(name, way));
  const app = sessionsOf('app');
  const codes = await Promise.all(Array.from({ length: 30 }, () => codeOf(app.open(OPEN))));
  expect(codes.filter((code) => code === 'OK')).toHaveLength(20);
  const other = sessionsOf('other');
  expect((await other.open(OPEN)).timeoutMs).toBe(120_000);
  await expect(other.open(OPEN)).rejects.toThrow('reached limits.sessionsMax. Release');
  await sessionsOf('ops').open(OPEN);
  await expect(sessionsOf('ops').open(OPEN)).rejects.toThrow('limits.sessionsMax, and caller app holds the most (20)');

  for (const path of ['/top/app', '/top/app/a']) await watchOf(as('app', way), path);
  const third = createClient(WatchService, as('app', way)).watch({ path: '/top/app', scope: WatchScope.NODE });
  expect(await codeOf(third[Symbol.asyncIterator]().next())).toBe('TOO_MANY_WATCHES');
  await watchOf(as('other', way), '/top/apple');
  expect(events('client_limited')).toMatchObject([
    ...['app', 'other', 'ops'].map((name) => ({ owner: `caller ${name}`, limit: 'sessions' })),
    { owner: 'caller app', limit: 'watches' },
  ]);
});

function sdkOf(cleanup: Cleanup, { baseUrl }: Guarded, name: string) {
  const credentials = { token: tokenOf(name) };
  return cleanup.use(createZklClient({ endpoints: [baseUrl], credentials, timeoutMs: PATIENCE_MS }));
}

it.each([
  ['ops', ', and caller ops holds the most (1). Release'],
  ['app', '. Release'],
])('the SDK tells %s which limit has refused or delayed a call', async (name, rest) => {
  await using cleanup = new Cleanup();
  const client = sdkOf(cleanup, await start(cleanup, { sessionsMax: 1, watchesMax: 1 }), name);
  await client.session({ timeoutMs: 120_000 });
  await expect(client.session()).rejects.toThrow(`limits.sessionsMax${rest}`);
  await client.watch('/top/app').ready();
  // The second refusal reuses the text that came with the first.
  for (const path of ['/top/app/a', '/top/app/b'])
    await expect(client.watch(path).ready()).rejects.toThrow(`limits.watchesMax${rest}`);

  const delayed = sdkOf(cleanup, await start(cleanup, { requestsInFlightMax: 1 }), name);
  const { mzxid } = (await delayed.exists('/top/app'))!;
  void delayed.exists('/top/app', { atLeast: mzxid + 1_000n }).catch(() => undefined);
  const error = await until('a call to be delayed', () =>
    delayed.exists('/top/app', { timeoutMs: 200 }).then(
      () => undefined,
      (reason: Error) => (reason.message.includes(`limits.requestsInFlightMax${rest}`) ? reason : undefined),
    ),
  );
  expect(error).toMatchObject({ code: 'TIMEOUT' });
});

it('a stream cannot claim the reserve of sessions by the timeout, or by a burst', async () => {
  await using cleanup = new Cleanup();
  const { as } = await start(cleanup, { sessionsMax: 20 });
  const open = { command: { kind: 'sessionOpen', ...OPEN, timeoutMs: 2 ** 30 + 120_000 } } as const;
  const opened = async (name: string): Promise<number> =>
    (await exchange(as(name), Array<typeof open>(30).fill(open))).filter(({ kind }) => kind === 'sessionOpened').length;
  expect([await opened('app'), await opened('other'), await opened('other')]).toEqual([20, 1, 0]);
});

it('an owner beyond 1 % of the sessions gets half of the reserve, and the rest stays for small ones', async () => {
  await using cleanup = new Cleanup();
  const { as } = await start(cleanup, { sessionsMax: 100 });
  const openAll = async (name: string): Promise<number> => {
    const sessions = createClient(SessionService, as(name));
    let count = 0;
    while ((await codeOf(sessions.open(OPEN))) === 'OK') count++;
    return count;
  };
  expect([await openAll('app'), await openAll('other'), await openAll('ops')]).toEqual([100, 5, 1]);
});

it('a ZooKeeper session moves from its address to its caller, who cannot take the reserve', async () => {
  await using cleanup = new Cleanup();
  const { server, events } = await start(cleanup, { sessionsMax: 2 });
  const connectAs = async (name: string) => {
    const { client } = await openSession(cleanup, `127.0.0.1:${server.address.port}`, { timeoutMs: 120_000 });
    await client.send(r.auth('digest', `${name}:${tokenOf(name)}`));
    return client;
  };
  await connectAs('app');
  await connectAs('app');
  const third = await connectAs('app');
  await until('the third connection to close', () => third.isClosed);
  expect(events('client_limited')).toMatchObject([{ owner: 'caller app', limit: 'sessions' }]);
  expect(await (await connectAs('other')).call(r.create('/top/apple/a'))).toBe('/top/apple/a');
});

it.each(['frames', 'gRPC'] as const)('connections have a reserve over %s, also at one address', async (way) => {
  await using cleanup = new Cleanup();
  const { as } = await start(cleanup, { connectionsMax: 20 });
  const connect = (name: string, path: string) => codeOf(createClient(ZnodeService, as(name, way)).get({ path }));
  // Two connections are those of `start`.
  for (let count = 0; count < 18; count++) expect(await connect('app', '/top/app')).toBe('OK');
  expect(await connect('app', '/top/app')).toBe('TOO_MANY_CONNECTIONS');
  await until('the other caller to connect', async () => (await connect('other', '/top/apple')) === 'OK');
});

it('full memory refuses a burst of puts with missing parents, and leaves room for locks', async () => {
  await using cleanup = new Cleanup();
  const dataBytesMax = 1 << 20;
  const guarded = await start(cleanup, { dataBytesMax });
  const { as, metrics } = guarded;
  const clientOf = (name: string) => sdkOf(cleanup, guarded, name);
  const puts = Array.from({ length: 200 }, (_, at) => `/top/app/${at}${'/a'.repeat(60)}`);
  await exchange(
    as('app'),
    puts.map((path) => ({ command: { kind: 'put', path, data: null } })),
  );
  const app = clientOf('app');
  expect(Number(/^zkl_data_bytes\{.*\} (\d+)/m.exec(await metrics())?.[1]) / dataBytesMax).toBeCloseTo(1, 1);
  const fill = async (): Promise<never> => {
    for (;;) await app.create('/top/app/n-', '', { sequential: true });
  };
  await expect(fill()).rejects.toMatchObject({ code: 'MEMORY_FULL' });
  expect(await withLock(clientOf('other'), '/top/apple/locks/first', () => 'held')).toBe('held');
});
