// Tests a stream's hello, its session's heartbeats, and the turns of its lock waiters.
import type { Zxid } from '@zkl/consensus';
import { encodeCommand, type TransactionOperation } from '@zkl/wire';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { TestStream } from '../../testing/test-stream.ts';

let server: TestCoordination;
let client: TestStream;
let session: Zxid;
const NEXT = { epoch: 1, counter: 2 };

async function expectAfter(ms: number, received: string, by = client): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
  expect(by.take()).toBe(received);
}

beforeEach(async () => {
  vi.useFakeTimers();
  server = new TestCoordination({ limits: { watchesPerStreamMax: 2, sessionsMax: 2 } }).become('leading');
  session = server.openSession();
  client = new TestStream(server);
  await vi.advanceTimersByTimeAsync(0);
});
afterEach(() => void vi.useRealTimers());

describe('a stream is refused', () => {
  it.each<[string, () => unknown, number, string]>([
    ['no hello', () => undefined, 10_000, 'REQUEST_TIMEOUT'],
    ['an operation before the welcome', () => client.hello(session).send({ kind: 'sync' }), 0, 'BAD_ARGUMENTS'],
    ['a second hello', () => client.hello(session, { lastSeen: NEXT }).hello(), 0, 'BAD_ARGUMENTS'],
    ['another layout', () => client.hello(undefined, { layout: 2 }), 0, 'UNIMPLEMENTED'],
    ['a session id with counter 0', () => client.hello({ epoch: 1, counter: 0 }), 0, 'BAD_ARGUMENTS'],
    ['attachment 0', () => client.hello(session, { attachment: 0 }), 0, 'BAD_ARGUMENTS'],
    ['attachment 2^53', () => client.hello(session, { attachment: 2 ** 53 }), 0, 'BAD_ARGUMENTS'],
    ['a wrong secret', () => client.hello(session, {}, Uint8Array.of(1)), 0, 'AUTH_FAILED'],
    ['an unknown session', () => client.hello(server.create('/a')), 0, 'SESSION_EXPIRED'],
    ['a session that is not applied', () => client.hello(NEXT), 1_000, 'NOT_SYNCED'],
    ['a zxid that is not applied', () => client.hello(undefined, { lastSeen: NEXT }), 1_000, 'NOT_SYNCED'],
  ])('for %s', async (_, act, ms, code) => {
    act();
    await expectAfter(ms, `goodbye ${code}`);
    expect([server.applyWaiters.size, server.coordination.counts.attached]).toEqual([0, 0]);
  });

  it('during the load of a snapshot, unless it has a session', async () => {
    server.isLoading = true;
    await expectAfter(0, 'goodbye NOT_SYNCED', new TestStream(server).hello());
    await expectAfter(1, 'welcome', client.hello(session));
    client.send({ kind: 'read', query: { kind: 'register' } });
    await expectAfter(5_000, '');
    server.isLoading = false;
    server.coordination.afterRestore();
    await expectAfter(1, 'register');
  });

  it('if its session has seen a lost write', async () => {
    server.epoch++;
    server.create('/a');
    await expectAfter(0, 'goodbye SESSION_EXPIRED', client.hello(session, { lastSeen: NEXT }));
  });

  it('if its first heartbeat is unconfirmed, but only once there is no leader', async () => {
    server.isManual = true;
    await expectAfter(9_900, '', client.hello(session));
    server.become('looking');
    await expectAfter(100, 'goodbye NO_LEADER');
  });
});

describe('a stream', () => {
  it('opens once the server has applied what its client has seen, and then stays open', async () => {
    client.hello(undefined, { lastSeen: NEXT }).stream.onPing(1);
    await expectAfter(500, '');
    expect([client.stream.helloReceived, client.stream.wantsMore]).toEqual([true, false]);
    server.create('/a');
    await expectAfter(10_000, 'welcome, pong 1');
  });

  it('sends a pong only for a ping that the leader has confirmed', async () => {
    await expectAfter(1, 'welcome', client.hello(session));
    server.isManual = true;
    client.stream.onPing(1);
    await expectAfter(100, '');
    client.stream.onPing(2);
    server.commit();
    await expectAfter(100, 'pong 1');
    server.commit();
    await expectAfter(500, 'pong 2');
    expect(server.barriers).toEqual([]);
  });

  it('has four heartbeats in flight at most, and never lowers its pong', async () => {
    await expectAfter(1, 'welcome', client.hello(session));
    server.isManual = true;
    for (let ping = 1; ping <= 5; ping++) {
      client.stream.onPing(ping);
      await expectAfter(250, '');
    }
    server.barriers.reverse();
    server.commit();
    await expectAfter(0, 'pong 4');
  });

  it('may write only in its own session', async () => {
    await expectAfter(1, 'welcome', client.hello(session));
    const ids = [NEXT, { ...session, epoch: 2 }, session];
    client.send(...ids.map((id) => encodeCommand({ kind: 'sessionClose' }, { session: id })));
    await expectAfter(1_000, 'AUTH_FAILED, AUTH_FAILED, sessionClosed, goodbye SESSION_EXPIRED');
  });

  it.each([1, 2])('is replaced by a later one with attachment %i', async (attachment) => {
    await expectAfter(1, 'welcome', client.hello(session));
    const next = new TestStream(server, undefined, '::ffff:127.0.0.2').hello(session, { attachment, clientName: 'n' });
    await expectAfter(1, 'goodbye SESSION_MOVED');
    server.fromPeer('sessionsMoved', [
      { session, attachment: attachment - 1 },
      { session: NEXT, attachment },
    ]);
    await expectAfter(3_000, 'welcome', next);
    const { attachments } = server.coordination.streams;
    expect(attachments.clients.get(session)).toMatchObject({ name: 'n', address: '127.0.0.2', attachment });
    expect([attachments.has(session), server.owners.total.sessions]).toEqual([true, 1]);
    await expectAfter(2_100, 'goodbye SESSION_EXPIRED', next);
    expect(attachments.has(session)).toBe(false);
  });

  it('closes when its session attaches to another server, and cannot return', async () => {
    await expectAfter(1, 'welcome', client.hello(session));
    server.fromPeer('touch', [{ session, attachment: 2 }], vi.fn());
    await expectAfter(0, 'goodbye SESSION_MOVED');
    await expectAfter(1, 'goodbye SESSION_MOVED', new TestStream(server).hello(session));
    const notify = vi.spyOn(server.replica.transport, 'sendSessionsMoved');
    await expectAfter(1, 'welcome', new TestStream(server).hello(session, { attachment: 3 }));
    expect(notify.mock.calls).toEqual([[2, [{ session, attachment: 2 }]]]);
  });

  it('gets no pong for a session that an operator ends', async () => {
    await expectAfter(1, 'welcome', client.hello(session));
    await server.coordination.inspection.endSession(session);
    client.stream.onPing(1);
    await expectAfter(100, 'goodbye SESSION_EXPIRED');
  });

  it.each([
    [true, 'client', 0],
    [true, 'server', 1],
    [false, 'client', 1],
  ])('with endsWithConnection %s that the %s closes leaves %i sessions', async (endsWithConnection, by, sessions) => {
    await expectAfter(1, 'welcome', client.hello(session, { endsWithConnection }));
    expect(client.welcomed).toMatchObject({ timeoutMs: 4_000, endsWithConnectionMs: endsWithConnection ? 2_000 : 0 });
    if (by === 'server') client.stream.end();
    client.stream.onClientGone();
    await expectAfter(1, 'goodbye');
    expect(server.coordination.counts).toMatchObject({ sessions, attached: 0, sessionsExpired: 1 - sessions });
  });

  it('promises no end with the connection without a session, or if its transport cannot tell', async () => {
    client.detectsClientGone = false;
    await expectAfter(1, 'welcome', client.hello(session, { endsWithConnection: true }));
    const other = new TestStream(server).hello(undefined, { endsWithConnection: true });
    expect([client, other].map(({ welcomed }) => welcomed?.endsWithConnectionMs)).toEqual([0, 0]);
  });
});

it('a stream opens sessions up to the limit, and explains a refusal', async () => {
  const open = encodeCommand({ kind: 'sessionOpen', timeoutMs: 0, secretHash: new Uint8Array(32) });
  client.hello().send(open, open);
  await expectAfter(0, 'welcome, hint: TOO_MANY_SESSIONS, sessionOpened, TOO_MANY_SESSIONS');
  expect(server.coordination.expiresInMs(NEXT)).toBe(10_000);
  expect(server.coordination.streams.attachments.clients.get(NEXT)).toMatchObject({
    address: '127.0.0.1',
    protocol: 'zkl',
  });
});

it('a client that may no longer write cannot keep its session alive', async () => {
  const { permit } = permitFor('/');
  client = new TestStream(server, permit);
  await expectAfter(1, 'welcome', client.hello(session));
  vi.spyOn(permit, 'checkHeartbeat').mockReturnValue(rejected('NO_AUTH'));
  client.stream.onPing(1);
  await expectAfter(100, 'goodbye NO_AUTH');
  await expectAfter(1, 'goodbye NO_AUTH', new TestStream(server, permit).hello(session));
});

it("a follower reports the end of a session's connection, and the leader expires the session", async () => {
  const follower = new TestCoordination().become('following');
  const { transport } = follower.replica;
  transport.touch = (_to, touches, done) => server.fromPeer('touch', touches, done);
  transport.sendControl = (_to, { value }) => server.fromPeer('connectionEnded', value);
  client = new TestStream(follower).hello(follower.openSession(), { endsWithConnection: true });
  await expectAfter(1, 'welcome');
  client.stream.onClientGone();
  await expectAfter(1, 'goodbye');
  expect(server.replica.state.sessionCount).toBe(0);
});

it.each(['leading', 'following'] as const)(
  'an idle server that is %s requests one write to reveal a rollback',
  async (role) => {
    server.epoch++;
    server.replica.transport.forward = (_to, write, done) => server.fromPeer('forward', write, done);
    const forward = vi.spyOn(server.replica.transport, 'forward');
    server.become(role);
    await expectAfter(1, 'goodbye SESSION_EXPIRED', client.hello(session, { lastSeen: NEXT }));
    expect(server.replica.state.appliedZxid).toEqual({ epoch: 2, counter: 1 });
    expect(forward).toHaveBeenCalledTimes(role === 'leading' ? 0 : 1);
  },
);

describe('a lock waiter', () => {
  const TURN = { kind: 'awaitTurn', id: 1 } as const;
  const EXISTS = { kind: 'exists', path: '/l' } as const;
  const ENTRY = { kind: 'create', path: '/l/lock-', data: null, mode: 'ephemeralSequential' } as const;
  const join = (then: readonly TransactionOperation[] = [EXISTS, ENTRY]) =>
    encodeCommand({ kind: 'transaction', compares: [], then, else: [] }, { session });
  const release = (number: number) =>
    server.apply({ kind: 'delete', path: `/l/lock-000000000${number}`, expectedVersion: -1 });

  async function holdLock(): Promise<void> {
    server.create('/l');
    await expectAfter(1, 'welcome', client.hello(session));
    client.send(join(), TURN);
    await expectAfter(0, 'transaction, done');
  }

  it('gets one turn when it is first, and counts as a watch until then', async () => {
    await holdLock();
    client.send(join(), TURN, join(), TURN, join(), TURN);
    await expectAfter(10, 'transaction, watching, transaction, watching, transaction, done');
    release(0);
    await expectAfter(0, 'turn true');
    client.send({ kind: 'sync' });
    await expectAfter(0, 'done');
    expect([server.owners.total.watches, server.coordination.counts.watches]).toEqual([1, 1]);
    client.stream.end();
    expect([server.owners.total.watches, server.coordination.counts.watches]).toEqual([0, 0]);
  });

  it.each([
    ['no write', () => [], 'done'],
    ['a read after the join', () => [join(), { kind: 'sync' } as const], 'transaction, done, done'],
    ['a plain create', () => [encodeCommand(ENTRY, { session })], 'created, done'],
    ['two creates', () => [join([ENTRY, ENTRY])], 'transaction, done'],
    ['no create', () => [join([EXISTS, EXISTS])], 'transaction, done'],
    ['an entry of the root', () => [join([EXISTS, { ...ENTRY, path: '/lock-' }])], 'transaction, done'],
    ['a znode that is no entry', () => [join([EXISTS, { ...ENTRY, mode: 'ephemeral' }])], 'transaction, done'],
  ])('is not registered for %s', async (_, operations, received) => {
    await holdLock();
    client.send(...operations(), TURN);
    await expectAfter(10, received);
    expect(server.owners.total.watches).toBe(0);
  });

  it('learns nothing of a lock that it may no longer read', async () => {
    const { permit, grantOnly } = permitFor('/l');
    client = new TestStream(server, permit);
    await holdLock();
    client.send(join(), TURN);
    await expectAfter(0, 'transaction, watching');
    grantOnly('/');
    await expectAfter(0, '');
    grantOnly('/other');
    release(0);
    await expectAfter(0, 'turn false');
  });

  it.each([
    ['a turn', () => release(0), '', '1: /w, turn true, pong 2'],
    ['a write', () => client.send(join()), '', '1: /w, transaction, pong 2'],
    ['a read', () => client.send({ kind: 'sync' }), 'pong 2', '1: /w, done'],
  ])('gets no pong while a grant may wait behind a slow watch: %s waits', async (_, act, blocked, resumed) => {
    await holdLock();
    client.send(join(), TURN, { kind: 'watch', watch: { id: 1, path: '/w', scope: 'node' } });
    await expectAfter(0, 'transaction, watching, watching');
    client.writable = false;
    server.create('/w');
    act();
    client.stream.onPing(1);
    await expectAfter(2_100, 'pong 1');
    client.stream.onPing(2);
    await expectAfter(200, blocked);
    client.resume();
    await expectAfter(200, resumed);
  });
});
