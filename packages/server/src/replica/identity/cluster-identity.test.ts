import { Readable } from 'node:stream';
import { joinOperations, ZXID_ZERO, type Block, type RecoveredLog } from '@zkl/consensus';
import { MemoryLogStore } from '@zkl/consensus/memory';
import { ZnodeStateMachine } from '@zkl/state-machine';
import { decodeCommand, encodeCommand } from '@zkl/wire';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import type { ServerOptions } from '../../options/resolve-options.ts';
import type { StatePoint } from '../../peer/messages/digest-codec.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { Membership } from '../membership.ts';
import { logList, memberListOf } from '../../testing/test-member-lists.ts';
import { ClusterIdentity } from './cluster-identity.ts';
import { levelInUuid } from '../generate-ids.ts';
import type { HandshakeInfo } from '../../peer/messages/handshake-info.ts';

const members = new Map([1, 2, 3].map((id) => [id, { host: '127.0.0.1', port: 7_000 + id }]));
const zxid = (epoch: number, counter: number) => ({ epoch, counter });

/** A store that keeps notes. */
class NotedStore extends MemoryLogStore {
  readonly notes = new Map<string, string>();
  readonly damage: string[] = [];

  async note(changes: Readonly<Record<string, string | undefined>>): Promise<void> {
    for (const [name, text] of Object.entries(changes)) {
      if (text === undefined) this.notes.delete(name);
      else this.notes.set(name, text);
    }
  }

  async noteDamage(reason: string): Promise<void> {
    this.damage.push(reason);
  }
}

/** Removes the first reason against a bootstrap: that a member has not reported yet. */
function findPeersEmpty(identity: ClusterIdentity): void {
  const blank = info({ empty: true, currentEpoch: 0, committed: zxid(0, 0), history: undefined });
  for (const id of [1, 2]) identity.onPeerInfo(id, blank, true);
}

function identityOf(...rounds: ReadonlyMap<number, HandshakeInfo>[]) {
  const logStore = new NotedStore();
  const state = new ZnodeStateMachine({ limits: { valueBytesMax: 1_024, sessionsMax: 10 } });
  const parted: number[] = [];
  const questions: number[] = [];
  const forgotten: number[] = [];
  const ended: Error[] = [];
  const digests: StatePoint[] = [];
  const membership = new Membership(3, members);
  const identity = new ClusterIdentity({
    options: {
      zookeeper: { enabled: false },
      serverId: 3,
      ownAddress: members.get(3),
      dataFolder: 'data',
      timing: { electionTimeoutMs: 5 },
      limits: {
        valueBytesMax: 1_024,
        historyBytesMax: 65_536,
        pendingBytesMax: 65_536,
        requestBytesInFlightMax: 1_048_576,
      },
    } as unknown as ServerOptions,
    logger: silentLogger,
    logStore,
    membership,
    state,
    digests: () => digests,
    status: () => undefined,
    levelMax: 1,
    node: {
      remembered: () => ({ epoch: 1, durable: zxid(1, 1) }),
      forget: (server) => void forgotten.push(server),
    },
    transport: {
      queryPeers: (timeoutMs) => {
        questions.push(timeoutMs);
        return Promise.resolve(new Map(rounds.length > 1 ? rounds.shift() : rounds[0]));
      },
      disconnect: (from) => void parted.push(from),
      admits: () => true,
      isConnected: () => true,
      redialMaxMs: 1,
    },
    onFatal: (reason) => void ended.push(reason),
    onConflict: () => undefined,
    resync: () => undefined,
  });
  onTestFinished(() => identity.stop());
  return { identity, logStore, state, forgotten, ended, parted, questions, digests, membership };
}

function info(changes: Partial<HandshakeInfo>): HandshakeInfo {
  const silent = EMPTY_HANDSHAKE_HOOKS.localInfo(3, false);
  return { ...silent, levelMax: 1, members: [1, 2, 3], logRecovered: true, serving: true, empty: false, ...changes };
}

const WITH_DATA: RecoveredLog = {
  hardState: { acceptedEpoch: 4, currentEpoch: 4 },
  lastZxid: zxid(4, 9),
  firstZxid: zxid(4, 2),
  snapshotZxid: zxid(4, 2),
  committedZxid: zxid(4, 8),
  damage: undefined,
};

describe('a server of another cluster that dials in, because an address there is wrong', () => {
  it('is refused, and gives this cluster neither its id nor its end', async () => {
    const { identity, forgotten, ended } = identityOf();
    await identity.beforeVoting(WITH_DATA);
    expect(identity.onPeerInfo(1, info({ dataIncarnation: 'a' }), true)).toBeUndefined();
    const stranger = info({ history: 'ff'.repeat(16), dataIncarnation: 'b' });
    for (const id of [1, 2]) expect(identity.onPeerInfo(id, stranger, false)?.code).toBe('OTHER_HISTORY');
    expect(identity.knownElsewhere).toBeUndefined();
    expect(identity.localInfo(1, false).remembered?.dataIncarnation).toBe('a');
    expect({ forgotten, ended }).toEqual({ forgotten: [], ended: [] });
  });
});

describe('a server that release 0.1 filled from a snapshot', () => {
  const history = 'ab'.repeat(16);
  const point = (counter: number, digit: string): StatePoint => ({ zxid: zxid(4, counter), digest: digit.repeat(16) });

  it('joins a peer that has the same state, and stores its UUID', async () => {
    const { identity, logStore, digests } = identityOf();
    await identity.beforeVoting(WITH_DATA);
    digests.push(point(7, 'a'), point(8, 'b'));
    const theirs = info({ history, digests: [point(8, 'b'), point(9, 'c')] });
    expect(identity.onPeerInfo(1, theirs, false)).toBeUndefined();
    expect(logStore.notes.has('history')).toBe(false);
    expect(identity.onPeerInfo(1, theirs, true)).toBeUndefined();
    await vi.waitFor(() => expect([identity.history, logStore.notes.get('history')]).toEqual([history, history]));
  });

  it('joins after an epoch without writes, unless it would outvote the peer', async () => {
    const { identity, digests } = identityOf();
    await identity.beforeVoting({ ...WITH_DATA, hardState: { acceptedEpoch: 5, currentEpoch: 5 } });
    digests.push(point(8, 'b'));
    expect(identity.onPeerInfo(1, info({ history, digests, currentEpoch: 4 }), true)?.code).toBe('OTHER_HISTORY');
    expect(identity.onPeerInfo(1, info({ history, digests, currentEpoch: 5 }), true)).toBeUndefined();
  });

  it('takes no outdated or empty state for proof, nor one of an earlier epoch', async () => {
    const { identity, state, digests } = identityOf();
    await identity.beforeVoting(WITH_DATA);
    const empty = { zxid: zxid(4, 1), digest: state.digest };
    const beforeFork = { zxid: zxid(3, 5), digest: 'd'.repeat(16) };
    digests.push(beforeFork, empty, point(7, 'a'), point(8, 'b'));
    for (const theirs of [[], [beforeFork], [empty], [point(7, 'a'), point(8, 'c')]]) {
      expect(identity.onPeerInfo(1, info({ history, digests: theirs }), true)?.code).toBe('OTHER_HISTORY');
    }
  });
});

it('records in a new UUID the highest feature level that all known servers support', async () => {
  const { identity } = identityOf();
  await identity.beforeVoting(EMPTY);
  const level = (): number | undefined => {
    const command = decodeCommand(identity.firstWrite())?.command;
    return command?.kind === 'nameHistory' ? levelInUuid(command.id) : undefined;
  };
  expect(level()).toBe(1);
  identity.onPeerInfo(1, info({ empty: true, serving: false, levelMax: 0 }), true);
  expect(level()).toBe(0);
});

describe('what others remember of a server', () => {
  const remembered = (dataIncarnation: string) =>
    new Map([[1, info({ remembered: { epoch: 5, durable: zxid(5, 1), dataIncarnation } })]]);

  it.each([
    { folder: '01', other: '01', isOlder: true, why: 'of the same life' },
    {
      folder: '01',
      other: '02',
      isOlder: true,
      why: 'of a later data incarnation, when a copy from before it is put back',
    },
    {
      folder: undefined,
      other: '02',
      isOlder: true,
      why: 'of a data incarnation, when the copy is from before there were any',
    },
    { folder: '02', other: '01', isOlder: false, why: 'of an earlier data incarnation, which is over' },
  ])('counts or not: $why', async ({ folder, other, isOlder }) => {
    const { identity, logStore } = identityOf(remembered(other));
    if (folder !== undefined) logStore.notes.set('life', folder);
    expect((await identity.beforeVoting(WITH_DATA)) !== undefined).toBe(isOlder);
    expect(logStore.damage.length).toBe(isOlder ? 1 : 0);
    expect(logStore.notes.get('life')).toMatch(isOlder ? /^[0-9a-f]{16}$/ : /^02$/);
  });
});

const EMPTY: RecoveredLog = {
  hardState: { acceptedEpoch: 0, currentEpoch: 0 },
  lastZxid: ZXID_ZERO,
  firstZxid: ZXID_ZERO,
  snapshotZxid: undefined,
  committedZxid: ZXID_ZERO,
  damage: undefined,
};

describe('a server without data', () => {
  it('is named as the reason for a missing leader only if it is a voter', async () => {
    const { identity, membership } = identityOf();
    await identity.beforeVoting(WITH_DATA);
    identity.onPeerInfo(1, info({ empty: true, serving: false }), true);
    expect(identity.obstacle).toContain('server 1 cannot vote');
    logList(membership, memberListOf([[2, 3]], [1]));
    expect(identity.obstacle).toBeUndefined();
  });

  it.each([
    { differs: 'limits', changes: { limits: { valueBytesMax: 2_048, sessionsMax: 10 } }, hasMet: true },
    { differs: 'members', changes: { members: [1, 2, 3, 4] }, hasMet: false },
  ])('is dialled by a server with other $differs (has met its cluster: $hasMet)', async ({ changes, hasMet }) => {
    const { identity } = identityOf();
    await identity.beforeVoting(EMPTY);
    findPeersEmpty(identity);
    const theirs = info({ address: '127.0.0.1:7001', committed: zxid(1, 5), currentEpoch: 1, ...changes });
    expect(identity.onPeerInfo(1, theirs, false)).toBeDefined();
    expect(identity.mustNotBootstrap).toBe(hasMet);
  });

  it('votes by default only once every initial member has reported an empty directory', async () => {
    const { identity } = identityOf();
    await identity.beforeVoting(EMPTY);
    identity.onPeerInfo(1, info({ empty: true, currentEpoch: 0, committed: zxid(0, 0), history: undefined }), true);
    expect(identity.mustNotBootstrap).toBe(true);
    findPeersEmpty(identity);
    expect(identity.mustNotBootstrap).toBe(false);
  });

  it('stores that it has met its cluster as soon as its disk has space', async () => {
    const { identity, logStore } = identityOf();
    await identity.beforeVoting(EMPTY);
    findPeersEmpty(identity);
    const note = vi.spyOn(logStore, 'note').mockRejectedValueOnce(new Error('the disk is full'));
    identity.onPeerInfo(1, info({ address: '127.0.0.1:7001', committed: zxid(1, 5), currentEpoch: 1 }), false);
    expect([identity.mustNotBootstrap, logStore.notes.get('data-elsewhere')]).toEqual([true, undefined]);
    await vi.waitFor(() => {
      identity.onPing();
      expect(logStore.notes.get('data-elsewhere')).toBe('1');
    });
    identity.onPing();
    expect(note).toHaveBeenCalledTimes(2);
  });

  it('learns of a logged member list and of the cluster at the same moment', async () => {
    const { identity } = identityOf();
    const grown = info({ membersZxid: zxid(1, 5), currentEpoch: 1 });
    identity.onPeerInfo(4, grown, false);
    await identity.beforeVoting(EMPTY);
    findPeersEmpty(identity);
    expect([identity.hasSeenList, identity.mustNotBootstrap]).toEqual([false, false]);
    identity.onPeerInfo(4, grown, false);
    expect([identity.hasSeenList, identity.mustNotBootstrap]).toEqual([true, true]);
  });

  it('waits for one that still reads its own, and then until that one can be seen', async () => {
    const reading = new Map([[1, info({ logRecovered: false, serving: false, empty: true })]]);
    const known = new Map([[1, info({ serving: false })]]);
    const { identity, questions } = identityOf(reading, reading, known, known);
    await identity.beforeVoting(EMPTY);
    expect(questions.length).toBe(4);
  });

  it.each([
    ['all are empty', info({ serving: false, empty: true })],
    ['others serve', info({})],
  ])('waits for nobody when %s', async (_, theirs) => {
    const { identity, questions } = identityOf(new Map([[1, theirs]]));
    await identity.beforeVoting(EMPTY);
    // What is silent for an election timeout counts as silent everywhere.
    expect(questions).toEqual([5]);
  });
});

describe('the id of the history', () => {
  const id = new Uint8Array(16).fill(0xab);
  const operation = encodeCommand({ kind: 'nameHistory', id });
  const named: Block = {
    ...{ epoch: 1, leader: 3, firstCounter: 1, count: 1, prevEpoch: 0, prevCounter: 0 },
    ...{ committedEpoch: 0, committedCounter: 0, timeMs: 1, record: undefined },
    payload: joinOperations([operation], operation.byteLength),
  };

  it('parts links that stood before it was known, and lead into another history', async () => {
    const { identity, state, parted, logStore } = identityOf();
    await identity.beforeVoting(EMPTY);
    // Both have no id yet, so nothing is between them: the first has data, the second has none.
    expect(identity.onPeerInfo(1, info({ committed: zxid(1, 5), currentEpoch: 1 }), true)).toBeUndefined();
    expect(identity.onPeerInfo(2, info({ empty: true }), true)).toBeUndefined();
    state.apply(named);
    identity.onApplied();
    await Promise.resolve();
    await Promise.resolve();
    expect(parted).toEqual([1]);
    expect(logStore.notes.get('history')).toBe('ab'.repeat(16));
  });

  it.each([
    { committed: zxid(1, 1), note: 'history' as const },
    { committed: ZXID_ZERO, note: 'candidate' as const },
  ])('is found in the log by a server that ended before it was noted: $note', async ({ committed, note }) => {
    const { identity, logStore } = identityOf();
    await logStore.open();
    await logStore.write({ blocks: [named] });
    await identity.beforeVoting({ ...WITH_DATA, firstZxid: ZXID_ZERO, committedZxid: committed, lastZxid: zxid(1, 1) });
    expect(identity.localInfo(1, false)[note]).toBe('ab'.repeat(16));
  });

  it('is found in a snapshot when the notes are unreadable and the log is purged', async () => {
    const { identity, state, logStore } = identityOf();
    const limits = { valueBytesMax: 1_024, sessionsMax: 10 };
    const raise = encodeCommand({ kind: 'raiseLevel', level: 1, limits, history: { id } });
    const risen = new ZnodeStateMachine({ limits });
    risen.apply({ ...named, payload: joinOperations([raise], raise.byteLength) });
    const chunks = Array.from(risen.snapshot(), (chunk) => chunk.slice());
    await state.restore(Readable.from(chunks));
    await identity.beforeVoting(WITH_DATA);
    expect(identity.localInfo(1, false)).toMatchObject({ history: 'ab'.repeat(16), parent: undefined });
    expect(logStore.notes.get('history')).toBe('ab'.repeat(16));
  });
});

describe('a server with another list of members', () => {
  it('keeps the list that its data began with, or needs an empty folder', async () => {
    const { identity, logStore } = identityOf();
    logStore.notes.set('members', '3');
    await expect(identity.beforeVoting(WITH_DATA)).rejects.toThrow(
      /belongs to a cluster with the members 3, but the option members lists 1, 2, 3: start .* If .* an empty data directory$/,
    );
  });
});

it('tells how far its history goes also while it still applies its log', async () => {
  const { identity } = identityOf();
  await identity.beforeVoting(WITH_DATA);
  expect(identity.localInfo(1, false).committed).toEqual(zxid(4, 8));
});

it.each([
  { origin: 'bootstrapped', blocks: true },
  { origin: 'restored', blocks: false },
  { origin: 'changed', blocks: false },
])('one server of another cluster blocks the changes of a $origin one: $blocks', async ({ origin, blocks }) => {
  const { identity, logStore, membership } = identityOf();
  logStore.notes.set('history', 'ab'.repeat(16));
  if (origin === 'restored') logStore.notes.set('parent', 'ff'.repeat(16));
  if (origin === 'changed') logList(membership, memberListOf([[3]], [1, 2]));
  await identity.beforeVoting(WITH_DATA);
  const old = info({ history: 'ff'.repeat(16), membersZxid: zxid(1, 5) });
  identity.onPeerInfo(1, old, false);
  expect(identity.hasConflict).toBe(blocks);
  identity.onPeerInfo(2, old, false);
  expect(identity.hasConflict).toBe(true);
});

it('checks a member list conflict only until it is stopped', async () => {
  const { identity } = identityOf();
  await identity.beforeVoting(WITH_DATA);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const stranger = info({ history: 'ff'.repeat(16), members: [1, 2, 3, 4, 5] });
  identity.onPeerInfo(1, stranger, false);
  expect(vi.getTimerCount()).toBe(1);
  identity.stop();
  expect(vi.getTimerCount()).toBe(0);
  identity.onPeerInfo(2, stranger, false);
  expect(vi.getTimerCount()).toBe(0);
});

it('a server without initialClusterState existing reports that it may bootstrap', () => {
  expect(identityOf().identity.localInfo(1, false).mayBootstrap).toBe(true);
});

it("a server without a cluster UUID takes that of a snapshot's sender, and keeps it", async () => {
  const { identity, logStore } = identityOf();
  for (const history of [undefined, 'ab'.repeat(16), 'cd'.repeat(16)]) await identity.beforeSnapshot(info({ history }));
  expect(logStore.notes.get('history')).toBe('ab'.repeat(16));
});
