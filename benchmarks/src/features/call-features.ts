/** The features whose units are single calls. */
import { createHash } from 'node:crypto';
import { Consistency, CreateMode, WatchScope } from '@zkl/protocol';
import { OPEN_ACL } from '@zkl/wire';
import { CREATE_FLAGS, requests, WATCHER_TYPE } from '@zkl/zookeeper/testing';
import { changeChildren, childrenHave, countOf, createChildren, hasNoChildren, hexOf, textOf } from './feature.ts';
import { HOUR_MS, NEW_BYTES, NEW_VALUE, VALUE, type Feature, type Scene } from './feature.ts';
import type { Callers } from './callers.ts';

const WRITE = { shape: 'concurrent', work: [1, 0], check: childrenHave(NEW_VALUE) } as const;
const OVERWRITE = { ...WRITE, prepare: createChildren } as const;
const READ = { shape: 'concurrent', work: [0, 1], prepare: createChildren } as const;
const data = NEW_BYTES;
const secret = Buffer.alloc(16, 1);
const secretHash = createHash('sha256').update(secret).digest();

const SET: Feature = {
  name: 'set',
  ...OVERWRITE,
  sdk: ({ client }, { each }) => each((path) => client.set(path, NEW_VALUE)),
  rpc: ({ znode }, { each }) => each((path) => znode.set({ path, data })),
  zookeeper: ({ call }, { each }) => each((path) => call(requests.setData(path, data))),
  zkl: (zkl, { path }) => zkl('set', path, NEW_VALUE),
};
const GET: Feature = {
  name: 'get',
  ...READ,
  sdk: ({ client }, { each }) => each(async (path) => (await client.get(path)).text() === VALUE),
  rpc: ({ znode }, { each }) => each(async (path) => textOf((await znode.get({ path })).data) === VALUE),
  zookeeper: ({ call }, { each }) => each(async (path) => textOf((await call(requests.getData(path))).data) === VALUE),
  zkl: async (zkl, { path }) => (await zkl('get', path)).includes(VALUE),
};

/** The plain write and read, to which all figures refer. */
export const PLAIN = {
  concurrent: [SET, GET],
  serial: [
    { ...SET, name: 'serial set', shape: 'serial' },
    { ...GET, name: 'serial get', shape: 'serial' },
  ],
} satisfies Record<string, [Feature, Feature]>;

async function openSession({ session }: Callers['rpc']): Promise<{ sessionId: bigint; secret: Uint8Array }> {
  return { sessionId: (await session.open({ timeoutMs: 30_000, secretHash })).sessionId, secret };
}

const hasTtl = async (scene: Scene): Promise<boolean> =>
  (await WRITE.check(scene)) &&
  (await new scene.sdk.Inspector(scene.admin).describeZnode(scene.path)).ttlMs === HOUR_MS;

export const CALL_FEATURES: readonly Feature[] = [
  {
    name: 'conditional set',
    ...OVERWRITE,
    prepare: async (scene) => {
      await createChildren(scene);
      scene.zxid = (await scene.admin.get(scene.path)).stat.mzxid;
    },
    sdk: ({ client }, { each, zxid }) => each((path) => client.set(path, NEW_VALUE, { mzxid: zxid })),
    rpc: ({ znode }, { each }) => each((path) => znode.set({ path, data, expectedVersion: 0 })),
    zookeeper: ({ call }, { each }) => each((path) => call(requests.setData(path, data, 0))),
    zkl: (zkl, { path, zxid }) => zkl('set', path, NEW_VALUE, '--if-mzxid', hexOf(zxid)),
  },
  {
    name: 'create',
    ...WRITE,
    sdk: ({ client }, { each }) => each((path) => client.create(path, NEW_VALUE)),
    rpc: ({ znode }, { each }) => each((path) => znode.create({ path, data })),
    zookeeper: ({ call }, { each }) => each((path) => call(requests.create2(path, data))),
    zkl: (zkl, { path }) => zkl('create', path, NEW_VALUE),
  },
  {
    name: 'with parents',
    ...WRITE,
    work: [3, 0],
    check: async ({ admin, root, size }) => (await admin.count(root)).count === 3 * size,
    sdk: ({ client }, { each }) => each((path) => client.create(`${path}/a/b`, NEW_VALUE, { parents: true })),
    rpc: ({ znode }, { each }) => each((path) => znode.create({ path: `${path}/a/b`, data, parents: true })),
    zkl: (zkl, { path }) => zkl('create', `${path}/a/b`, NEW_VALUE, '--parents'),
  },
  {
    name: 'ephemeral sequential',
    ...WRITE,
    sdk: ({ session }, { each, path }) =>
      each(() => session.create(path, NEW_VALUE, { mode: 'ephemeral', sequential: true })),
    async rpc(rpc, { each, path, cleanup }) {
      const session = await openSession(rpc);
      cleanup.defer(() => rpc.session.close({ session }));
      return each(() => rpc.znode.create({ path, data, session, mode: CreateMode.EPHEMERAL_SEQUENTIAL }));
    },
    zookeeper: ({ call }, { each, path }) =>
      each(() => call(requests.create(path, data, { flags: CREATE_FLAGS.ephemeralSequential }))),
  },
  {
    name: 'container',
    ...WRITE,
    sdk: ({ client }, { each }) => each((path) => client.create(path, NEW_VALUE, { mode: 'container' })),
    rpc: ({ znode }, { each }) => each((path) => znode.create({ path, data, mode: CreateMode.CONTAINER })),
    zookeeper: ({ call }, { each }) => each((path) => call(requests.createContainer(path, data))),
    zkl: (zkl, { path }) => zkl('create', path, NEW_VALUE, '--container'),
  },
  {
    name: 'create TTL',
    ...WRITE,
    check: hasTtl,
    sdk: ({ client }, { each }) => each((path) => client.create(path, NEW_VALUE, { ttlMs: HOUR_MS })),
    rpc: ({ znode }, { each }) =>
      each((path) => znode.create({ path, data, mode: CreateMode.TTL, ttlMs: BigInt(HOUR_MS) })),
    zookeeper: ({ call }, { each }) => each((path) => call(requests.createTtl(path, data, HOUR_MS))),
    zkl: (zkl, { path }) => zkl('create', path, NEW_VALUE, '--ttl', '1h'),
  },
  {
    name: 'put',
    ...WRITE,
    sdk: ({ client }, { each }) => each((path) => client.put(path, NEW_VALUE)),
    rpc: ({ znode }, { each }) => each((path) => znode.put({ path, data })),
    zkl: (zkl, { path }) => zkl('put', path, NEW_VALUE),
  },
  {
    name: 'put TTL',
    ...WRITE,
    prepare: ({ admin, each }) => each((path) => admin.create(path, VALUE, { ttlMs: HOUR_MS })),
    check: hasTtl,
    sdk: ({ client }, { each }) => each((path) => client.put(path, NEW_VALUE, { ttlMs: HOUR_MS })),
    zkl: (zkl, { path }) => zkl('put', path, NEW_VALUE, '--ttl', '1h'),
  },
  {
    name: 'delete',
    ...OVERWRITE,
    check: hasNoChildren,
    sdk: ({ client }, { each }) => each((path) => client.delete(path)),
    rpc: ({ znode }, { each }) => each((path) => znode.delete({ path })),
    zookeeper: ({ call }, { each }) => each((path) => call(requests.delete(path))),
    zkl: (zkl, { path }) => zkl('delete', path),
  },
  {
    name: 'exists',
    ...READ,
    sdk: ({ client }, { each }) => each(async (path) => (await client.exists(path))?.version === 0),
    rpc: ({ znode }, { each }) => each(async (path) => (await znode.exists({ path })).stat?.version === 0),
    zookeeper: ({ call }, { each }) => each(async (path) => (await call(requests.exists(path))).version === 0),
    zkl: async (zkl, { path }) => (await zkl('stat', path)).includes('czxid'),
  },
  {
    name: 'local get',
    ...READ,
    sdk: ({ client }, { each }) =>
      each(async (path) => (await client.get(path, { consistency: 'local' })).text() === VALUE),
    rpc: ({ znode }, { each }) =>
      each(
        async (path) => textOf((await znode.get({ path, read: { consistency: Consistency.LOCAL } })).data) === VALUE,
      ),
    zkl: async (zkl, { path }) => (await zkl('get', path, '--consistency', 'local')).includes(VALUE),
  },
  {
    name: 'earlier get',
    ...READ,
    prepare: changeChildren,
    sdk: ({ client }, { each, zxid }) => each(async (path) => (await client.get(path, { at: zxid })).text() === VALUE),
    rpc: ({ history }, { each, zxid }) =>
      each(async (path) => {
        const { versions } = await history.getHistory({ path, untilZxid: zxid, pageSize: 1 });
        return textOf(versions[0]?.data) === VALUE;
      }),
    zkl: async (zkl, { path, zxid }) => (await zkl('get', path, '--at', hexOf(zxid))).includes(VALUE),
  },
  {
    name: 'quota',
    ...READ,
    work: [1, 1],
    sdk: ({ client }, { each }) =>
      each(async (path) => {
        await client.setQuota(path, { countHard: 77 });
        return (await client.quota(path)).quota?.countHard === 77;
      }),
    rpc: ({ znode }, { each }) =>
      each(async (path) => {
        await znode.setQuota({ path, quota: { countHard: 77n } });
        return (await znode.getQuota({ path })).quota?.countHard === 77n;
      }),
    async zkl(zkl, { path }) {
      await zkl('quota', 'set', path, '--count-hard', '77');
      return (await zkl('quota', path)).includes('77');
    },
  },
  {
    name: 'ACL, sync',
    ...READ,
    work: [1, 2],
    zookeeper: ({ call }, { each }) =>
      each(async (path) => {
        await Promise.all([call(requests.setAcl(path, OPEN_ACL)), call(requests.sync(path))]);
        return (await call(requests.getAcl(path))).stat.aversion === 1;
      }),
  },
  {
    name: 'register',
    shape: 'concurrent',
    work: [2, 1],
    sdk: ({ client: { register } }, { each, root }) =>
      each(async () => {
        await register.write(root);
        return (await register.guess(root)).matched && (await register.read()).text() === root;
      }),
    rpc: ({ register }, { each, root }) =>
      each(async () => {
        const value = Buffer.from(root);
        await register.write({ value });
        return (await register.guess({ value })).matched && textOf((await register.read({})).value) === root;
      }),
    async zkl(zkl, { root }) {
      await zkl('write', root);
      await zkl('guess', root);
      return (await zkl('read')).includes(root);
    },
  },
  {
    name: 'session',
    shape: 'concurrent',
    size: 10,
    work: [3, 0],
    check: async (scene) => (await scene.admin.get(scene.root)).stat.pzxid > scene.zxid && hasNoChildren(scene),
    sdk: ({ client }, { each }) =>
      each(async (path) => {
        await using session = await client.session();
        await session.create(path, NEW_VALUE, { mode: 'ephemeral' });
      }),
    rpc: (rpc, { each }) =>
      each(async (path) => {
        const session = await openSession(rpc);
        const creating = rpc.znode.create({ path, data, session, mode: CreateMode.EPHEMERAL });
        await Promise.all([creating, rpc.session.keepAlive({ session })]);
        await rpc.session.close({ session });
      }),
    zookeeper: ({ connect }, { each }) =>
      each(async (path) => {
        const { call } = await connect();
        const creating = call(requests.create(path, data, { flags: CREATE_FLAGS.ephemeral }));
        await Promise.all([creating, call(requests.getEphemerals(path))]);
        await call(requests.closeSession());
      }),
  },
  {
    name: 'new watch',
    ...READ,
    size: 10,
    work: [1, 2],
    sdk: ({ client }, { each }) =>
      each(async (path) => {
        const watch = client.watch(path);
        await watch.ready();
        return (await Promise.all([countOf(watch, 1), client.set(path, NEW_VALUE)]))[0] === 1;
      }),
    rpc: ({ watch, znode }, { each }) =>
      each(async (path) => {
        const stop = new AbortController();
        let writing: Promise<unknown> | undefined;
        for await (const { batch } of watch.watch({ path, scope: WatchScope.NODE }, stop)) {
          writing ??= znode.set({ path, data });
          if (batch?.events.length === 1) break;
        }
        stop.abort();
        return (await writing) !== undefined;
      }),
    async zookeeper({ call, events }, { each, size }) {
      const arrived = events(size);
      await each(async (path) => {
        await call(requests.addWatch(path));
        await Promise.all([call(requests.setData(path, data)), call(requests.removeWatches(path, WATCHER_TYPE.any))]);
      });
      return arrived;
    },
  },
  {
    name: 'status',
    shape: 'concurrent',
    size: 10,
    work: [0, 5],
    sdk: ({ client: { cluster } }, { each }) =>
      each(async () => {
        const others = [cluster.members(), cluster.level(), cluster.limits(), cluster.whoami()];
        return (await Promise.all([cluster.status(), ...others]))[0].serving;
      }),
    rpc: ({ cluster, auth }, { each }) =>
      each(async () => {
        const others = [cluster.listMembers({}), cluster.getLevel({}), cluster.getLimits({}), auth.whoAmI({})];
        return (await Promise.all([cluster.status({}), ...others]))[0].serving;
      }),
    zkl: async (zkl) => (await zkl('status')).includes('lead'),
  },
  {
    name: 'inspect',
    ...READ,
    size: 10,
    work: [0, 5],
    rpc: ({ inspect }, { each }) =>
      each(async (path) => {
        const ofZnode = [
          inspect.describeZnode({ path }),
          inspect.listAttributes({ path }),
          inspect.checkData({ path }),
        ];
        return (await Promise.all([inspect.overview({}), inspect.listClients({}), ...ofZnode]))[0].reports.length > 0;
      }),
    zkl: async (zkl) => (await zkl('clients')).includes('127.0.0.1'),
  },
];
