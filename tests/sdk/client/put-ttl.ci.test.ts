// `put` with `ttlMs` against three servers, over each transport.
import { createClient, jsonCodec, type Calls, type Client } from '@zkl/client-sdk';
import { Inspector } from '@zkl/client-sdk/inspect';
import { createClient as createWebClient } from '@zkl/client-sdk/web';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { planCluster, startCluster, type Cluster } from '../../support/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const LONG = { ttlMs: 600_000 };

const cleanup = new Cleanup();
let cluster: Cluster;
let other: Client;
let count = 0;
beforeAll(async () => {
  cluster = await startCluster(cleanup, 3);
  await cluster.untilUp();
  other = clientOf();
  await other.create('/jail');
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const clientOf = (options = {}): Client => cluster.client({ timeoutMs: PATIENCE_MS, ...options });
const newPath = (): string => `/beat-${++count}`;
const ttlOf = async (path: string): Promise<number | undefined> => {
  await cluster.untilConverged();
  return (await new Inspector(other).describeZnode(path)).ttlMs;
};

describe.each<[string, () => Calls | Promise<Calls>, string?]>([
  ['a client', () => clientOf()],
  ['a client without streams', () => clientOf({ stream: false })],
  ['a session', () => clientOf().session()],
  ['a chroot', () => clientOf({ chroot: '/jail' }), '/jail'],
  ['a browser', () => cleanup.use(createWebClient({ endpoints: cluster.endpoints, timeoutMs: PATIENCE_MS }))],
])('%s', (_, open, root = '') => {
  let calls: Calls;
  beforeAll(async () => void (calls = await open()));

  it('creates the znode with its parents, renews it in one write, and creates it again', async () => {
    const parent = newPath();
    const path = `${parent}/a/b`;
    const { created, zxid } = await calls.put(path, 'one', LONG);
    expect([created, (await calls.exists(parent))?.czxid]).toEqual([true, zxid]);
    expect([await ttlOf(root + path), await ttlOf(root + parent)]).toEqual([LONG.ttlMs, undefined]);
    const renewed = await calls.node(path, jsonCodec()).put(2, LONG);
    expect(renewed).toMatchObject({ created: false, stat: { czxid: zxid, mzxid: renewed.zxid, version: 1 } });
    expect((await calls.get(path)).text()).toBe('2');
    await other.delete(root + path);
    expect(await calls.put(path, null, LONG)).toMatchObject({ created: true, stat: { version: 0 } });
    expect(await ttlOf(root + path)).toBe(LONG.ttlMs);
  });

  it.each([{}, { mode: 'container' }, { mode: 'ephemeral' }, { ttlMs: 600_001 }] as const)(
    'leaves a znode that has replaced its own unchanged: %j',
    async (options) => {
      const path = newPath();
      await calls.put(path, 'own', LONG);
      await using session = await other.session();
      await session.delete(root + path);
      const { stat } = await session.create(root + path, 'theirs', options);
      const [error, after] = await Promise.all([failure(calls.put(path, 'own', LONG)), calls.get(path)]);
      expect(error).toMatchObject({ code: 'NODE_EXISTS', outcome: 'rejected', retryable: false, path });
      expect(error.message).toContain(`The znode ${path} has another TTL, or none`);
      expect([after.stat, after.text()]).toEqual([stat, 'theirs']);
    },
  );

  it.each([{ mode: 'ephemeral' }, LONG] as const)(
    'without a TTL, refuses a znode that would vanish: %j',
    async (options) => {
      const path = newPath();
      await using session = await other.session();
      await session.create(root + path, 'for now', options);
      const error = await failure(calls.put(path, 'for good'));
      expect(error).toMatchObject({ code: 'NODE_EXISTS', outcome: 'rejected', retryable: false, path });
      expect(error.message).toContain('is ephemeral or has a TTL');
      expect(await calls.set(path, 'later')).toMatchObject({ stat: { version: 1 } });
    },
  );

  it('keeps the order of calls that are not awaited', async () => {
    const [theirs, missing, plain] = [newPath(), `${newPath()}/a`, newPath()];
    await other.create(root + theirs, '', LONG);
    const writes = [calls.put(plain, '1'), calls.put(theirs, '2', LONG)];
    writes.push(calls.put(missing, '3', LONG), calls.put(missing, '4', LONG), calls.put(plain, '5'));
    const results = await Promise.all([...writes, calls.delete(theirs), calls.put(theirs, '6', LONG)]);
    const zxids = results.map(({ zxid }) => zxid);
    expect(zxids).toEqual(zxids.toSorted((a, b) => Number(a - b)));
    expect((await calls.get(missing)).text()).toBe('4');
    expect(results.at(-1)).toMatchObject({ created: true });
  });
});

it('a heartbeat that has lapsed expires again', async () => {
  const path = newPath();
  for (let round = 0; round < 2; round++) {
    expect(await other.put(path, 'alive', { ttlMs: 50 })).toMatchObject({ created: true });
    await until(async () => !(await other.exists(path)));
  }
});

it('each put of several writers takes effect once, while the znode expires and is deleted', async () => {
  const path = newPath();
  const values: string[] = [];
  const watch = other.watch(path, { data: true, from: (await other.get('/')).zxid });
  void watch.forEach((event) => {
    if (event.type !== 'deleted' && event.type !== 'reset') values.push(Buffer.from(event.data!).toString());
  });
  const written = await Promise.all(
    cluster.ids.map(async (server) => {
      const [client, own] = [clientOf({ server }), [] as string[]];
      for (let beat = 0; beat < 20; beat++) {
        own.push(`${server} ${beat}`);
        await client.put(path, own.at(-1)!, { ttlMs: 1 });
        if (beat % 5 === server) await client.delete(path).catch(() => undefined);
      }
      return own;
    }),
  );
  await until(async () => values.length >= 60 && !(await other.exists(path)));
  expect(values.toSorted()).toEqual(written.flat().toSorted());
  watch.close();
});

it('a put takes effect once and in order although its connection is cut', async () => {
  await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
  await using client = createClient({ endpoints: [proxy.address], discover: false, logger: false });
  const paths = Array.from({ length: 6 }, newPath);
  for (const path of paths) await other.create(path, '', LONG);
  let chunks = 0;
  proxy.onBytes = (bytes) => {
    if (++chunks % 3 === 2 && chunks < 12) queueMicrotask(() => proxy.cut());
    return bytes;
  };
  const options = { timeoutMs: PATIENCE_MS };
  const results = await Promise.all(
    paths.flatMap((path) => [client.put(path, 'a', { ...LONG, ...options }), client.set(path, 'b', options)]),
  );
  expect(results.map(({ stat }) => stat.version)).toEqual(paths.flatMap(() => [1, 2]));
  expect(chunks).toBeGreaterThan(2);
});

it("has put's errors, for a new znode and for a renewal", async () => {
  const path = newPath();
  await other.put(`${path}/a`, '', LONG);
  await other.setQuota(path, { bytesHard: 5 });
  for (const name of ['a', 'b', 'c/d']) {
    const child = `${path}/${name}`;
    expect(await failure(other.put(child, 'too long', LONG))).toMatchObject({ code: 'QUOTA_EXCEEDED', path: child });
    for (const bytes of [1_048_577, 3_000_000])
      expect(await failure(other.put(child, new Uint8Array(bytes), LONG))).toMatchObject({ code: 'VALUE_TOO_LARGE' });
  }
  expect(await failure(other.put(`${path}/a`, '', { ttlMs: 5 }))).toMatchObject({ code: 'NODE_EXISTS' });
  expect(await failure(other.put('/', '', LONG))).toMatchObject({ code: 'NODE_EXISTS' });
  for (const ttlMs of [0, 1.5, 2 ** 40, '5', null])
    expect(await failure(other.put(path, '', { ttlMs } as never))).toMatchObject({ code: 'BAD_ARGUMENTS' });
  await other.setQuota(path, null);
  expect(await other.put(`${path}/a`, new Uint8Array(1_048_576), LONG)).toMatchObject({ stat: { version: 1 } });
});

it('many puts are sent before the first reply arrives', async () => {
  await using proxy = await TcpProxy.start(cluster.endpoints[0]!);
  await using client = createClient({ endpoints: [proxy.address], discover: false, timeoutMs: PATIENCE_MS });
  const parent = newPath();
  await client.create(parent);
  let chunks = 0;
  proxy.onBytes = (bytes) => (chunks++, bytes);
  await Promise.all(Array.from({ length: 500 }, (_, id) => client.put(`${parent}/${id}`, 'up', LONG)));
  expect(chunks).toBeLessThan(250);
});

it.each([1, 2, 3])(
  'a put that reaches server %i before its new cluster is ready waits for the level',
  async (first) => {
    await using own = new Cleanup();
    const fresh = await planCluster(own, 3);
    await fresh.start(first);
    const client = fresh.client({ endpoints: [fresh.members[first]!], discover: false, timeoutMs: PATIENCE_MS });
    const put = client.put('/early', 'up', LONG);
    await client.cluster.status();
    await fresh.serve(fresh.ids.filter((id) => id !== first));
    expect(await put).toMatchObject({ created: true });
  },
);

it.each([2, 7])('at feature level %i, a put is refused with the remedy, and later calls go on', async (levelMax) => {
  await using own = new Cleanup();
  const old = await planCluster(own, 1, { dependencies: { levelMax } });
  await old.start(1);
  const client = old.client({ timeoutMs: PATIENCE_MS });
  // The first round may arrive before the server has a leader.
  for (const path of ['/early', '/late']) {
    const [error, plain] = await Promise.all([failure(client.put(path, 'up', LONG)), client.put(path, 'plain')]);
    expect(error).toMatchObject({ code: 'UNIMPLEMENTED', outcome: 'rejected' });
    expect(error.message).toContain('"zkl level --now"');
    expect(plain.created).toBe(true);
  }
});

it('the unary Put says why it refuses a TTL znode', async () => {
  const path = newPath();
  await other.put(path, 'for now', LONG);
  const request = { method: 'POST', headers: { 'content-type': 'application/json' }, body: JSON.stringify({ path }) };
  const response = await fetch(`${cluster.url(1)}/zkl.v1.ZnodeService/Put`, request);
  expect(await response.text()).toMatch(/already_exists.*with Set/);
});
