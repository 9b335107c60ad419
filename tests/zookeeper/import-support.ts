// Fills a ZooKeeper with random writes, reads whole trees, and runs the import in this process.
import { OPEN_ACL, type Acl, type Stat } from '@zkl/wire';
import { CREATE_FLAGS, requests, type RawClient, type RawRequest } from '@zkl/zookeeper/testing';
import { resolveOptions } from '../../packages/server/src/options/resolve-options.ts';
import { importZooKeeper } from '../../packages/server/src/restore-server.ts';
import {
  encodeLog,
  encodeSnapshot,
  numbered,
  txn,
  writeDataDir,
  zxid,
} from '../../packages/zookeeper/src/testing/test-snapshots-and-logs.ts';
import { temporaryDirectory, type Cleanup } from '../support/cleanup.ts';
import type { TestServerOptions } from '../support/cluster.ts';

type ImportRequest = Parameters<typeof importZooKeeper>[1];

/** A first import with `zookeeper.enabled`. By default it neither waits nor keeps the sessions. */
export function runImport(server: TestServerOptions, directory: string, request: Partial<ImportRequest> = {}) {
  const { dependencies: _dependencies, logger: _logger, ...input } = server;
  const options = resolveOptions({ zookeeper: { enabled: true }, ...input });
  return importZooKeeper(options, {
    directories: [directory],
    keepSessions: false,
    wait: false,
    afterEpoch: 0,
    ...request,
  });
}

export const SESSION = zxid(0x8100_0001, 7);

/** Writes a ZooKeeper data directory with one session, whose ephemeral znode has an ACL. */
export async function smallSource(cleanup: Cleanup, { timeoutMs = 4_000, epoch = 3 } = {}): Promise<string> {
  const acl = [{ permissions: 1, scheme: 'world', id: 'anyone' }];
  const create = { ...txn.create('/lock', 1, { acl, isEphemeral: true }), session: SESSION };
  return writeDataDir(await temporaryDirectory(cleanup), {
    'snapshot.0': encodeSnapshot({ sessions: [[SESSION, timeoutMs]], znodes: [{ path: '' }] }),
    [`log.${epoch.toString(16)}00000001`]: encodeLog(numbered(zxid(epoch, 1), [create])),
  });
}

/** Clients on loopback may do everything under each of these ACLs. */
const ACLS: readonly Acl[] = [
  OPEN_ACL,
  [{ permissions: 31, scheme: 'ip', id: '127.0.0.0/8' }],
  [{ permissions: 3, scheme: 'digest', id: 'app:aGFzaA==' }, ...OPEN_ACL],
];

/**
 * Returns a source of random writes below `/r`, of every kind. Many of them fail, which ZooKeeper
 * logs too. `/r` and the first requests keep each ACL in use, as ZooKeeper 3.8 cannot recover from
 * a fuzzy snapshot that lacks one.
 */
export function* randomWrites(seed: number, names = 6): Generator<RawRequest, never> {
  let state = seed;
  const below = (end: number): number =>
    Math.floor(((state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32) * end);
  const path = (): string => `/r${Array.from({ length: 1 + below(3) }, () => `/${below(names)}`).join('')}`;
  const data = (): Uint8Array | null => (below(8) === 0 ? null : Buffer.alloc(below(40), below(256)));
  const acl = (): Acl => ACLS[below(ACLS.length)]!;
  const kinds: (() => RawRequest)[] = [
    () => requests.create(path(), data(), { acl: acl() }),
    () => requests.create(`${path()}-`, data(), { flags: CREATE_FLAGS.sequential }),
    () => requests.delete(path()),
    () => requests.setData(path(), data()),
    () => requests.create2(path(), data(), { flags: below(2) }),
    () => requests.createContainer(path(), data(), { acl: acl() }),
    () => requests.createTtl(path(), data(), 2 ** 35),
    () => requests.setAcl(path(), acl()),
    () => requests.multi(requests.check('/r'), kinds[below(4)]!(), kinds[below(4)]!()),
  ];
  for (const [at, one] of ACLS.entries()) yield requests.create(at === 0 ? '/r' : `/acl-${at}`, '', { acl: one });
  for (;;) yield kinds[below(kinds.length)]!();
}

/** Sends the next `count` writes at once, and resolves when all have a response or have failed. */
export function sendWrites(client: RawClient, writes: Iterator<RawRequest, never>, count: number): Promise<unknown> {
  return Promise.all(Array.from({ length: count }, () => client.send(writes.next().value)));
}

export type Tree = Record<string, { readonly data: string | null; readonly stat: Stat; readonly acl: Acl }>;

/** Reads every znode but `/zookeeper` and its subtree. Data are in hexadecimal. */
export async function readTree(client: RawClient, path = '/', tree: Tree = {}): Promise<Tree> {
  const [{ data, stat }, { acl }, names] = await Promise.all([
    client.call(requests.getData(path)),
    client.call(requests.getAcl(path)),
    client.call(requests.getChildren(path)),
  ]);
  tree[path] = { data: data && data.toString('hex'), stat, acl };
  const children = names.map((name) => `${path === '/' ? '' : path}/${name}`).filter((child) => child !== '/zookeeper');
  await Promise.all(children.map((child) => readTree(client, child, tree)));
  return tree;
}
