// Tests what a server does only while it leads, through the whole coordination layer.
import { Readable } from 'node:stream';
import type { Zxid } from '@zkl/consensus';
import {
  decodeCommand,
  encodeCommand,
  LEVEL_MAX,
  LEVEL_OF_CHECKPOINTS,
  type Command,
  type CommandTags,
  type CreateMode,
} from '@zkl/wire';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { TestCoordination, type TestSettings } from '../../testing/test-coordination.ts';
import { MARK_PERIOD_MS } from '../reaper/elapsed-time-marks.ts';

let server: TestCoordination;
const NOT_LEADER = { kind: 'refused', reason: 'notLeader' } as const;
const pass = (ms: number) => vi.advanceTimersByTimeAsync(ms);
const proposed = (): string => server.proposals.map(([bytes]) => decodeCommand(bytes)!.command.kind).join(' ');
const refuseAll = (): void => server.proposals.splice(0).forEach(([, done]) => done(NOT_LEADER));
const create = (path: string, mode: CreateMode, bytes = 0) =>
  ({ kind: 'create', path, mode, data: new Uint8Array(bytes), ...(mode === 'ttl' && { ttlMs: 200 }) }) as const;

function lead(settings?: TestSettings): void {
  server = new TestCoordination(settings);
  server.isManual = true;
  server.become('leading').commit();
}

/** Returns the list that receives the write's outcomes. */
function propose(command: Command, tags?: CommandTags): string[] {
  const outcomes: string[] = [];
  server.coordination.propose(encodeCommand(command, tags), (reply) => {
    if (reply.kind === 'applied') outcomes.push(reply.result.kind === 'error' ? reply.result.code : reply.result.kind);
    else outcomes.push(reply.kind === 'refused' ? reply.reason : reply.kind);
  });
  return outcomes;
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function emptyContainer(): void {
  server.apply(create('/c', 'container'));
  server.create('/c/child');
  server.apply({ kind: 'delete', path: '/c/child', expectedVersion: -1 });
}

describe.each([
  ['a session', () => server.openSession(200), 'sessionsExpire', 200, 0],
  ['a TTL znode', () => server.apply(create('/t', 'ttl')), 'transaction', 200, 0],
  ['an empty container', emptyContainer, 'reap', 2_000, 2_000],
  ['an empty container without a delay', emptyContainer, 'reap', 0, 0],
])('the removal of %s', (_, add, kind, dueMs, emptyContainerMs) => {
  beforeEach(() => lead({ timing: { emptyContainerMs } }));

  it('is proposed when it is due, once at a time, until it is applied', async () => {
    await pass(1_000);
    add();
    if (dueMs > 0) await pass(dueMs - 1);
    expect(proposed()).toBe('');
    await pass(100);
    expect(proposed()).toBe(kind);
    server.create('/other');
    await pass(1_000);
    expect(proposed()).toBe(kind);
    refuseAll();
    await pass(1_000);
    server.commit();
    await pass(1_000);
    expect([proposed(), server.replica.state]).toMatchObject(['', { sessionCount: 0, znodeCount: 2 }]);
  });

  it.each(['follows', 'stops'])('is not proposed once the server %s', async (what) => {
    add();
    if (what === 'stops') server.coordination.stop();
    else server.become('following');
    server.create('/other');
    await pass(MARK_PERIOD_MS);
    expect(proposed()).toBe('');
  });

  it('is proposed again in the next term, whatever becomes of the earlier proposal', async () => {
    add();
    await pass(dueMs + 100);
    const [, done] = server.proposals.pop()!;
    server.become('looking').become('leading').commit();
    await pass(1_000);
    done({ kind: 'unknown' });
    await pass(1_000);
    expect(proposed()).toBe(kind);
  });
});

it("a new leader deletes nothing before a barrier of its own term has applied its predecessors' writes", async () => {
  lead();
  server.become('looking').apply(create('/t', 'ttl'));
  server.become('leading').become('looking').become('leading').become('leading');
  server.barriers.shift()!(undefined);
  server.barriers.shift()!('noQuorum');
  await pass(500);
  expect([proposed(), server.barriers.length]).toEqual(['', 1]);
  server.commit();
  await pass(100);
  expect(proposed()).toBe('transaction');
});

it.each([
  ['ttl', 'reap reap reap'],
  ['persistent', ''],
] as const)('a leader with a %s znode writes the time marks "%s"', (mode, marks) => {
  lead();
  server.apply({ ...create('/t', mode), ...(mode === 'ttl' && { ttlMs: 2 * MARK_PERIOD_MS }) });
  vi.advanceTimersByTime(MARK_PERIOD_MS);
  expect(proposed()).toBe(marks);
});

it("the replica's tasks run from a leader's barrier until the end of its term", () => {
  lead();
  const events: string[] = [];
  Object.assign(server.replica, {
    leaderTasks: [{ begin: () => events.push('begin'), end: () => events.push('end') }],
  });
  server.become('looking').become('leading');
  expect(events).toEqual(['end']);
  server.commit();
  server.become('following');
  expect(events).toEqual(['end', 'begin', 'end']);
});

const remove = (path: string) => ({ kind: 'delete', path, expectedVersion: -1 }) as const;

it.each<[string, Command[]]>([
  ['is renewed', [{ kind: 'set', path: '/t', data: null, expectedVersion: -1 }]],
  ['is created again', [remove('/t'), create('/t', 'ttl')]],
  ['gets a child', [create('/t/child', 'persistent')]],
])('a TTL znode stays if it %s after its deletion was proposed', async (_, writes) => {
  lead();
  server.apply(create('/t', 'ttl'));
  await pass(300);
  expect(proposed()).toBe('transaction');
  for (const write of writes) server.apply(write);
  server.commit();
  expect(server.replica.state.ttlCount).toBe(1);
});

it('an empty container is not deleted by a leader that has stepped down since it was emptied', async () => {
  lead({ timing: { emptyContainerMs: 0 } });
  await pass(1);
  emptyContainer();
  server.become('following');
  await pass(1);
  expect(proposed()).toBe('');
});

it('a raise of the feature level keeps the limits of a write that was pending when it became due', async () => {
  lead({ limits: { valueBytesMax: 1_024 } });
  const { state, levels } = server.replica;
  const history = { id: Buffer.from('0123456789level\u0005') };
  server.apply({ kind: 'raiseLevel', level: LEVEL_MAX - 1, limits: state.rules.limits, history });
  server.apply({ kind: 'planLevel', plan: 'now' });
  vi.spyOn(levels, 'prepared', 'get').mockReturnValue(LEVEL_MAX);
  const outcomes = propose({ kind: 'setLimits', sessionsMax: 77 });
  levels.begin();
  for (let round = 0; round < 2; round++) {
    await pass(300);
    server.commit();
  }
  expect([outcomes, state.rules]).toMatchObject([['rulesSet'], { level: LEVEL_MAX, limits: { sessionsMax: 77 } }]);
});

it('a leader deletes a TTL znode that it has from a snapshot, although no write follows', async () => {
  const other = new TestCoordination();
  other.apply(create('/t', 'ttl'));
  server = new TestCoordination();
  await server.replica.digested.restore(Readable.from(other.replica.state.snapshot()));
  server.become('leading');
  await pass(1_000);
  expect(server.replica.state).toMatchObject({ ttlCount: 0, appliedZxid: { counter: 2 } });
  expect(server.coordination.inspection.activity.seconds).toMatchObject([{ writes: 1 }]);
});

it('a leader logs the idle time of a session that opens in its term, and forgets it after the expiry', async () => {
  lead({ limits: { valueBytesMax: 1_024 } });
  const { state } = server.replica;
  const history = { id: new Uint8Array(16).fill(1) };
  server.apply({ kind: 'raiseLevel', level: LEVEL_OF_CHECKPOINTS, limits: state.rules.limits, history });
  server.isManual = false;
  const session = server.openSession(1_000);
  await pass(700);
  expect(state.sessionIdleMs(session)).toBeGreaterThanOrEqual(500);
  await pass(400);
  expect(server.coordination.expiresInMs(session)).toBeUndefined();
});

describe('a session with many ephemeral znodes', () => {
  let session: Zxid;

  beforeEach(() => {
    lead({ limits: { ephemeralsTogetherMax: 1 } });
    session = server.openSession();
    for (const path of ['/a', '/b', '/c']) server.apply(create(path, 'ephemeral'), { session });
  });

  async function commitSteps(count = 9): Promise<string> {
    const steps: string[] = [];
    while (steps.length < count && proposed() !== '') {
      steps.push(proposed());
      server.commit();
      await pass(1);
    }
    return steps.join(', ');
  }

  it('expires in steps, and its writes wait for the end', async () => {
    const onExpired = vi.fn();
    void server.coordination.expireSession(session).then(onExpired);
    const writes = [propose(create('/d', 'ephemeral'), { session }), propose({ kind: 'sessionClose' }, { session })];
    propose(create('/e', 'ephemeral'), { session: server.openSession() });
    expect([await commitSteps(3), onExpired.mock.calls]).toEqual(['reap create, transaction, transaction', []]);
    expect([await commitSteps(), onExpired.mock.calls]).toEqual(['sessionsExpire, create sessionClose', [[true]]]);
    expect(writes[0]).toEqual(['SESSION_EXPIRED']);
  });

  it.each([0, 1, 3])('whose close is interrupted after %i steps ends only if that had begun', async (steps) => {
    const writes = [propose({ kind: 'sessionClose' }, { session }), propose(create('/d', 'ephemeral'), { session })];
    await commitSteps(steps);
    server.become('looking');
    refuseAll();
    await pass(100);
    expect(await server.coordination.expireSession(session)).toBe(false);
    expect([proposed(), ...writes]).toEqual(['', ['notLeader'], ['notLeader']]);
    server.become('leading').commit();
    await commitSteps();
    expect(server.replica.state.znodeCount).toBe(steps === 0 ? 4 : 1);
  });
});

describe("a client's write", () => {
  it.each([
    ['leading', true, 'levelTooLow'],
    ['leading', false, 'notLeader'],
    ['following', true, 'notLeader'],
  ] as const)('of a higher level, on a server that is %s (caught up: %s), gets %s', async (role, caughtUp, reason) => {
    lead();
    const { node } = server.replica;
    const status = { ...node.status, role, caughtUp };
    vi.spyOn(node, 'status', 'get').mockReturnValue(status);
    const outcomes = propose({ kind: 'put', path: '/a', data: null });
    await pass(0);
    expect([proposed(), outcomes]).toEqual(['', [reason]]);
  });

  it('is refused while the leader loads a snapshot', async () => {
    lead();
    server.isLoading = true;
    const outcomes = propose(create('/a', 'persistent'));
    await pass(0);
    expect([proposed(), outcomes]).toEqual(['', ['overloaded']]);
  });

  it('that exceeds the data limit is refused, unless it repeats one that was in flight', async () => {
    lead({ limits: { dataBytesMax: 1_000 } });
    const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
    const large = create('/a', 'persistent', 2_000);
    const writes = [propose(large, { writeId }), propose({ ...large, path: '/b' })];
    await pass(1);
    expect(proposed()).toBe('reap');
    server.apply(large, { writeId });
    server.commit();
    server.commit();
    writes.push(propose({ ...large, path: '/c' }));
    await pass(1);
    refuseAll();
    expect(writes).toEqual([['created'], ['memoryFull'], ['notLeader']]);
  });

  it("that fits the data limit does not count against its session's share of the reserve", () => {
    lead({ limits: { dataBytesMax: 1_000 } });
    const session = server.openSession();
    server.apply(create('/a', 'ephemeral'), { session });
    propose(create('/b', 'ephemeral'), { session });
    expect(proposed()).toBe('create');
  });

  it("is limited by another voter's memory", () => {
    lead();
    vi.spyOn(server.replica.membership, 'voters', 'get').mockReturnValue([1, 2]);
    server.fromPeer('dataLimit', 5_000);
    expect(server.coordination.counts.dataBytesMax).toBe(5_000);
  });
});
