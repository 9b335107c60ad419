import type { MemberChange, ServerId } from '@zkl/consensus';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { silentLogger } from '../../base/logging/logger.ts';
import { resolveOptions } from '../../options/resolve-options.ts';
import type { RemoteIdentity } from '../../peer/connection/handshake.ts';
import { Membership } from '../membership.ts';
import { logList, memberListOf } from '../../testing/test-member-lists.ts';
import { MembersController, type MembersControllerDependencies } from './members-controller.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const ANNOUNCE = { kind: 'announce', address: 'localhost:7002', wantsVote: true } as const;
const JOINER = { id: 0, incarnation: 'joiner', info: { valueBytesPossible: 100 } } as RemoteIdentity;

/** The controller of leader 1, whose changes are recorded and take effect at once. */
function lead(input: object = {}, restartsAsExisting = false) {
  const usual = { host: 'localhost', peerSecret: '0123456789abcdef', initialClusterState: 'existing' } as const;
  const options = resolveOptions({ ...usual, ...input });
  const membership = new Membership(1, options.members);
  const changes: MemberChange[] = [];
  const facts = {
    counting: [] as ServerId[],
    agreeing: [] as ServerId[],
    silentMs: new Map<ServerId, number>(),
    isDeposed: false,
    duringBarrier: (): unknown => undefined,
    foreign: { isRestoreAbandoned: false },
    identity: { mismatchWith: () => undefined, hasConflict: false },
    respondsAtAddress: 'joiner',
    limits: { valueBytesMax: 100 },
    levels: { goal: 3, allMembers: [] as { connected: boolean; levelMax: number }[] },
    disconnected: [] as ServerId[],
    unprotected: undefined as string | undefined,
  };
  const node = {
    get status() {
      return { role: 'leading', serving: true, peers: facts.counting.map((id) => ({ id, counts: true })) };
    },
    silentMs: (id: ServerId) => facts.silentMs.get(id) ?? 0,
    readBarrier: (done: (refusal?: string) => void) => {
      facts.duringBarrier();
      done(facts.isDeposed ? 'noQuorum' : undefined);
    },
    changeMembers: async (change: MemberChange) => {
      changes.push(change);
      logList(
        membership,
        memberListOf(
          [[...change.voters]],
          change.members.map(({ id }) => id),
        ),
      );
    },
  };
  const controller = new MembersController({
    ...{ options, membership, node, logger: silentLogger, restartsAsExisting },
    state: { rules: { level: 3, limits: facts.limits } },
    transport: {
      incarnationOf: (id: ServerId) => (id === 1 ? 'leader' : undefined),
      isConnected: (id: ServerId) => !facts.disconnected.includes(id),
      probe: async () => facts.respondsAtAddress,
    },
    identity: facts.identity,
    foreign: facts.foreign,
    incarnations: { stamp: (members: unknown) => members, refusalOf: () => undefined },
    protections: { refusalOf: () => facts.unprotected },
    levels: facts.levels,
    reports: { of: () => ({ dataBytesMax: 1 << 30 }), isStopping: () => false },
    agreeing: () => facts.agreeing,
  } as unknown as MembersControllerDependencies);
  controller.begin();
  const votersAfter = async (ms: number): Promise<readonly ServerId[]> => {
    await vi.advanceTimersByTimeAsync(ms);
    return membership.voters;
  };
  return { controller, membership, facts, changes, votersAfter };
}

it('runs no timer in a cluster that has never changed', () => {
  lead();
  expect(vi.getTimerCount()).toBe(0);
});

it('promotes observers only when they count and their digests agree', async () => {
  const { membership, facts, votersAfter } = lead();
  logList(membership, memberListOf([[1]], [2, 3]));
  Object.assign(facts, { counting: [2, 3], agreeing: [1, 2] });
  expect(await votersAfter(1_000)).toEqual([1]);
  Object.assign(facts, { counting: [2], agreeing: [1, 2, 3] });
  expect(await votersAfter(1_000)).toEqual([1]);
  facts.counting = [2, 3];
  expect(await votersAfter(1_000)).toEqual([1, 2, 3]);
});

it('replaces a voter by its silence alone, and never the leader itself', async () => {
  const { membership, facts, votersAfter } = lead();
  logList(membership, memberListOf([[1, 2, 3]], [4]));
  Object.assign(facts, { counting: [2, 4], agreeing: [1, 2, 4] });
  facts.silentMs.set(1, 120_000).set(3, 59_999);
  expect(await votersAfter(120_000)).toEqual([1, 2, 3]);
  facts.silentMs.set(3, 60_000);
  expect(await votersAfter(1_000)).toEqual([1, 2, 4]);
});

it.each([
  { counting: [2, 3], promotedAfterMs: 200 },
  { counting: [2], promotedAfterMs: 2_700 },
])('ends a restore after $promotedAfterMs ms when $counting count', async ({ counting, promotedAfterMs }) => {
  const { controller, membership, facts, votersAfter } = lead();
  membership.update({ zxid: { epoch: 1, counter: 0 }, list: memberListOf([[1]], [2, 3]), isCommitted: true });
  expect(await votersAfter(10_000)).toEqual([1]);
  expect(await controller.handle({ kind: 'remove', ids: [3] })).toMatchObject({ kind: 'retry' });
  facts.counting = counting;
  expect(await votersAfter(promotedAfterMs - 200)).toEqual([1]);
  expect(await votersAfter(200)).toEqual([1, 2, 3]);
});

it('never ends a restore whose original cluster has served since', async () => {
  const { membership, facts, votersAfter } = lead();
  membership.update({ zxid: { epoch: 1, counter: 0 }, list: memberListOf([[1]], [2, 3]), isCommitted: true });
  facts.counting = [2, 3];
  facts.foreign.isRestoreAbandoned = true;
  expect(await votersAfter(10_000)).toEqual([1]);
});

it('confirms a repeated removal only as the current leader, and with the final list', async () => {
  const { controller, membership, facts } = lead();
  const remove = () => controller.handle({ kind: 'remove', ids: [3] });
  logList(membership, memberListOf([[1, 2]]), false);
  expect(await remove()).toMatchObject({ kind: 'retry' });
  logList(membership, memberListOf([[1, 2]]));
  expect(await remove()).toMatchObject({ kind: 'done' });
  facts.isDeposed = true;
  expect(await remove()).toMatchObject({ kind: 'retry' });
});

it('admits only the process at the announced address, and only with sufficient limits', async () => {
  const { controller, facts, changes } = lead();
  facts.respondsAtAddress = 'another';
  expect(await controller.handle(ANNOUNCE, JOINER)).toMatchObject({ kind: 'retry' });
  facts.respondsAtAddress = 'joiner';
  facts.limits.valueBytesMax = 101;
  expect(await controller.handle(ANNOUNCE, JOINER)).toMatchObject({ kind: 'refused' });
  expect(changes).toEqual([]);
  facts.limits.valueBytesMax = 100;
  expect(await controller.handle(ANNOUNCE, JOINER)).toEqual({ kind: 'done', id: 2 });
});

it('gives servers that join at the same time different ids', async () => {
  const { controller } = lead();
  const replies = ['localhost:7002', 'localhost:7003'].map((address) =>
    controller.handle({ ...ANNOUNCE, address }, JOINER),
  );
  expect(await Promise.all(replies)).toMatchObject([{ id: 2 }, { id: 3 }]);
});

it.each(['[fe80::1%eth0]:7002', ''])('refuses the malformed address "%s", and does not reject', async (address) => {
  const { controller, changes } = lead();
  const reply = await controller.handle({ ...ANNOUNCE, address }, JOINER);
  expect(reply).toMatchObject({ kind: 'refused', message: expect.stringContaining('is not an address') as string });
  expect(changes).toEqual([]);
});

it('says so if another cluster is the reason that it changes nothing', async () => {
  const { controller, facts } = lead();
  facts.identity.hasConflict = true;
  const reply = await controller.handle(ANNOUNCE, JOINER);
  expect(reply).toMatchObject({ kind: 'retry', message: expect.stringContaining('another cluster') as string });
});

it.each([
  { listedAddress: 'localhost:7002', counter: 0, kind: 'done' },
  { listedAddress: 'localhost:8000', counter: 0, kind: 'refused' },
  { listedAddress: '', counter: 4, kind: 'refused' },
  { listedAddress: 'localhost:7002', counter: 4, kind: 'done' },
])('answers $kind to a move from "$listedAddress" in the older list $counter', async ({ kind, counter, ...own }) => {
  const { controller, membership } = lead();
  membership.update({ zxid: { epoch: 1, counter: 5 }, list: memberListOf([[1, 2, 3]]), isCommitted: true });
  const [address, membersZxid] = ['localhost:8000', counter === 0 ? undefined : { epoch: 1, counter }];
  const info = { ...JOINER.info, ...own, address, membersZxid, history: 'ab', logRecovered: true };
  expect(await controller.handle({ ...ANNOUNCE, address }, { ...JOINER, id: 2, info })).toMatchObject({ kind });
});

it.each([
  { kind: 'announce', address: 'localhost:8000', wantsVote: true },
  { kind: 'remove', ids: [2] },
] as const)('logs its own new address by "$kind" only if that leads to itself', async (request) => {
  const members = '1=localhost:7001,2=localhost:7002';
  const { controller, facts, changes } = lead({ serverId: 1, members, advertise: 'localhost:8000' });
  const remedy = /^The leader cannot reach .* Check the option advertise.* host, the firewall, .* certificate\.$/;
  expect(await controller.handle(request)).toHaveProperty('message', expect.stringMatching(remedy));
  expect(changes).toEqual([]);
  facts.respondsAtAddress = 'leader';
  expect(await controller.handle(request)).toMatchObject({ kind: 'done' });
});

it('logs no wildcard address with the first removal', async () => {
  const { controller, changes } = lead({ serverId: 1, members: '1=0.0.0.0:7001,2=localhost:7002,3=localhost:7003' });
  const reply = await controller.handle({ kind: 'remove', ids: [3] });
  expect(reply).toMatchObject({ kind: 'refused', message: expect.stringContaining('advertise on server 1') as string });
  expect(changes).toEqual([]);
  expect(await controller.handle({ kind: 'remove', ids: [1] })).toMatchObject({ kind: 'done' });
});

it.each([
  [{ kind: 'lead', id: 3 }, 'Server 3 does not respond'],
  [{ kind: 'lead', id: 33 }, 'Server 33 is not a member'],
  [{ kind: 'remove', ids: [2] }, 'no response from server 3'],
] as const)('refuses %j without retries while voter 3 is silent', async (request, reason) => {
  const { controller, membership, facts, changes } = lead();
  logList(membership, memberListOf([[1, 2, 3]]));
  facts.silentMs.set(3, 5_000);
  const reply = await controller.handle(request);
  expect(reply).toMatchObject({ kind: 'refused', message: expect.stringContaining(reason) as string });
  expect(changes).toEqual([]);
  expect(await controller.handle({ kind: 'remove', ids: [3] })).toMatchObject({ kind: 'done' });
});

it('removes a silent observer for a feature level only after the others have supported it for the rollback window', async () => {
  const { membership, facts, changes } = lead({ timing: { upgradeDelayMs: 5_000 } });
  logList(membership, memberListOf([[1]], [2]));
  facts.disconnected = [2];
  facts.silentMs.set(2, 60_000);
  Object.assign(facts.levels, { goal: 5, allMembers: [{ connected: true, levelMax: 4 }] });
  await vi.advanceTimersByTimeAsync(10_000);
  facts.levels.allMembers = [{ connected: true, levelMax: 5 }];
  await vi.advanceTimersByTimeAsync(4_900);
  expect(changes).toEqual([]);
  await vi.advanceTimersByTimeAsync(300);
  expect(changes[0]).toMatchObject({ removed: [2] });
});

it("requires the cluster's TLS and policy of a new server, but not of a removed one that returns with its data", async () => {
  const { controller, facts } = lead();
  facts.unprotected = 'The cluster requires TLS';
  expect(await controller.handle(ANNOUNCE, JOINER)).toMatchObject({ kind: 'refused' });
  expect(await controller.handle(ANNOUNCE, { ...JOINER, id: 2 })).toMatchObject({ kind: 'refused' });
  const returning = { ...JOINER, id: 2, info: { ...JOINER.info, history: 'ab' } };
  expect(await controller.handle(ANNOUNCE, returning)).toEqual({ kind: 'done', id: 2 });
});

it.each(['auto', 'unanimous', 'always'])('the only initial member admits nobody with "%s"', async (state) => {
  const { controller, changes } = lead({ initialClusterState: state });
  expect(await controller.handle(ANNOUNCE, JOINER)).toMatchObject({
    kind: 'refused',
    message: expect.stringContaining('restart server 1 with --initial-cluster-state existing') as unknown,
  });
  expect(changes).toEqual([]);
});

it('admits a server without "existing" if there are other initial members, or the next start has it', async () => {
  const pair = { initialClusterState: 'auto', serverId: 1, members: '1=localhost:7001,2=localhost:7003' };
  expect(await lead(pair).controller.handle(ANNOUNCE, JOINER)).toEqual({ kind: 'done', id: 3 });
  const { controller } = lead({ initialClusterState: 'auto' }, true);
  expect(await controller.handle(ANNOUNCE, JOINER)).toEqual({ kind: 'done', id: 2 });
});

it('the only initial member may change its own address without "existing"', async () => {
  const { controller, facts, changes } = lead({ initialClusterState: 'auto' });
  facts.respondsAtAddress = 'leader';
  expect(await controller.handle({ ...ANNOUNCE, address: 'localhost:8000' })).toEqual({ kind: 'done', id: 1 });
  expect(changes[0]?.members).toMatchObject([{ id: 1, address: 'localhost:8000' }]);
});

it("logging the data incarnations does not log the leader's unchecked new address", async () => {
  const members = '1=localhost:7001,2=localhost:7002';
  const { controller, changes } = lead({ serverId: 1, members, advertise: 'localhost:8000' });
  await controller.relog();
  expect(changes[0]?.members[0]?.address).toBe('localhost:7001');
});

it('does not replace a silent voter that responds during the read barrier', async () => {
  const { membership, facts, votersAfter } = lead();
  logList(membership, memberListOf([[1, 2, 3]], [4]));
  Object.assign(facts, { counting: [2, 4], agreeing: [1, 2, 4] });
  facts.silentMs.set(3, 60_000);
  facts.duringBarrier = () => facts.silentMs.clear();
  expect([await votersAfter(1_000), facts.silentMs.size]).toEqual([[1, 2, 3], 0]);
});

it.each<[string, (leader: ReturnType<typeof lead>) => unknown, string]>([
  ['its term ends', ({ controller }) => controller.end(), 'retry'],
  ['another cluster lists it', ({ facts }) => (facts.identity.hasConflict = true), 'retry'],
  ['the other voter falls silent', ({ facts }) => facts.silentMs.set(2, 5_000), 'refused'],
  ['the voter has been removed', ({ membership }) => logList(membership, memberListOf([[1, 2]])), 'done'],
])('logs no removal if, during the read barrier, %s', async (_, event, kind) => {
  const leader = lead();
  logList(leader.membership, memberListOf([[1, 2, 3]]));
  leader.facts.duringBarrier = () => event(leader);
  expect([await leader.controller.handle({ kind: 'remove', ids: [3] }), leader.changes]).toMatchObject([{ kind }, []]);
});

it('does not admit a server if the limit on values outgrows it while its address is checked', async () => {
  const { controller, facts, changes } = lead();
  const reply = controller.handle(ANNOUNCE, JOINER);
  facts.limits.valueBytesMax = 101;
  expect([await reply, changes]).toMatchObject([{ kind: 'refused' }, []]);
});
