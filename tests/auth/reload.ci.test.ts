// Tests what happens to connections, watches and sessions when the policy changes.
import { ConnectError, createClient } from '@connectrpc/connect';
import {
  AuthService,
  ClusterService,
  Consistency,
  SessionService,
  WatchScope,
  WatchService,
  ZnodeService,
} from '@zkl/protocol';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { openSession, StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { frameTransport } from './frame-transport.ts';
import {
  APP_GRANT,
  codeOf,
  exchange,
  hashOf,
  POLICY,
  startGuarded,
  STREAM_WAYS,
  tokenOf,
  watchOf,
  WAYS,
  type Guarded,
} from './support.ts';

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup, { audit: { level: 'changes' } })));
beforeEach(() => guarded.setPolicy(POLICY));
afterAll(() => cleanup[Symbol.asyncDispose]());

const NEW_TOKEN = POLICY.replace(hashOf(tokenOf('app')), hashOf('new'));
const watchAll = (name: string, path: string) => Promise.all(WAYS.map((way) => watchOf(guarded.as(name, way), path)));
const streamsOf = (name: string) => Promise.all(STREAM_WAYS.map((way) => StreamClient.open(guarded.as(name, way))));
const goodbyeOf = async (stream: StreamClient) => (await until('a goodbye', () => stream.goodbye)).code;

it('a policy reload ends exactly the watches that have lost their grant', async () => {
  const [lost, kept, streams] = [
    await watchAll('app', '/top/app'),
    await watchAll('app', '/top/app/a'),
    await streamsOf('app'),
  ];
  for (const stream of streams) {
    for (const [at, path] of ['/top/app', '/top/app/a'].entries())
      stream.operate({ kind: 'watch', watch: { id: at + 1, path, scope: 'subtree' } });
    await stream.nextReplies(2);
  }
  await guarded.setPolicy(POLICY.replace('/top/app,', '/top/app/a,'));
  await guarded.ops.set({ path: '/top/app' });
  await guarded.ops.set({ path: '/top/app/a' });
  for (const { end, paths } of lost) expect([await end, paths]).toEqual(['NO_AUTH', []]);
  await until('the events', () => kept.every(({ paths }) => paths.includes('/top/app/a')));
  for (const { batches } of streams) {
    await until('the event', () => batches.some(({ events }) => events.length > 0));
    expect(batches.filter(({ failure, events }) => failure !== undefined || events.length > 0)).toMatchObject([
      { watchIds: [1], failure: { code: 'NO_AUTH' } },
      { watchIds: [2], events: [{ path: '/top/app/a' }] },
    ]);
  }
});

it('a revoked watch fails with the same message in every protocol', async () => {
  const request = { path: '/top/app', scope: WatchScope.NODE };
  const watches = WAYS.map((way) => createClient(WatchService, guarded.as('app', way)).watch(request));
  const responses = watches.map((watch) => watch[Symbol.asyncIterator]());
  await Promise.all(responses.map((each) => each.next()));
  await guarded.setPolicy(POLICY.replace('/top/app,', '/top/app/a,'));
  const messages = responses.map(async (each) => {
    try {
      while ((await each.next()).done !== true);
      return 'no error';
    } catch (error) {
      return ConnectError.from(error).rawMessage;
    }
  });
  expect([...new Set(await Promise.all(messages))]).toEqual([expect.stringContaining('Watch needs read')]);
});

it('replacing a token ends its watches and streams, even if its caller remains', async () => {
  const [watches, streams] = [await watchAll('app', '/top/app'), await streamsOf('app')];
  await guarded.setPolicy(NEW_TOKEN);
  for (const { end } of watches) expect(await end).toBe('CREDENTIALS_REFUSED');
  for (const stream of streams) expect(await goodbyeOf(stream)).toBe('CREDENTIALS_REFUSED');
});

it('a policy reload ends no session, not even one that ends with its connection', async () => {
  const transport = frameTransport(cleanup, guarded.server.address.port, tokenOf('app'));
  const { ref: session } = await openSession(createClient(SessionService, transport), 60_000);
  const stream = await StreamClient.open(transport, { session, attachment: 1n, endsWithConnection: true });
  const withoutSession = await StreamClient.open(transport);
  await guarded.setPolicy(POLICY.replace(APP_GRANT, ''));
  expect(await goodbyeOf(withoutSession)).toBe('NO_AUTH');
  await guarded.setPolicy(POLICY);
  const ping = stream.ping();
  await until('a pong', () => stream.pong === ping);
  await guarded.setPolicy(NEW_TOKEN);
  await until('the end of the connection', () => transport.raw.closed);
  // Wait for a later session to end with its connection. The first would have ended by then.
  const later = frameTransport(cleanup, guarded.server.address.port, 'new');
  const { ref } = await openSession(createClient(SessionService, later), 60_000);
  await StreamClient.open(later, { session: ref, attachment: 1n, endsWithConnection: true });
  later.raw.socket.destroy();
  await until('the end of the later session', () => guarded.server.status().sessions < 2);
  const sessions = createClient(SessionService, guarded.withToken('new'));
  expect(await codeOf(sessions.keepAlive({ session }))).toBe('OK');
  await sessions.close({ session });
});

it('a stream keeps its caller name through a policy reload, so that no write is applied after a refused one', async () => {
  const writeOf = (requestId: number) => ({
    command: { kind: 'set', path: '/top/app', data: null, expectedVersion: -1 } as const,
    tags: { writeId: { clientId: 'n'.repeat(22), requestId, answeredThrough: 0 } },
  });
  await exchange(guarded.as('ops'), [writeOf(1)]);
  const stream = await StreamClient.open(guarded.as('writer'));
  for (const requestId of [1, 2]) {
    stream.write(writeOf(requestId));
    expect(await stream.nextReplies(1)).toMatchObject([{ code: 'CLIENT_FORGOTTEN' }]);
    await guarded.setPolicy(`enforce: false\n${POLICY}`);
  }
  await guarded.setPolicy(POLICY.replaceAll(' writer', ' author'));
  expect(await goodbyeOf(stream)).toBe('CONNECTION_LOSS');
});

it('a read that has waited is authorized by the policy at the time of its response', async () => {
  const write = async () => (await guarded.ops.set({ path: '/top/app' })).header!.zxid;
  // The server's own writes, such as the expiry of an earlier test's session, must not reach it.
  const atLeastZxid = (await write()) + 50n;
  const request = { path: '/top/app', read: { consistency: Consistency.LOCAL, atLeastZxid } };
  const reads = WAYS.map((way) => codeOf(createClient(ZnodeService, guarded.as('app', way)).get(request)));
  await until('the reads to wait', async () =>
    new RegExp(`zkl_requests_in_flight\\{.*\\} ${WAYS.length}`).test(await guarded.metrics()),
  );
  await guarded.setPolicy(POLICY.replace(APP_GRANT, ''));
  await Promise.all(Array.from({ length: 50 }, write));
  expect(await Promise.all(reads)).toEqual(WAYS.map(() => 'NO_AUTH'));
});

it('a reload keeps the old policy if the file is invalid or empty, and accepts UTF-16 with CRLF', async () => {
  const cluster = createClient(ClusterService, guarded.as('ops'));
  const policyDigest = hashOf(POLICY).slice(7, 15);
  for (const broken of ['', `${POLICY}  - { to: nobody }`]) {
    await guarded.setPolicy(broken);
    expect((await cluster.status({})).security).toMatchObject({
      policyDigest,
      policyEnforced: true,
      reloadsFailed: ['policy'],
    });
  }
  expect(guarded.events('reload_failed')).toHaveLength(2);
  await guarded.setPolicy(Buffer.from(`\ufeff${NEW_TOKEN.replaceAll('\n', '\r\n')}`, 'utf16le'));
  expect((await cluster.status({})).security).toMatchObject({
    policyDigest: hashOf(NEW_TOKEN).slice(7, 15),
    reloadsFailed: [],
  });
});

it('with "enforce: false" the server only logs what it would refuse, and can enforce without a restart', async () => {
  await guarded.setPolicy(`enforce: false\n${POLICY}`);
  const [forbidden, wrong] = [await watchAll('other', '/top/app'), await watchAll('wrong', '/top/app')];
  const told = guarded.events('would_refuse');
  expect(told.filter(({ caller }) => caller === 'other')[0]).toMatchObject({ method: 'Watch', path: '/top/app' });
  expect(told).toContainEqual(expect.objectContaining({ caller: 'anyone', code: 'CREDENTIALS_REFUSED' }));
  expect(await guarded.metrics()).toMatch(/zkl_auth_would_refuse_total\{caller="other",code="NO_AUTH".*\} 5/);
  expect(await createClient(AuthService, guarded.as('wrong')).whoAmI({})).toMatchObject({
    caller: 'anyone',
    policyEnforced: false,
  });
  await createClient(ZnodeService, guarded.as('anyone')).set({
    path: '/top',
    writeId: { clientId: 'short', requestId: 1n },
  });
  await guarded.setPolicy(POLICY);
  for (const { end } of forbidden) expect(await end).toBe('NO_AUTH');
  for (const { end } of wrong) expect(await end).toBe('CREDENTIALS_REFUSED');
});

it('the audit log records writes and policy reloads, without data or client ids', async () => {
  guarded.log.length = 0;
  const [clientId, data] = ['private-id-of-22-chars', Buffer.from('private')];
  await createClient(ZnodeService, guarded.as('app')).set({
    path: '/top/app',
    data,
    writeId: { clientId, requestId: 1n },
  });
  const set = (path: string) => ({ kind: 'set', path, data, expectedVersion: -1 }) as const;
  await exchange(guarded.as('writer'), [
    { command: set('/none') },
    { command: { kind: 'transaction', compares: [], then: [set('/top'), set('/top/app')], else: [set('/else')] } },
  ]);
  await guarded.setPolicy(NEW_TOKEN);
  expect(guarded.events('audit').filter(({ message }) => message === 'change')).toMatchObject([
    { caller: 'app', by: 'token', from: '127.0.0.1', method: 'Set', path: '/top/app', code: 'OK' },
    { caller: 'writer', method: 'Set', path: '/none', code: 'NO_NODE' },
    { caller: 'writer', method: 'Transact', path: '/top' },
    { caller: 'writer', method: 'Transact', path: '/top/app' },
    { method: 'ReloadPolicy' },
  ]);
  expect(JSON.stringify(guarded.log)).not.toMatch(/private-id|"data"/);
});
