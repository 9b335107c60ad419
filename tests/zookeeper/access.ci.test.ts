// Tests access control for every ZooKeeper operation, watch and four-letter word: without a grant,
// without the ACL permission, and through zkl's own protocols with only the `zookeeper` right.
import { createClient } from '@connectrpc/connect';
import { AuthService, SessionService, WatchService, ZnodeService } from '@zkl/protocol';
import * as wire from '@zkl/wire';
import { ERROR, EVENT, OP, requests, type MultiResult, type RawClient, type RawRequest } from '@zkl/zookeeper/testing';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { codeOf, exchange, tokenOf, transportOf, WAYS } from '../auth/support.ts';
import { Cleanup } from '../support/cleanup.ts';
import { digestEntry, POLICY, startWithPolicy } from './guarded.ts';
import { sendWord } from './harness.ts';

const cleanup = new Cleanup();
let site: Awaited<ReturnType<typeof startWithPolicy>>;
let ops: RawClient;
let app: RawClient;
let anyone: RawClient;

beforeAll(async () => {
  site = await startWithPolicy(cleanup, { audit: { level: 'changes' } });
  [ops, app, anyone] = [(await site.as('ops')).client, (await site.as('app')).client, (await site.as('anyone')).client];
  await ops.call(requests.create('/app'));
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const { PERMISSION_READ: READ, PERMISSION_WRITE: WRITE, PERMISSION_CREATE: CREATE, PERMISSION_ALL: ALL } = wire;
const { PERMISSION_DELETE: DELETE, PERMISSION_ADMIN: ADMIN } = wire;
let trees = 0;

/** Creates a znode with a child, whose ACLs give everybody these permissions. */
async function treeWith(permissions: number): Promise<string> {
  const path = `/app/tree-${++trees}`;
  const acl = [{ scheme: 'world', id: 'anyone', permissions }];
  await ops.call(requests.multi(requests.create(path, '', { acl }), requests.create(`${path}/child`, '', { acl })));
  return path;
}

/** Returns the error code of a request, or of the only operation of a multi. */
async function errorOf(client: RawClient, request: RawRequest): Promise<number> {
  const { error, value } = await client.send(request);
  const isMulti = request.op === OP.multi || request.op === OP.multiRead;
  return error === ERROR.ok && isMulti ? (value as MultiResult[])[0]!.error : error;
}

const OPERATIONS: [name: string, permissions: number, request: (path: string) => RawRequest][] = [
  ['create', CREATE, (path) => requests.create(`${path}/new`)],
  ['create2', CREATE, (path) => requests.create2(`${path}/new`, '', { flags: 3 })],
  ['createContainer', CREATE, (path) => requests.createContainer(`${path}/new`)],
  ['createTTL', CREATE, (path) => requests.createTtl(`${path}/new`, '', 600_000)],
  ['delete', DELETE, (path) => requests.delete(`${path}/child`)],
  ['setData', WRITE, (path) => requests.setData(path, 'x')],
  ['setACL', ADMIN, (path) => requests.setAcl(path, wire.OPEN_ACL)],
  ['create in a multi', CREATE, (path) => requests.multi(requests.create(`${path}/new`))],
  ['delete in a multi', DELETE, (path) => requests.multi(requests.delete(`${path}/child`))],
  ['setData in a multi', WRITE, (path) => requests.multi(requests.setData(path, 'x'))],
  ['check in a multi', READ, (path) => requests.multi(requests.check(path))],
  ['exists', READ, (path) => requests.exists(path)],
  ['getData', READ, (path) => requests.getData(path)],
  ['getChildren', READ, (path) => requests.getChildren(path)],
  ['getChildren2', READ, (path) => requests.getChildren2(path)],
  ['getAllChildrenNumber', READ, (path) => requests.getAllChildrenNumber(path)],
  ['getACL', READ | ADMIN, (path) => requests.getAcl(path)],
  ['getData in a multiRead', READ, (path) => requests.multiRead(requests.getData(path))],
  ['getChildren in a multiRead', READ, (path) => requests.multiRead(requests.getChildren(path))],
];

describe.each(OPERATIONS)('%s', (_name, permissions, request) => {
  it('a ZooKeeper operation needs a grant, and reveals nothing without one', async () => {
    const path = await treeWith(ALL);
    const { digest } = site.server.status();
    expect(await errorOf(anyone, request(path))).toBe(ERROR.noAuth);
    expect(await errorOf(anyone, request('/app/missing'))).toBe(ERROR.noAuth);
    expect(site.server.status().digest).toBe(digest);
  });

  it('a ZooKeeper operation needs exactly its own ACL permission, unless the caller has admin at the root', async () => {
    const closed = await treeWith(ALL & ~permissions);
    expect(await errorOf(app, request(closed))).toBe(ERROR.noAuth);
    expect(await errorOf(ops, request(closed))).toBe(ERROR.ok);
    expect(await errorOf(app, request(await treeWith(permissions)))).toBe(ERROR.ok);
  });
});

describe('watch events', () => {
  const SECRET = 'reader:password';
  const WATCHES: [name: string, watch: (path: string, seen: wire.Zxid) => RawRequest][] = [
    ['getData', (path) => requests.getData(path, true)],
    ['exists', (path) => requests.exists(path, true)],
    ['exists of a missing znode', (path) => requests.exists(`${path}/new`, true)],
    ['getChildren', (path) => requests.getChildren(path, true)],
    ['a persistent watch', (path) => requests.addWatch(path)],
    ['a recursive watch', (path) => requests.addWatch(path, true)],
    ['a recursive watch of the root', () => requests.addWatch('/', true)],
    ['setWatches', (path, seen) => requests.setWatches(seen, { data: [path], child: [path], exists: [`${path}/new`] })],
  ];

  /**
   * Returns three clients: one without a grant, one without the ACL permission, and one with both.
   */
  async function watchers(): Promise<RawClient[]> {
    const clients = await Promise.all(['anyone', 'app', 'app'].map(async (name) => (await site.as(name)).client));
    for (const index of [0, 2]) await clients[index]!.call(requests.auth('digest', SECRET));
    return clients;
  }

  async function closeAndChange(path: string): Promise<void> {
    const acl = [digestEntry(SECRET)];
    await ops.call(requests.setAcl(path, acl));
    await ops.call(requests.setData(path, 'x'));
    await ops.call(requests.create(`${path}/new`, '', { acl }));
  }

  async function receivedEvents(clients: RawClient[]): Promise<boolean[]> {
    for (const client of clients) await client.call(requests.closeSession());
    return clients.map(({ events }) => events.length > 0);
  }

  it.each(WATCHES)(
    'events for %s reach only watchers that may read the znode at the time of the change',
    async (_name, watch) => {
      const [clients, path] = [await watchers(), await treeWith(ALL)];
      for (const client of clients) await client.send(watch(path, ops.lastZxid));
      await closeAndChange(path);
      expect(await receivedEvents(clients)).toEqual([false, false, true]);
    },
  );

  it('events missed between two connections reach only watchers that may read the znode', async () => {
    const [clients, path] = [await watchers(), await treeWith(ALL)];
    const seen = ops.lastZxid;
    await closeAndChange(path);
    for (const client of clients) await client.call(WATCHES.at(-1)![1](path, seen));
    expect(await receivedEvents(clients)).toEqual([false, false, true]);
  });

  it("a deletion event reaches only watchers that the deleted znode's ACL allowed to read", async () => {
    const [clients, path] = [await watchers(), await treeWith(ALL)];
    for (const client of clients) await client.call(requests.addWatch(`${path}/child`));
    await ops.call(requests.setAcl(`${path}/child`, [digestEntry(SECRET)]));
    await ops.call(requests.delete(`${path}/child`));
    expect(await receivedEvents(clients)).toEqual([false, false, true]);
    expect(clients[2]!.events).toMatchObject([{ type: EVENT.deleted }]);
  });
});

it('a grant at /zookeeper lets a caller open a session, but write nothing', async () => {
  for (const path of ['/zookeeper/new', '/new'])
    expect(await errorOf(anyone, requests.create(path))).not.toBe(ERROR.ok);
  expect(await errorOf(anyone, requests.setData('/zookeeper/config', 'x'))).not.toBe(ERROR.ok);
  expect(await errorOf(anyone, requests.getChildren('/'))).toBe(ERROR.noAuth);
  expect(await errorOf(anyone, requests.getData('/zookeeper/config'))).toBe(ERROR.ok);
});

it('four-letter words return statistics only to callers with the `observe` right', async () => {
  const send = (words: string[]) => Promise.all(words.map((word) => sendWord(cleanup, site.address, word)));
  const words = ['srvr', 'stat', 'mntr', 'conf', 'envi'];
  expect(await send(['ruok', 'isro', 'dump'])).toEqual(['imok', 'rw', '']);
  expect(await send(words)).toEqual(
    words.map((word) => `${word} is not executed because it is not in the whitelist.\n`),
  );
  await site.setPolicy(POLICY.replace('cluster:\n', 'cluster:\n  - { to: anyone, allow: [observe] }\n'));
  for (const response of await send(words)) expect(response).toMatch(/version|clientPort/);
  await site.setPolicy(POLICY);
});

it.each(WAYS)('the `zookeeper` right grants nothing over %s', async (way) => {
  const path = await treeWith(ALL);
  const transport = transportOf(cleanup, site.server.address.port, way, tokenOf('app'));
  const znodes = createClient(ZnodeService, transport);
  const codes = await Promise.all(
    [
      ...[znodes.get({ path }), znodes.exists({ path }), znodes.exists({ path: '/' }), znodes.listChildren({ path })],
      ...[znodes.create({ path: `${path}/new` }), znodes.set({ path }), znodes.delete({ path: `${path}/child` })],
      ...[znodes.deleteRecursive({ path }), znodes.count({ path }), znodes.transact({})],
      createClient(SessionService, transport).open({ secretHash: new Uint8Array(32) }),
      createClient(WatchService, transport).watch({ path })[Symbol.asyncIterator]().next(),
      exchange(transport, [{ kind: 'sync' }]),
    ].map(codeOf),
  );
  expect(new Set(codes)).toEqual(new Set(['NO_AUTH']));
  const { grants } = await createClient(AuthService, transport).whoAmI({});
  expect(grants).toContainEqual(expect.objectContaining({ path: '/app', allow: ['zookeeper'] }));
});

it("other protocols cannot use a ZooKeeper session, even with the session's password", async () => {
  const { client, connected } = await site.as('app');
  const sessions = createClient(SessionService, transportOf(cleanup, site.server.address.port, 'gRPC'));
  const sessionId = (BigInt(connected.session.epoch) << 32n) | BigInt(connected.session.counter);
  expect(await codeOf(sessions.close({ session: { sessionId, secret: connected.password } }))).toBe('AUTH_FAILED');
  expect(await errorOf(client, requests.create('/app/alive', '', { flags: 1 }))).toBe(ERROR.ok);
});

it('the audit log records ZooKeeper sessions, writes and refusals with their caller', async () => {
  site.log.clear();
  const { client } = await site.as('app');
  const path = await treeWith(ALL);
  await client.call(requests.setAcl(path, wire.OPEN_ACL));
  const paths = Array.from({ length: 1_100 }, (_, index) => `${path}/${index}`);
  await client.call(requests.multi(...paths.map((one) => requests.create(one))));
  await client.send(requests.getData('/elsewhere'));
  const lines = site.log.events('audit');
  expect(lines[0]).toMatchObject({ method: 'Open', caller: 'anyone', from: '127.0.0.1', code: 'OK' });
  expect(
    lines.filter(({ caller }) => caller === 'app').map((line) => [line['method'], line['path'], line['code']]),
  ).toEqual([['SetAcl', path, 'OK'], ...paths.map((one) => ['Transact', one, 'OK']), ['Get', '/elsewhere', 'NO_AUTH']]);
});
