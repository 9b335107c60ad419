/** The features in which one call or command handles many items. */
import { mkdir, readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { WatchScope } from '@zkl/protocol';
import { requests } from '@zkl/zookeeper/testing';
import { changeChildren, childrenHave, countOf, createChildren, createTree, hasNoChildren } from './feature.ts';
import { hexOf, linesOf, NEW_BYTES, NEW_VALUE, VALUE, type Feature, type Scene } from './feature.ts';

const READ = { shape: 'bulk', work: [0, 1], prepare: createChildren } as const;
const READ_TREE = { ...READ, prepare: createTree } as const;
const WRITE = { shape: 'bulk', work: [1, 0], check: childrenHave(NEW_VALUE) } as const;
const data = NEW_BYTES;

const fileOf = ({ directory }: Scene): string => join(directory, 'file');
const kilobytesOf = ({ size }: Scene): Buffer => Buffer.alloc(1_000 * size, 'k');
const hasCopy = async ({ admin, root, size }: Scene): Promise<boolean> =>
  (await admin.count(`${root}/copy`)).count === size - 1;

/** Reads a paged listing to its end, and counts the items. */
async function countPages(
  read: (cursor: string) => Promise<[items: readonly unknown[], next: string]>,
): Promise<number> {
  let [count, cursor] = [0, ''];
  do {
    const [items, next] = await read(cursor);
    [count, cursor] = [count + items.length, next];
  } while (cursor !== '');
  return count;
}

export const BULK_FEATURES: readonly Feature[] = [
  {
    name: 'large value',
    ...WRITE,
    size: 100,
    work: [1, 1],
    prepare: (scene) => writeFile(fileOf(scene), kilobytesOf(scene)),
    check: async ({ admin, root, size }) => (await admin.get(root)).stat.dataLength === 1_000 * size,
    sdk: ({ client }, scene) => client.set(scene.root, kilobytesOf(scene)).then(() => client.get(scene.root)),
    rpc: ({ znode }, scene) =>
      znode.set({ path: scene.root, data: kilobytesOf(scene) }).then(() => znode.get({ path: scene.root })),
    zookeeper: ({ call }, scene) =>
      call(requests.setData(scene.root, kilobytesOf(scene))).then(() => call(requests.getData(scene.root))),
    zkl: (zkl, scene) => zkl('set', scene.root, '--from-file', fileOf(scene)).then(() => zkl('get', scene.root)),
  },
  {
    name: 'transaction',
    ...WRITE,
    size: 100,
    sdk: ({ client }, { paths }) =>
      paths.reduce((transaction, path) => transaction.create(path, NEW_VALUE), client.transaction()).commit(),
    rpc: ({ znode }, { paths }) =>
      znode.transact({ then: paths.map((path) => ({ kind: { case: 'create', value: { path, data } } })) }),
    zookeeper: ({ call }, { paths }) => call(requests.multi(...paths.map((path) => requests.create(path, data)))),
    zkl: (zkl, { paths }) => zkl('txn', ...paths.map((path) => `create ${path} ${NEW_VALUE}`)),
  },
  {
    name: 'multiRead',
    ...READ,
    size: 12,
    sdk: async ({ client }, { paths }) =>
      (await client.multiRead(paths.map((get) => ({ get })))).answers.at(paths.length - 1)?.kind === 'node',
    async rpc({ znode }, { paths, size }) {
      const reads = paths.map((path) => ({ kind: { case: 'get', value: { path } } }) as const);
      return (await znode.multiRead({ reads })).results[size - 1]?.kind.case === 'get';
    },
    zookeeper: async ({ call }, { paths, size }) =>
      (await call(requests.multiRead(...paths.map((path) => requests.getData(path)))))[size - 1]?.error === 0,
  },
  {
    name: 'children',
    ...READ,
    sdk: async ({ client }, { root, size }) => (await countOf(client.children(root))) === size,
    rpc: async ({ znode }, { root, size }) =>
      (await countPages(async (startAfter) => {
        const { children, more } = await znode.listChildren({ path: root, startAfter });
        return [children, more ? children.at(-1)!.name : ''];
      })) === size,
    zookeeper: async ({ call }, { root, size }) => (await call(requests.getChildren2(root))).children.length === size,
    zkl: async (zkl, { root, size }) => linesOf(await zkl('ls', root)) === size,
  },
  {
    name: 'count',
    ...READ_TREE,
    sdk: async ({ client }, { root, size }) => (await client.count(root)).count === size,
    rpc: async ({ znode }, { root, size }) => (await znode.count({ path: root })).count === BigInt(size),
    zookeeper: async ({ call }, { root, size }) => (await call(requests.getAllChildrenNumber(root))) === size,
    zkl: async (zkl, { root, size }) => (await zkl('count', root)).replaceAll(',', '').includes(String(size)),
  },
  {
    name: 'recursive delete',
    ...WRITE,
    prepare: createTree,
    check: hasNoChildren,
    sdk: ({ client }, { path }) => client.deleteRecursive(path),
    rpc: ({ znode }, { path }) => znode.deleteRecursive({ path }),
    zkl: (zkl, { path }) => zkl('rm', '-r', path),
  },
  {
    name: 'events',
    ...READ,
    prepare: changeChildren,
    sdk: async ({ client }, { root, zxid, size }) =>
      (await countOf(client.watch(root, { scope: 'subtree', from: zxid, data: true }), size)) === size,
    async rpc({ watch }, { root, zxid, size, cleanup }) {
      const stop = new AbortController();
      cleanup.defer(() => stop.abort());
      const responses = watch.watch({ path: root, scope: WatchScope.SUBTREE, fromZxid: zxid, withData: true }, stop);
      return (await countOf(responses, size, ({ batch }) => batch?.events.length ?? 0)) === size;
    },
    async zookeeper({ call, events }, { paths, size }) {
      const arrived = events(size);
      await call(requests.setWatches({ epoch: 0, counter: 0 }, { data: paths }));
      return arrived;
    },
    zkl: async (zkl, { root, zxid, size }) =>
      linesOf(await zkl('watch', root, '--scope=subtree', '--data', `--from=${hexOf(zxid)}`, `--count=${size}`)) >=
      size,
  },
  {
    name: 'mirror',
    ...READ_TREE,
    async sdk({ client }, { path, size }) {
      await using mirror = await client.mirror(path);
      return mirror.size === size;
    },
    async rpc({ watch }, { path, size, cleanup }) {
      const stop = new AbortController();
      cleanup.defer(() => stop.abort());
      const responses = watch.watch({ path, scope: WatchScope.SUBTREE, withSnapshot: true, withData: true }, stop);
      return (await countOf(responses, size, ({ batch }) => batch?.snapshot?.nodes.length ?? 0)) === size;
    },
  },
  {
    name: 'history',
    ...READ,
    size: 100,
    prepare: ({ admin, root, paths }) => Promise.all(paths.map((path) => admin.set(root, path))),
    sdk: async ({ client }, { root, size }) => (await client.history(root, { limit: size })).versions.length === size,
    rpc: async ({ history }, { root, size }) =>
      (await history.getHistory({ path: root, pageSize: size })).versions.length === size,
    zkl: async (zkl, { root, size }) => linesOf(await zkl('history', root, `--limit=${size}`)) >= size,
  },
  {
    name: 'history -R',
    ...READ,
    prepare: changeChildren,
    rpc: async ({ inspect }, { root, size }) =>
      (await countPages(async (cursor) => {
        const { changes, nextCursor } = await inspect.listChanges({ path: root, cursor });
        return [changes, nextCursor];
      })) > size,
    zkl: async (zkl, { root, size }) => linesOf(await zkl('history', '-R', root, `--limit=${size}`)) >= size,
  },
  {
    name: 'undo',
    shape: 'bulk',
    work: [1, 2],
    prepare: changeChildren,
    check: childrenHave(VALUE),
    zkl: (zkl, { root, zxid }) => zkl('undo', root, '--at', hexOf(zxid)),
  },
  { name: 'ls -R', ...READ_TREE, zkl: async (zkl, { root, size }) => linesOf(await zkl('ls', '-R', root)) === size },
  {
    name: 'tree',
    ...READ_TREE,
    zkl: async (zkl, { root, size }) => linesOf(await zkl('tree', root, `--limit=${size}`, '--depth=9')) >= size,
  },
  {
    name: 'du',
    ...READ_TREE,
    zkl: async (zkl, { path, size }) => (await zkl('du', path, '--json')).includes(`"znodes":${size}`),
  },
  {
    name: 'find',
    ...READ_TREE,
    zkl: async (zkl, { path, size }) => linesOf(await zkl('find', path, '--value', 'vv')) === size,
  },
  {
    name: 'cp',
    ...READ_TREE,
    work: [1, 1],
    check: hasCopy,
    zkl: (zkl, { root, path }) => zkl('cp', path, `${root}/copy`),
  },
  {
    name: 'mv',
    ...READ_TREE,
    size: 100,
    work: [2, 1],
    check: async (scene) => (await hasCopy(scene)) && (await scene.admin.exists(scene.path)) === undefined,
    zkl: (zkl, { root, path }) => zkl('mv', path, `${root}/copy`),
  },
  {
    name: 'export',
    ...READ_TREE,
    check: async (scene) => (await readFile(fileOf(scene), 'utf8')).split(VALUE).length === scene.size + 1,
    zkl: (zkl, scene) => zkl('export', scene.path, '--to-file', fileOf(scene)),
  },
  {
    name: 'import',
    ...WRITE,
    prepare(scene) {
      const znodes = scene.paths.map((path) => ({ path: basename(path), value: NEW_VALUE }));
      return writeFile(fileOf(scene), JSON.stringify({ format: 'zkl-export/1', znodes }));
    },
    zkl: (zkl, scene) => zkl('import', scene.root, '--from-file', fileOf(scene)),
  },
  {
    name: 'apply',
    ...WRITE,
    size: 100,
    async prepare(scene) {
      await mkdir(fileOf(scene));
      for (const path of scene.paths) await writeFile(join(fileOf(scene), basename(path)), NEW_VALUE);
    },
    zkl: (zkl, scene) => zkl('apply', fileOf(scene), scene.root),
  },
  {
    name: 'backup',
    ...READ,
    check: async ({ directory }) => (await readdir(directory)).length > 0,
    sdk: ({ client }, { sdk, directory }) => sdk.saveBackup(client, directory, { fresh: true }),
    zkl: (zkl, { directory }) => zkl('backup', 'save', directory, '--fresh'),
  },
  {
    name: 'list locks',
    ...READ,
    size: 100,
    async prepare({ sdk, admin, paths, cleanup }) {
      const session = await admin.session();
      cleanup.defer(() => session.close());
      await Promise.all(paths.map((path) => new sdk.Lock(session, path).acquire()));
    },
    sdk: async ({ client }, { sdk, root, size }) =>
      (await countPages(async (cursor) => {
        const { locks, next = '' } = await new sdk.Inspector(client).listLocks(root, { cursor });
        return [locks, next];
      })) === size,
    rpc: async ({ inspect }, { root, size }) =>
      (await countPages(async (cursor) => {
        const { locks, nextCursor } = await inspect.listLocks({ path: root, cursor });
        return [locks, nextCursor];
      })) === size,
    zkl: async (zkl, { root, size }) => linesOf(await zkl('locks', root, `--limit=${size}`)) >= size,
  },
  {
    name: 'list sessions',
    ...READ,
    size: 10,
    async prepare({ admin, paths, cleanup }) {
      const sessions = await Promise.all(paths.map(() => admin.session()));
      cleanup.defer(() => Promise.all(sessions.map((session) => session.close())));
    },
    sdk: async ({ client }, { sdk, size }) =>
      (await new sdk.Inspector(client).listSessions({ pageSize: size })).sessions.length === size,
    rpc: async ({ inspect }, { size }) => (await inspect.listSessions({ pageSize: size })).sessions.length === size,
    zkl: async (zkl, { size }) => linesOf(await zkl('sessions', `--limit=${size}`)) >= size,
  },
];
