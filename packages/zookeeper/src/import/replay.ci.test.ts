import { ZnodeStateMachine } from '@zkl/state-machine';
import { LEVEL_OF_ZOOKEEPER, OPEN_ACL, ZXID_ZERO, type Acl, type Zxid } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { OP } from '../protocol.ts';
import type { DataFile } from './data-files.ts';
import { DataTree } from './data-tree.ts';
import { CONTAINER_OWNER } from './ephemeral-owner.ts';
import { replayFiles } from './replay.ts';
import { decodeSnapshot } from './snapshot-file.ts';
import {
  encodeLog,
  encodeSnapshot,
  memoryFile,
  numbered,
  TIME_MS,
  txn,
  zxid,
} from '../testing/test-snapshots-and-logs.ts';
import type { TestSnapshot, TestTransaction, TestZnode } from '../testing/test-snapshots-and-logs.ts';
import { dump, LIMITS, replay } from '../testing/test-replay.ts';
import { treeDigest } from './tree-digest.ts';

const SESSION = zxid(0x0100_1234, 0x5678_0001);
const PRIVATE: Acl = [{ permissions: 31, scheme: 'digest', id: 'app:aGFzaA==' }];
const ROOT: TestZnode[] = [{ path: '' }, { path: '/zookeeper' }, { path: '/zookeeper/quota' }];

function snapshot(id: Zxid, znodes: readonly TestZnode[] = [], more: Partial<TestSnapshot> = {}): DataFile {
  return memoryFile('snapshot', id, encodeSnapshot({ znodes: [...ROOT, ...znodes], ...more }));
}

function log(first: Zxid, ...operations: Omit<TestTransaction, 'zxid'>[]): DataFile {
  return memoryFile('log', first, encodeLog(numbered(first, operations)));
}

const EMPTY = snapshot(ZXID_ZERO);
const IDLE = log(zxid(1, 1), txn.error());

function refusal(code: string, message: RegExp): object {
  return { name: 'ImportError', code, message: expect.stringMatching(message) as string };
}

describe('a snapshot', () => {
  const stat = {
    czxid: zxid(0, 1),
    mzxid: zxid(0, 2),
    pzxid: zxid(0, 3),
    ctimeMs: 4,
    mtimeMs: 5,
    version: 6,
    aversion: 7,
  };
  const znodes = [
    { path: '/a', data: Buffer.from('ab'), aclKey: 9, creates: 8, ...stat },
    { path: '/a/null' },
    { path: '/a/é', data: Buffer.alloc(0), owner: SESSION },
  ];
  const content = { sessions: [[SESSION, 4_000]] as const, acls: new Map([[9, PRIVATE]]) };

  it.each([
    ['3.4', {}],
    ['3.6', { digestZxid: zxid(0, 3) }],
    ['3.9', { digestZxid: zxid(0, 3), lastZxid: zxid(0, 3) }],
    ['3.9 without digests', { lastZxid: zxid(0, 3) }],
  ])('of ZooKeeper %s keeps data, stats and ACLs', async (_, trailers) => {
    const { state, warnings } = await replay([snapshot(zxid(0, 3), znodes, { ...content, ...trailers }), IDLE]);
    expect(warnings).toEqual([]);
    const all = dump(state);
    expect(Object.keys(all)).toEqual(['/', '/a', '/a/null', '/a/é']);
    expect(all['/a']).toEqual({
      data: '6162',
      acl: PRIVATE,
      stat: { ...stat, cversion: 14, numChildren: 2, dataLength: 2, ephemeralOwner: ZXID_ZERO },
    });
    expect(all['/a/null']).toMatchObject({ data: null, acl: OPEN_ACL });
    expect(all['/a/é']).toMatchObject({ data: '', stat: { ephemeralOwner: SESSION } });
  });

  it('is imported without a log only on request, up to the latest write that it shows', async () => {
    const files = { snapshots: [snapshot(zxid(0, 2), znodes, content)], logs: [] };
    await expect(replayFiles(files, LIMITS)).rejects.toMatchObject(refusal('CONFIGURATION', /--without-log/));
    const { state, warnings } = await replayFiles(files, LIMITS, true);
    expect([Object.keys(dump(state)).length, state.appliedZxid]).toEqual([4, zxid(0, 3)]);
    expect(warnings).toEqual([
      expect.stringMatching(/writes after transaction 0x2 are missing.*0x3 may be present in part/),
    ]);
  });

  it('with a path of more than 4,096 bytes gives a state at feature level 5', async () => {
    const { state } = await replay([snapshot(ZXID_ZERO, [{ path: `/${'a'.repeat(5_000)}` }]), IDLE]);
    expect([state.rules.level, state.znodeCount]).toEqual([5, 2]);
  });

  it("gives a state that survives zkl's own snapshot", async () => {
    const { state } = await replay([snapshot(zxid(0, 3), znodes, content), log(zxid(0, 4), txn.delete('/a/null'))]);
    const restored = new ZnodeStateMachine();
    await restored.restore(
      memoryFile('snapshot', ZXID_ZERO, Buffer.concat(Array.from(state.snapshot(), (chunk) => chunk.slice()))).open(),
    );
    expect(dump(restored)).toEqual(dump(state));
    expect([restored.rules.level, restored.appliedZxid]).toEqual([LEVEL_OF_ZOOKEEPER, zxid(0, 4)]);
  });

  it('tells containers and TTLs from sessions with similar ids', async () => {
    const ofServer255 = zxid(0xff00_0001, 2);
    const owners = [CONTAINER_OWNER, zxid(0xff00_0000, 50), zxid(0x8000_0000, 50), ofServer255];
    const special = owners.map((owner, at) => ({ path: `/${at}`, owner, creates: 1 }));
    const { state } = await replay([snapshot(ZXID_ZERO, special, { sessions: [[ofServer255, 4_000]] }), IDLE]);
    const expired = (ageMs: number): string[] =>
      state.expiredTtl({ nowMs: 100 * ageMs, ageMs: () => ageMs }, 9).map(({ path }) => path);
    expect(state.emptyContainers(9).map(({ path }) => path)).toEqual(['/0']);
    expect([expired(49), expired(50).sort()]).toEqual([[], ['/1', '/2']]);
    expect(state.ephemerals(ofServer255)).toEqual(['/3']);
  });
});

describe('a log', () => {
  it('is applied with every type of transaction', async () => {
    const { state, warnings } = await replay([
      EMPTY,
      log(
        zxid(1, 1),
        { ...txn.createSession(15_001), session: SESSION },
        txn.create('/a', 1, { type: OP.create2, acl: PRIVATE }),
        { ...txn.create('/a/e', 1, { isEphemeral: true }), session: SESSION },
        txn.create('/gone', 2, { type: OP.createContainer }),
        txn.delete('/gone', OP.deleteContainer),
        txn.create('/ttl', 3, { ttlMs: 2 ** 33, acl: [] }),
        txn.multi(txn.check('/a'), txn.setData('/a', Buffer.of(1), 1), txn.create('/a/b', 2)),
        txn.multi(txn.delete('/a/b'), txn.error()),
        txn.setAcl('/', PRIVATE, 1),
        txn.setData('/zookeeper/config', Buffer.of(1), -1, OP.reconfig),
        txn.error(),
      ),
      log(zxid(4, 1), txn.setData('/', Buffer.of(2), 1), txn.setAcl('/a', OPEN_ACL, 1)),
    ]);
    expect(warnings).toEqual([]);
    expect(dump(state)).toMatchObject({
      '/': { data: '02', acl: PRIVATE, stat: { cversion: 4, numChildren: 2, aversion: 1, mzxid: zxid(4, 1) } },
      '/a': {
        data: '01',
        acl: OPEN_ACL,
        stat: { version: 1, ctimeMs: TIME_MS + 2, mtimeMs: TIME_MS + 7, pzxid: zxid(1, 7) },
      },
      '/a/b': { stat: { czxid: zxid(1, 7) } },
      '/a/e': { stat: { ephemeralOwner: SESSION } },
      '/ttl': { acl: OPEN_ACL },
    });
    expect([state.znodeCount, state.ttlCount, state.appliedZxid]).toEqual([5, 1, zxid(4, 2)]);
    // An odd timeout marks the session of a named caller, who alone could continue it.
    expect(state.session(SESSION)?.timeoutMs).toBe(15_002);
  });

  it.each([
    ['no paths', txn.closeSession()],
    ['only a digest', { ...txn.closeSession(), digest: zxid(0, 5) }],
    ['one path, as long as a digest', txn.closeSession(['/abc'])],
    ['paths and a digest', { ...txn.closeSession(['/abc']), digest: zxid(0, 5) }],
  ])('closes a session by a transaction with %s', async (_, close) => {
    const base = snapshot(ZXID_ZERO, [{ path: '/abc', owner: SESSION }], { sessions: [[SESSION, 4_000]] });
    const { state } = await replay([base, log(zxid(0, 1), { ...close, session: SESSION }, txn.error())]);
    expect([state.sessionCount, state.znodeCount, dump(state)['/']!.stat.pzxid]).toEqual([0, 1, zxid(0, 1)]);
  });

  it('completes a multi that the snapshot of an old version has only begun', async () => {
    const multi = txn.multi(txn.create('/a', 1), txn.create('/b', 2));
    const { state } = await replay([snapshot(zxid(1, 1), [{ path: '/a' }]), log(zxid(1, 1), multi)]);
    expect(Object.keys(dump(state))).toEqual(['/', '/a', '/b']);
  });

  it('may end before the start of an epoch that had no transactions', async () => {
    const { state } = await replay([snapshot(zxid(3, 0), [{ path: '/a', mzxid: zxid(1, 1) }]), IDLE]);
    expect([state.znodeCount, state.appliedZxid]).toEqual([2, zxid(3, 0)]);
  });

  it('may repeat transactions, and needs no snapshot if it is complete', async () => {
    const logs = [
      log(zxid(1, 1), txn.create('/a', 1), txn.create('/b', 2), txn.delete('/a')),
      log(zxid(1, 2), txn.create('/b', 2)),
    ];
    const { state, warnings } = await replay(logs);
    expect(dump(state)['/']!.stat).toMatchObject({ numChildren: 1, pzxid: zxid(1, 3) });
    expect(warnings).toEqual([expect.stringContaining('No snapshot')]);
  });

  it("does not move the state's time into the future", async () => {
    const { state } = await replay([EMPTY, log(zxid(1, 1), { ...txn.create('/a', 1), timeMs: Date.UTC(2200) })]);
    expect(state.timeMs).toBeLessThanOrEqual(Date.now());
  });
});

describe('missing transactions are refused', () => {
  const cut = memoryFile('snapshot', zxid(1, 9), Buffer.from('ZKSN'));
  it.each<[string, DataFile[], string, RegExp]>([
    ['no files', [], 'CONFIGURATION', /no snapshot and no transaction log/],
    ['no log', [EMPTY], 'CONFIGURATION', /no transaction log.*dataLogDir/],
    ['no snapshot', [log(zxid(1, 7), txn.error())], 'CONFIGURATION', /no snapshot.*0x100000007/],
    ['no intact snapshot', [cut, IDLE], 'DAMAGE', /snapshot.100000009 is cut off/],
    [
      'a gap after the snapshot',
      [snapshot(zxid(1, 2)), log(zxid(1, 4), txn.error())],
      'DAMAGE',
      /between 0x100000002 and 0x100000004/,
    ],
    ['a gap between logs', [EMPTY, IDLE, log(zxid(1, 3), txn.error())], 'DAMAGE', /are missing.*log.100000003/],
    ['the start of an epoch', [EMPTY, IDLE, log(zxid(2, 2), txn.error())], 'DAMAGE', /are missing/],
    [
      'an outdated log at a new epoch',
      [snapshot(zxid(2, 0), [{ path: '/a', mzxid: zxid(1, 2) }]), IDLE],
      'DAMAGE',
      /ends before/,
    ],
    ['an outdated log directory', [snapshot(zxid(1, 5)), IDLE], 'DAMAGE', /ends before the snapshot.*dataLogDir/],
    [
      'a stat after the log',
      [snapshot(ZXID_ZERO, [{ path: '/a', pzxid: zxid(1, 2) }]), IDLE],
      'DAMAGE',
      /shows transaction 0x100000002/,
    ],
    [
      'a digest after the log',
      [snapshot(ZXID_ZERO, [], { digestZxid: zxid(1, 2) }), IDLE],
      'DAMAGE',
      /shows transaction/,
    ],
    [
      'what only a damaged snapshot had',
      [EMPTY, cut, IDLE, log(zxid(2, 1), txn.error())],
      'DAMAGE',
      /snapshot.100000009 shows/,
    ],
    ['an ACL', [snapshot(ZXID_ZERO, [{ path: '/a', aclKey: 3 }]), IDLE], 'DAMAGE', /lack their ACL.*"\/a"/],
    ['an unknown type', [EMPTY, log(zxid(1, 1), { ...txn.error(), type: 99 })], 'DAMAGE', /unknown type 99 at byte 16/],
  ])('%s', async (_, files, code, message) => {
    await expect(replay(files)).rejects.toMatchObject(refusal(code, message));
  });

  it("the last log of an epoch, by ZooKeeper's digest", async () => {
    const tree = new DataTree(LIMITS);
    const set = { path: '/a', version: 1, mzxid: zxid(1, 2), mtimeMs: TIME_MS + 2 };
    await decodeSnapshot(snapshot(ZXID_ZERO, [set]).open(), tree);
    const last = { ...txn.error(), digest: treeDigest(tree) };
    const base = snapshot(ZXID_ZERO, [{ path: '/a' }]);
    const complete = await replay([base, IDLE, log(zxid(1, 2), txn.setData('/a', null, 1)), log(zxid(2, 1), last)]);
    expect(complete.warnings).toEqual([]);
    await expect(replay([base, IDLE, log(zxid(2, 1), last, txn.error())])).rejects.toMatchObject(
      refusal('DAMAGE', /do not match the digest/),
    );
  });
});

describe("zkl's limits", () => {
  const limits = { ...LIMITS, valueBytesMax: 10 };
  const longAcl = Array.from({ length: 257 }, (_, at) => ({ permissions: 1, scheme: 'digest', id: `${at}:x` }));
  const creates: [string, string, object, RegExp][] = [
    ['a value', '/a', { data: Buffer.alloc(11) }, /more than 10 bytes of data: "\/a". Set limits.valueBytesMax to 11/],
    ['a long path', `/${'a'.repeat(16_000)}`, {}, /paths have more than 16000 bytes.*a…"/],
    ['a character that 3.4 allowed', '/a\u001f', {}, /not allowed: "\/a\\u001f"/],
    ['an ACL', '/a', { acl: longAcl }, /more than 256 entries.*"\/a"/],
  ];

  it.each(creates)('refuse %s, unless it is deleted later', async (_, path, options, message) => {
    const files = [EMPTY, log(zxid(1, 1), txn.create(path, 1, options))];
    await expect(replay(files, limits)).rejects.toMatchObject(refusal('CONFIGURATION', message));
    expect((await replay([...files, log(zxid(1, 2), txn.delete(path))], limits)).state.znodeCount).toBe(1);
  });
});

it('reports what it leaves out', async () => {
  const unstorable = zxid(0x0100_0001, 0);
  const znodes = [
    { path: '/zookeeper/quota/app' },
    { path: '/zookeeper/quota/app/zookeeper_limits' },
    ...[1, 2, 3, 4, 5].map((name) => ({ path: `/zookeeper/${name}` })),
    { path: '/zookeepers', aclKey: 1 },
    { path: '/orphan', owner: SESSION },
    { path: '/lock', owner: unstorable },
  ];
  const acls = new Map([[1, [{ permissions: 31, scheme: 'sasl', id: 'kafka' }]]]);
  const { state, warnings } = await replay([
    snapshot(ZXID_ZERO, znodes, { acls, sessions: [[unstorable, 4_000]] }),
    IDLE,
  ]);
  expect(Object.keys(dump(state))).toEqual(['/', '/zookeepers']);
  expect(state.aclOf('/zookeepers')).toEqual(acls.get(1));
  expect(warnings).toEqual([
    expect.stringContaining('Session 0x100000100000000 and its ephemeral znodes were left out'),
    'Ephemeral znodes whose session had ended were left out: 1.',
    expect.stringContaining('quotas of these znodes were left out: "/app"'),
    expect.stringContaining('"/zookeeper/3" and 2 more'),
    expect.stringContaining('such as sasl users: "/zookeepers"'),
  ]);
});
