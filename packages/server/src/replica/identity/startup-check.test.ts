import { ZXID_ZERO, type RecoveredLog } from '@zkl/consensus';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { resolveOptions } from '../../options/resolve-options.ts';
import { EMPTY_HANDSHAKE_HOOKS } from '../../peer/connection/empty-handshake-hooks.ts';
import { Membership } from '../membership.ts';
import type { ResyncOptions } from '../resync.ts';
import { logList, memberListOf } from '../../testing/test-member-lists.ts';
import type { ServerInfo } from './find-mismatch.ts';
import type { ClusterIdentityOptions } from './identity-options.ts';
import { ReportedLists } from './reported-member-lists.ts';
import { StartupCheck } from './startup-check.ts';

const zxid = (counter: number) => ({ epoch: 1, counter });
const logUpTo = (counter: number): RecoveredLog => ({
  hardState: { acceptedEpoch: Math.min(counter, 1), currentEpoch: Math.min(counter, 1) },
  lastZxid: counter === 0 ? ZXID_ZERO : zxid(counter),
  firstZxid: ZXID_ZERO,
  snapshotZxid: undefined,
  committedZxid: ZXID_ZERO,
  damage: undefined,
});

/** A peer with a logged list of the servers 1, 2 and 4, that has seen this much acknowledged. */
function peer(id: number, durable = 0): ServerInfo {
  const remembered = { epoch: 1, durable: zxid(durable), dataIncarnation: '01' };
  const list = { members: [1, 2, 4], membersZxid: zxid(20) };
  return { ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false), ...list, id, logRecovered: true, serving: true, remembered };
}

/** Starts the check of server 1, whose log has no member list. Peers redial within 1 s. */
function start(found: RecoveredLog, input: object, responses: readonly ServerInfo[] = []) {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const options = resolveOptions({ peerSecret: 'a secret of sixteen characters', ...input });
  const membership = new Membership(1, options.members);
  const lists = new ReportedLists(membership);
  const resyncs: ResyncOptions[] = [];
  const dependencies: Partial<ClusterIdentityOptions> = {
    options,
    membership,
    logger: silentLogger,
    resync: (request) => void resyncs.push(request),
    transport: {
      redialMaxMs: 1_000,
      queryPeers: async () => new Map(responses.map((info) => [info.id, info])),
    } as unknown as ClusterIdentityOptions['transport'],
  };
  const identity = { lists, mismatchWith: () => undefined, fatalError: () => undefined };
  const check = new StartupCheck(dependencies as ClusterIdentityOptions, identity);
  for (const info of responses) lists.onPeerInfo(info);
  const startedMs = Date.now();
  const ended = check.run(found, '01').then((reason) => ({ reason, afterMs: Date.now() - startedMs }));
  return {
    check,
    membership,
    resyncs,
    handshake: (info: ServerInfo): void => {
      lists.onPeerInfo(info);
      check.onPeerInfo(info);
    },
    result: async () => vi.runAllTimersAsync().then(() => ended),
  };
}

describe('a directory whose members have changed since', () => {
  const three = { members: '1=127.0.0.1:7001,2=127.0.0.1:7002,3=127.0.0.1:7003' };

  it('is found to be an older copy by a leader that it does not list, and that redials late', async () => {
    const { handshake, result, resyncs } = start(logUpTo(10), three, [peer(2)]);
    await vi.advanceTimersByTimeAsync(1_500);
    handshake(peer(4, 30));
    expect((await result()).reason).toMatch(/server 4 has seen this server acknowledge more/);
    expect(resyncs).toEqual([]);
  });

  it('is repaired if the evidence arrives after the wait, but before it has caught up', async () => {
    const { check, handshake, result, resyncs } = start(logUpTo(10), three, [peer(2)]);
    expect(await result()).toEqual({ reason: undefined, afterMs: 2_000 });
    handshake(peer(4, 30));
    expect(resyncs).toMatchObject([{ setAside: false, damage: expect.stringContaining('older copy') as string }]);
    check.onCaughtUp();
    handshake(peer(5, 30));
    expect(resyncs).toHaveLength(1);
  });

  it('is not accused of what it has acknowledged since its start', async () => {
    const { check, handshake, result, resyncs } = start(logUpTo(10), three, [peer(2), peer(4, 10)]);
    expect(await result()).toEqual({ reason: undefined, afterMs: 0 });
    handshake(peer(4, 30));
    check.onCaughtUp();
    handshake(peer(5, 30));
    expect(resyncs).toEqual([]);
  });
});

it.each([
  ['that is empty and has a secret', logUpTo(0), {}, 2_000],
  ['that is damaged and has a secret', { ...logUpTo(10), damage: 'a bad block' }, {}, 2_000],
  ['without a secret', logUpTo(0), { peerSecret: undefined }, 0],
  ['with data', logUpTo(10), {}, 0],
  ['that must bootstrap', logUpTo(0), { initialClusterState: 'always' }, 0],
])('a single server %s waits as long as a grown cluster could need to dial it', async (_, found, input, afterMs) => {
  expect(await start(found, input).result()).toEqual({ reason: undefined, afterMs });
});

it('lets a damaged log whose last list has one voter wait for a peer with a later list', async () => {
  const { membership, handshake, result } = start({ ...logUpTo(10), damage: 'a bad block' }, {});
  logList(membership, memberListOf([[1]], [2]));
  await vi.advanceTimersByTimeAsync(1_000);
  handshake(peer(4));
  const { afterMs } = await result();
  expect(afterMs).toBeGreaterThanOrEqual(1_000);
  expect(afterMs).toBeLessThan(2_000);
});
