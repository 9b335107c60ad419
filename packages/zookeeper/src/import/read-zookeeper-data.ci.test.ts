import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { createServer, type AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { gzipSync } from 'node:zlib';
import { ZXID_ZERO, type Zxid } from '@zkl/wire';
import { describe, expect, it, onTestFinished } from 'vitest';
import { sessionPassword } from './ephemeral-owner.ts';
import { readZooKeeperData, type ReadOptions, type ZooKeeperData } from './read-zookeeper-data.ts';
import {
  encodeLog,
  encodeSnapshot,
  numbered,
  txn,
  writeDataDir,
  zxid,
  type TestTransaction,
} from '../testing/test-snapshots-and-logs.ts';
import { dump, LIMITS, type DumpedZnode } from '../testing/test-replay.ts';

const RECORDED = fileURLToPath(new URL('../../testdata/zookeeper-3.8.0', import.meta.url));
const SNAPSHOT = encodeSnapshot({
  sessions: [1, 2].map((counter) => [zxid(1, counter), 4_000]),
  znodes: [{ path: '' }, { path: '/a' }],
});
const acl = [{ permissions: 1, scheme: 'world', id: 'anyone' }];
const LOG = encodeLog(numbered(zxid(3, 1), [txn.create('/a/b', 1, { acl })]));
const FILES = { 'snapshot.0': SNAPSHOT, 'log.300000001': LOG };

async function dataDir(files: Record<string, Uint8Array | string>): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'zkl-import-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  return writeDataDir(directory, files);
}

function read(directories: string[], options: Partial<ReadOptions> = {}): Promise<ZooKeeperData> {
  const defaults = { dataBytesMax: Infinity, keepSessions: false, isProtocolEnabled: true, addresses: [] };
  return readZooKeeperData({ ...defaults, directories, limits: LIMITS, aclBypass: () => undefined, ...options });
}

it('reads files of ZooKeeper 3.8.0 as that server showed them', async () => {
  const shown = JSON.parse(await readFile(join(RECORDED, 'shown.json'), 'utf8')) as {
    session: Zxid;
    password: string;
    znodes: Record<string, DumpedZnode>;
  };
  const { state, warnings } = await read([RECORDED]);
  // ZooKeeper's root counts its child /zookeeper.
  const { '/': _root, ...znodes } = dump(state);
  expect(znodes).toEqual(shown.znodes);
  expect(warnings).toEqual([]);
  expect(state.session(shown.session)?.ephemerals).toBeGreaterThan(0);
  expect(sessionPassword(shown.session).toString('hex')).toBe(shown.password);
});

it('computes the digest that ZooKeeper 3.8.0 has logged', async () => {
  const newEpoch = (operation: Omit<TestTransaction, 'zxid'>): Promise<string> =>
    dataDir({ 'log.100000001': encodeLog(numbered(zxid(1, 1), [operation])) });
  // This is the last digest in the recorded log.
  const digest = zxid(7, 0x24c8_be57);
  expect((await read([RECORDED, await newEpoch({ ...txn.multi(), digest })])).state.appliedZxid).toEqual(zxid(1, 1));
  await expect(read([RECORDED, await newEpoch({ ...txn.multi(), digest: zxid(8, digest.counter) })])).rejects.toThrow(
    'digest',
  );
});

describe('the directories', () => {
  it('may be dataDir, its version-2, the same twice, or two in any order', async () => {
    const whole = await dataDir({ ...FILES, 'snapshot.5.tmp': '', 'log.300000001.fixed': '' });
    const [snapshots, logs] = [await dataDir({ 'snapshot.0': SNAPSHOT }), await dataDir({ 'log.300000001': LOG })];
    const inner = join(whole, 'version-2');
    for (const directories of [[whole], [inner], [whole, inner], [snapshots, logs], [logs, snapshots]]) {
      expect(await read(directories)).toMatchObject({ state: { znodeCount: 3 }, warnings: [], epochMax: 3 });
    }
  });

  it('give the epoch that the server has accepted', async () => {
    expect((await read([await dataDir({ ...FILES, acceptedEpoch: '9', currentEpoch: '8' })])).epochMax).toBe(9);
    await expect(read([await dataDir({ ...FILES, acceptedEpoch: '2100000000' })])).rejects.toThrow('epoch 2100000000');
  });

  it('may have gzip snapshots, also partial ones, but no Snappy snapshot as the newest', async () => {
    const gzip = gzipSync(SNAPSHOT);
    const files = { 'snapshot.0.gz': gzip, 'snapshot.0.snappy': '', 'log.300000001': LOG };
    const { state, warnings } = await read([
      await dataDir({ ...files, 'snapshot.300000001.gz': gzip.subarray(0, -9) }),
    ]);
    expect([state.znodeCount, warnings]).toEqual([3, [expect.stringContaining('300000001.gz cannot be decompressed')]]);
    await expect(read([await dataDir({ ...files, 'snapshot.300000001.snappy': '' })])).rejects.toThrow(
      /Snappy.*snapshot.compression.method=gz/,
    );
  });

  it('are read with progress reports', async () => {
    const data = Buffer.alloc(1 << 20);
    const znodes = [{ path: '' }, { path: '/a', data }, { path: '/b', data }, { path: '/c', data }];
    const fractions: number[] = [];
    await read([await dataDir({ ...FILES, 'snapshot.0': encodeSnapshot({ znodes, digestZxid: ZXID_ZERO }) })], {
      onFileProgress: (path, fraction) => path.endsWith('snapshot.0') && fractions.push(fraction),
    });
    expect([fractions[0]! < 1, fractions.at(-1)]).toEqual([true, 1]);
  });
});

describe('a running ZooKeeper is refused', () => {
  it('if its files change', async () => {
    const directory = await dataDir(FILES);
    const onFileProgress = (): void => appendFileSync(join(directory, 'version-2', 'log.300000001'), 'x');
    await expect(read([directory], { onFileProgress })).rejects.toThrow('the files changed while they were read');
  });

  it.each([
    ['This ZooKeeper instance is not currently serving requests', true],
    ['srvr is not executed because it is not in the whitelist.', true],
    ['', false],
  ])('if it responds "%s": %s', async (response, isRefused) => {
    const server = createServer((socket) => socket.once('data', () => socket.end(response))).listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');
    const addresses = [{ host: '127.0.0.1', port: (server.address() as AddressInfo).port }];
    const result = await read([await dataDir(FILES)], { addresses }).catch((error: Error) => error.message);
    expect(result).toEqual(isRefused ? expect.stringContaining('still running at 127.0.0.1:') : expect.any(Object));
  });
});

it.each<[Partial<ReadOptions>, string]>([
  [{ dataBytesMax: 100 }, 'limits.dataBytesMax is 100'],
  [{ keepSessions: true, limits: { ...LIMITS, sessionsMax: 1 } }, 'there are 2 sessions'],
  [{ keepSessions: true, isProtocolEnabled: false }, 'set zookeeper.enabled'],
  [{ aclBypass: () => 'it is open' }, '"/a/b" has an ACL, but it is open'],
])('refuses data that do not fit the options %o', async (options, message) => {
  await expect(read([await dataDir(FILES)], options)).rejects.toThrow(message);
});

it('warns about kept sessions, and about a disabled protocol', async () => {
  const directory = await dataDir(FILES);
  expect((await read([directory], { keepSessions: true })).warnings).toEqual([expect.stringContaining('password')]);
  expect((await read([directory], { isProtocolEnabled: false })).warnings).toEqual([
    expect.stringContaining('zookeeper.enabled'),
  ]);
});
