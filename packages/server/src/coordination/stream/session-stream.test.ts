// Tests the order, the failures and the limits of a stream's operations.
import {
  asCaller,
  CLASS_SYNC,
  encodeCommand,
  LEVEL_OF_CALLERS,
  ResultEncoder,
  type CommandTags,
  type StreamOperation,
  type WatchOptions,
} from '@zkl/wire';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import { TestCoordination, type TestSettings } from '../../testing/test-coordination.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { TestStream } from '../../testing/test-stream.ts';
import { STREAM_LIMITS, type StreamLimits } from './stream-limits.ts';

let server: TestCoordination;
let client: TestStream;

const at = (counter: number) => ({ epoch: 1, counter });
const get = (path: string) => ({ kind: 'read', query: { kind: 'get', path } }) as const;
const local = (path: string, counter = 0): StreamOperation => ({
  ...get(path),
  linearizable: false,
  ...(counter > 0 && { atLeast: at(counter) }),
});
const create = (path: string, tags: CommandTags = {}) =>
  encodeCommand({ kind: 'create', path, data: null, mode: 'persistent' }, tags);
const watch = (id: number, more: Partial<WatchOptions> = {}): StreamOperation => ({
  kind: 'watch',
  watch: { id, path: '/', scope: 'subtree', ...more },
});
const writeId = { clientId: 'c', requestId: 1, answeredThrough: 0 };
const limitedTo = (limits: Partial<StreamLimits>) => ({ bounds: { stream: { ...STREAM_LIMITS, ...limits } } });
const graceMs = (): number => server.coordination.streams.leaderGraceMs;

async function expectAfter(ms: number, received: string, by = client): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
  expect(by.take()).toBe(received);
}

async function start(settings?: TestSettings, role: 'leading' | 'following' | 'looking' = 'leading'): Promise<void> {
  server = new TestCoordination(settings).become(role);
  client = new TestStream(server).hello();
  await expectAfter(0, 'welcome');
}

beforeEach(() => void vi.useFakeTimers());

// In whatever state a test leaves its stream, closing it must release everything.
afterEach(async ({ onTestFinished }) => {
  onTestFinished(() => void vi.useRealTimers());
  client.stream.end();
  client.take();
  client.send(create('/late'));
  client.stream.onPing(9);
  const barriers = server.barriers.length;
  await expectAfter(30, '');
  expect([server.charged, server.applyWaiters.size, server.barriers.length]).toEqual([[], 0, barriers]);
  expect(server.coordination.counts).toMatchObject({ streams: 0, watches: 0, watchSnapshotBytes: 0 });
});

describe('a read', () => {
  it.each<[StreamOperation, string]>([
    [get('/a'), 'node'],
    [{ kind: 'sync' }, 'done'],
  ])('%j waits for a barrier that was requested after it arrived', async (read, reply) => {
    await start();
    server.isManual = true;
    client.send(local('/a'), get('/'), get('/'));
    client.send(read, local('/a'));
    await expectAfter(0, 'NO_NODE');
    server.barriers.shift()!(undefined);
    await expectAfter(0, 'node, node');
    server.create('/a');
    server.barriers.shift()!(undefined);
    await expectAfter(0, `${reply}, node`);
  });

  it('sees the earlier writes of its stream, and the zxid that it names', async () => {
    await start();
    server.isManual = true;
    client.send(create('/a'), local('/a'), local('/b', 2), local('/', 3));
    await expectAfter(0, '');
    server.commit();
    await expectAfter(0, 'created, node');
    client.send(local('/'));
    await expectAfter(0, '');
    server.create('/b');
    await expectAfter(0, 'node');
  });

  it('for a lost zxid makes an idle leader write, and sees the later state', async () => {
    await start();
    server.create('/a');
    server.epoch++;
    server.become('leading');
    client.send(local('/a', 5));
    await expectAfter(0, 'node');
  });

  it("waits for the server's first data", async () => {
    await start({}, 'looking');
    client.send(local('/a'));
    await expectAfter(10, '');
    server.create('/a');
    server.replica.view.onReplayed();
    await expectAfter(2 * graceMs(), 'node');
  });

  it('closes the stream if the first data do not arrive', async () => {
    await start({}, 'looking');
    server.become('following', false);
    client.send(local('/a'));
    await expectAfter(graceMs(), 'goodbye NOT_SYNCED');
  });

  it('waits for a time slice, but not for the load of a snapshot', async () => {
    await start();
    server.coordination.streams.slices.charge(10);
    client.send(local('/a'));
    await Promise.resolve();
    server.create('/a');
    await expectAfter(1, 'node');
    server.isLoading = true;
    client.send(local('/a'));
    await expectAfter(0, 'goodbye NOT_SYNCED');
  });

  it.each([
    ['get', 'node', 'NO_NODE'],
    ['exists', 'exists', 'exists'],
    ['children', 'children', 'NO_NODE'],
    ['count', 'count', 'NO_NODE'],
    ['quota', 'quota', 'NO_NODE'],
  ] as const)('of kind %s has the same results alone and in a multi-read', async (kind, found, missing) => {
    await start();
    const page = { pageSize: 0, startAfter: '', withStat: false, withData: false };
    const reads = ['/', '/none', '//'].map((path) => ({ kind, path, ...page }));
    client.send(...[...reads, { kind: 'multi', reads } as const].map((query) => ({ kind: 'read', query }) as const));
    await expectAfter(0, `${found}, ${missing}, BAD_ARGUMENTS, [${found} ${missing} BAD_ARGUMENTS]`);
  });
});

describe.each([
  ['read', get('/'), 'node'],
  ['write', create('/a'), 'created'],
])('without a leader, a %s', (_, operation, reply) => {
  it('continues as soon as there is one', async () => {
    await start({}, 'looking');
    client.send(operation);
    await expectAfter(5, '');
    server.become('leading');
    await expectAfter(0, reply);
    await expectAfter(graceMs(), '');
  });

  it('is certainly rejected after the grace period', async () => {
    await start({}, 'looking');
    client.send(operation);
    await expectAfter(graceMs() - 1, '');
    await expectAfter(1, 'goodbye NO_LEADER');
  });
});

describe('a write', () => {
  it.each([
    ['is in flight', undefined, {}, 'goodbye SHUTTING_DOWN (unknown)'],
    ['was refused', { kind: 'refused', reason: 'notLeader' }, {}, 'goodbye SHUTTING_DOWN'],
    ['met a full disk', { kind: 'refused', reason: 'diskFull' }, {}, 'DISK_FULL, goodbye SHUTTING_DOWN'],
    ['met full memory', { kind: 'refused', reason: 'memoryFull' }, {}, 'MEMORY_FULL, goodbye SHUTTING_DOWN'],
    ['was interrupted', { kind: 'unknown' }, {}, 'OUTCOME_UNKNOWN (unknown), goodbye SHUTTING_DOWN'],
    ['is being repeated', { kind: 'unknown' }, { writeId }, 'goodbye SHUTTING_DOWN (unknown)'],
  ] as const)('that %s has its true outcome when the server stops', async (_, reply, tags, received) => {
    await start();
    server.isManual = true;
    client.send(create('/a', tags));
    if (reply) server.proposals.shift()![1](reply);
    await vi.advanceTimersByTimeAsync(0);
    server.proposals.length = 0;
    server.replica.view.stop();
    await expectAfter(50, received);
    expect(server.proposals).toEqual([]);
  });

  it('that waits for the window is not sent once its stream has closed', async () => {
    await start({ bounds: { window: { queueBytes: 1, freeBytes: 0, rounds: 1 } } });
    server.isManual = true;
    client.send(create('/a'), create('/b'));
    client.stream.end();
    server.commit();
    await expectAfter(5, 'goodbye');
    expect([server.proposals, server.replica.state.znodeCount]).toEqual([[], 2]);
  });

  it('is not repeated once its stream has closed, and may have been applied', async () => {
    await start();
    server.isManual = true;
    client.send(create('/a', { writeId }));
    server.proposals.shift()![1]({ kind: 'unknown' });
    server.proposals.shift()![1]({ kind: 'refused', reason: 'overloaded' });
    client.hello();
    await expectAfter(500, 'goodbye BAD_ARGUMENTS (unknown)');
    expect(server.proposals).toEqual([]);
  });

  it('of a higher feature level is certainly rejected, also after an unanswered attempt', async () => {
    await start();
    server.isManual = true;
    client.send(create('/a', { writeId }));
    server.proposals.shift()![1]({ kind: 'unknown' });
    server.proposals.shift()![1]({ kind: 'refused', reason: 'levelTooLow' });
    await expectAfter(0, 'UNIMPLEMENTED');
  });

  it('without an id becomes uncertain when the leader changes, and not with other news', async () => {
    await start();
    server.isManual = true;
    client.send(create('/a'));
    server.replica.view.onReplayed();
    await expectAfter(0, '');
    server.become('following');
    await expectAfter(0, 'OUTCOME_UNKNOWN (unknown)');
  });

  it('that is complete is not repeated with an earlier one', async () => {
    await start();
    server.isManual = true;
    client.send(create('/a', { writeId }), create('/b'));
    server.proposals.shift()![1]({ kind: 'unknown' });
    server.commit();
    server.commit();
    await expectAfter(0, 'created, created');
  });

  it('that a follower has rewritten for a low feature level gets its own kind of result', async () => {
    await start({}, 'following');
    server.replica.transport.forward = (_to, write, done) => server.fromPeer('forward', write, done);
    client.send(encodeCommand({ kind: 'put', path: '/a/b', data: null }));
    await expectAfter(0, 'created');
  });

  it('beyond the limit on client ids is refused with a hint', async () => {
    await start();
    const refusal = client.stream.owner.refuse('clientIds', undefined);
    vi.spyOn(server.coordination.streams.replicatedLimits, 'clientIdFailure').mockReturnValue(refusal);
    client.send(create('/a', { writeId }));
    await expectAfter(0, 'hint: TOO_MANY_CLIENTS, TOO_MANY_CLIENTS');
  });

  it('is answered by a follower only once that has applied it', async () => {
    await start({}, 'following');
    const result = new ResultEncoder().encode(new TestCoordination().apply(create('/a')));
    server.replica.transport.forward = (_to, _write, done) => queueMicrotask(() => done({ kind: 'result', result }));
    client.send(create('/a'), local('/a'));
    await expectAfter(5, '');
    server.create('/a');
    await expectAfter(0, 'created, node');
  });

  it.each([
    ["another client's session", create('/a', { session: at(1) }), 'AUTH_FAILED'],
    ['a reserved client id', create('/a', { writeId: { ...writeId, clientId: '\u0001x' } }), 'BAD_ARGUMENTS'],
    ["a leader's command", encodeCommand({ kind: 'reap', nodes: [] }), 'BAD_ARGUMENTS'],
    ['a guard', create('/a', { session: at(1), guard: { attachment: 0, authIds: [] } }), 'BAD_ARGUMENTS'],
    ['a caller name', asCaller(Buffer.from('admin'), create('/a', { writeId })), 'BAD_ARGUMENTS'],
    ['no bytes', new Uint8Array(0), 'MARSHALLING_ERROR'],
  ])('with %s is refused in its place in the order', async (_, write, code) => {
    await start();
    client.send(create('/b'), write, local('/a'));
    await expectAfter(0, `created, ${code}, NO_NODE`);
  });
});

describe('a read that takes several time slices', () => {
  it.each([true, false])('shows the state of its last one (the client keeps reading: %s)', async (writable) => {
    await start();
    server.apply({ kind: 'set', path: '/', data: new Uint8Array(200_000), expectedVersion: -1 });
    let nowMs = performance.now();
    using _clock = vi.spyOn(performance, 'now').mockImplementation(() => (nowMs += 10));
    const reads = ['/a', '/', '/b'].map((path) => get(path).query);
    client.send({ kind: 'read', linearizable: false, query: { kind: 'multi', reads } }, local('/b'));
    await Promise.resolve();
    server.create('/a');
    client.writable = writable;
    await vi.advanceTimersByTimeAsync(1);
    client.resume();
    await expectAfter(5, '[node node NO_NODE], NO_NODE');
  });
});

describe('under a policy', () => {
  const tags = { writeId: { ...writeId, clientId: 'c'.repeat(22) } };

  async function startWithPolicy() {
    server = new TestCoordination({ limits: { valueBytesMax: 1_024 } }).become('leading');
    const { state } = server.replica;
    Object.defineProperty(state, 'rules', { value: { ...state.rules, level: LEVEL_OF_CALLERS } });
    const test = permitFor('/a');
    client = new TestStream(server, test.permit).hello();
    await expectAfter(0, 'welcome');
    server.isManual = true;
    return test;
  }

  it.each([
    [0, 'CLIENT_FORGOTTEN'],
    [1, 'goodbye CONNECTION_LOSS (unknown)'],
  ])("a write whose id is another caller's, after %i unanswered attempts, gets %s", async (attempts, received) => {
    await startWithPolicy();
    client.send(create('/a', tags));
    if (attempts > 0) server.proposals.shift()![1]({ kind: 'unknown' });
    const result = { kind: 'error', code: 'CLIENT_FORGOTTEN', zxid: server.create('/b'), path: undefined } as const;
    server.proposals.shift()![1]({ kind: 'applied', result });
    await expectAfter(0, received);
  });

  it('a stream closes if its caller changes, and every write is audited once', async () => {
    const { permit, grantOnly } = await startWithPolicy();
    const audit = vi.spyOn(permit, 'auditWrite');
    client.send(create('/a'), create('/a'), create('/a', tags));
    server.proposals.pop();
    server.proposals.pop()![1]({ kind: 'refused', reason: 'diskFull' });
    server.commit();
    await expectAfter(0, 'created, DISK_FULL');
    const { identity } = permit;
    Object.defineProperty(permit, 'identity', { value: { ...identity, caller: { name: 'other' } } });
    grantOnly('/');
    await expectAfter(0, 'goodbye CONNECTION_LOSS (unknown)');
    expect(audit.mock.calls.map(([, outcome]) => outcome)).toMatchObject([
      { kind: 'created' },
      'DISK_FULL',
      'OUTCOME_UNKNOWN',
    ]);
  });

  it('a client whose token is refused gets no operation, and then loses its stream', async () => {
    const { permit, grantOnly } = await startWithPolicy();
    vi.spyOn(permit, 'check').mockReturnValue(rejected('CREDENTIALS_REFUSED'));
    client.send({ kind: 'sync' });
    await expectAfter(0, 'CREDENTIALS_REFUSED');
    grantOnly('/');
    await expectAfter(0, 'goodbye CREDENTIALS_REFUSED');
    await expectAfter(0, 'goodbye CREDENTIALS_REFUSED', new TestStream(server, permit).hello());
  });
});

describe('a watch', () => {
  it('sends its event before the reply that shows the change, until it is cancelled', async () => {
    await start();
    client.send(watch(1), watch(2), watch(3, { withStat: true }), watch(1));
    await expectAfter(0, 'watching, watching, watching, BAD_ARGUMENTS');
    client.send(create('/a'), { kind: 'cancelWatch', id: 1 }, { kind: 'cancelWatch', id: 1 });
    await expectAfter(0, '1+2: /a, 3: /a, created, done, NO_WATCHER');
    client.send(create('/b'), { kind: 'progress', id: 2 }, { kind: 'progress', id: 3 });
    await expectAfter(0, '2: /b, 3: /b, 2+3: progress, created, done, done');
  });

  it.each<[Partial<WatchOptions>, string]>([
    [{ from: at(1) }, 'watching, 1: /a/b, 1: /c, 1: progress, node'],
    [{ from: at(1), scope: 'children' }, 'watching, 1: /c, 1: progress, node'],
    [{ from: at(1), scope: 'node' }, '1: progress, watching, node'],
    [{ withSnapshot: true, path: '/a' }, 'watching, node, 1: snapshot /a /a/b'],
    [{ progressIntervalMs: 100 }, 'watching, node, 1: progress'],
    [{ progressIntervalMs: 3_600_000 }, 'watching, node'],
    [{ progressIntervalMs: 3_600_001 }, 'BAD_ARGUMENTS, node'],
    [{ progressIntervalMs: 99 }, 'BAD_ARGUMENTS, node'],
    [{ path: '/a/' }, 'BAD_ARGUMENTS, node'],
  ])('with %j, followed by a read, gives %s', async (options, received) => {
    await start();
    for (const path of ['/a', '/a/b', '/c']) server.create(path);
    client.send(watch(1, options), local('/c'));
    await expectAfter(100, received);
  });

  it.each([
    [0, '1: /a, 1: /a/b, node'],
    [60, '1: snapshot /a, 1: snapshot /a/b, node'],
  ])('of a slow client holds back the replies, after %i other changes', async (others, received) => {
    await start({ bounds: { ...limitedTo({ eventBytesMax: 1 }).bounds, snapshotPieceBytes: 1 } });
    client.send(watch(1, { path: '/a' }));
    await expectAfter(0, 'watching');
    client.writable = false;
    for (const path of ['/a', '/a/b', ...Array.from({ length: others }, (_, n) => `/${n}`)]) server.create(path);
    client.send(local('/a/b'));
    await expectAfter(10, '');
    expect(server.coordination.counts).toMatchObject({ watchesBehind: 1, watchesFellBehind: 1 });
    client.resume();
    await expectAfter(10, received);
    expect(server.coordination.counts).toMatchObject(others > 0 ? { watchResets: 1 } : { watchEvents: 2 });
  });

  it('reports progress once in each interval, until it is cancelled', async () => {
    await start();
    client.send(watch(1, { progressIntervalMs: 100 }), watch(2));
    await expectAfter(299, 'watching, watching, 1: progress, 1: progress');
    client.send({ kind: 'cancelWatch', id: 1 });
    await expectAfter(300, 'done');
  });

  it('sends the progress that a slow client has missed', async () => {
    await start();
    client.send(watch(1, { progressIntervalMs: 100 }));
    await expectAfter(0, 'watching');
    client.writable = false;
    await expectAfter(210, '');
    client.resume();
    await expectAfter(0, '1: progress');
  });

  it('is reset if the zxid that it waits for is lost', async () => {
    await start();
    server.create('/a');
    // Until its barrier passes, the server takes the zxid for one that it has yet to apply.
    server.isManual = true;
    client.send(watch(1, { from: at(5) }));
    await expectAfter(0, 'watching');
    server.epoch++;
    server.create('/b');
    client.send(local('/b', 5));
    await expectAfter(5, '1: snapshot / /a /b, node');
  });

  it('that has failed frees its id and holds back nothing', async () => {
    await start({ limits: { watchSnapshotBytesMax: 1 } });
    for (let n = 0; n < 60; n++) server.create(`/${n}`);
    client.send(watch(1, { from: at(1) }), watch(1));
    await expectAfter(5, 'watching, 1: MESSAGE_TOO_LARGE, watching');
  });

  it('beyond the limit is refused, with one hint a second', async () => {
    await start({ limits: { watchesPerStreamMax: 1 } });
    client.send(watch(1), watch(2), watch(3));
    await expectAfter(1_000, 'hint: TOO_MANY_WATCHES, watching, TOO_MANY_WATCHES, TOO_MANY_WATCHES');
    client.send(watch(2));
    await expectAfter(0, 'hint: TOO_MANY_WATCHES, TOO_MANY_WATCHES');
  });

  it('ends when its client loses the grant', async () => {
    server = new TestCoordination().become('leading');
    const { permit, grantOnly, isObserved } = permitFor('/a');
    client = new TestStream(server, permit).hello();
    const count = { kind: 'read', query: { kind: 'count', path: '/b' } } as const;
    client.send(watch(1, { path: '/a' }), watch(2), get('/b'), count, { kind: 'read', query: { kind: 'register' } });
    await expectAfter(0, 'welcome, hint: NO_AUTH, watching, NO_AUTH, NO_AUTH, NO_AUTH, NO_AUTH');
    grantOnly('/b');
    server.create('/a');
    client.send({ kind: 'progress', id: 1 });
    await expectAfter(0, '1: NO_AUTH, NO_WATCHER');
    client.stream.end();
    expect(isObserved()).toBe(false);
  });

  it('closes the stream of a server that has lost its leader', async () => {
    await start();
    client.send(watch(1));
    server.become('looking');
    await expectAfter(graceMs() - 1, 'watching');
    await expectAfter(1, 'goodbye NO_LEADER');
  });

  it.each([
    ['alone', [watch(1)], ''],
    ['before a linearizable read', [watch(1), get('/')], ''],
    ['before a write', [watch(1), create('/c')], ''],
    ['before a cancellation', [watch(1), { kind: 'cancelWatch', id: 1 } as const], ''],
    ['around a local read', [watch(1), watch(1), local('/'), watch(3)], 'done, done, node, done, '],
    ['that resumes before a local read', [watch(1, { from: at(1) }), local('/')], 'done, 1: /b, node, '],
  ])('%s is not confirmed by a server without a leader', async (_, operations, received) => {
    await start({}, 'looking');
    for (const path of ['/a', '/b']) server.create(path);
    server.replica.view.onReplayed();
    client.send(...operations);
    await expectAfter(5, `${received}goodbye NO_LEADER`);
  });
});

describe('flow control', () => {
  it.each([{ operationsMax: 2 }, { operationBytesMax: 2 * (create('/a').length + 2) }])(
    'pauses the input at %j',
    async (limits) => {
      await start(limitedTo(limits));
      client.send(create('/a'));
      expect([client.stream.wantsMore, client.resumptions]).toEqual([true, 1]);
      client.send(create('/b'));
      expect(client.stream.wantsMore).toBe(false);
      await expectAfter(0, 'created, created');
      expect([client.stream.wantsMore, client.resumptions]).toEqual([true, 2]);
      client.stream.end();
      expect(client.resumptions).toBe(3);
    },
  );

  it('splits replies at the size limit, and sends them all before it closes', async () => {
    await start(limitedTo({ replyBytesMax: 1 }));
    const step = vi.spyOn(client, 'step');
    client.send(local('/'), local('/a'), local('/'));
    client.stream.onInputEnd();
    await expectAfter(0, 'node, NO_NODE, node, goodbye');
    expect(step).toHaveBeenCalledTimes(3);
  });

  it('keeps the order of a long queue that is answered in parts', async () => {
    await start();
    client.send(...Array<StreamOperation>(1_030).fill({ kind: 'sync' }), local('/a', 1), local('/b'));
    await expectAfter(0, Array(1_030).fill('done').join(', '));
    expect(server.owners.total.requestBytes).toBeGreaterThan(500_000);
    server.create('/a');
    await expectAfter(0, 'node, NO_NODE');
    const setStalled = vi.spyOn(server.coordination.admission, 'setStalled');
    client.send(local('/', 2));
    client.stream.onInputEnd();
    await expectAfter(0, '');
    expect(setStalled.mock.lastCall?.[1]).toMatchObject({ requests: 1, bytes: server.owners.total.requestBytes });
    server.create('/b');
    await expectAfter(0, 'node, goodbye');
  });

  it.each([false, true])('holds a message until the server has space (input ended: %s)', async (isLast) => {
    await start({ shared: { requests: 1 } });
    const { owner } = client.stream;
    owner.add('requests', 1);
    client.send(create('/a'));
    if (isLast) client.stream.onInputEnd();
    await expectAfter(20, 'hint: THROTTLED');
    expect([client.stream.wantsMore, client.resumptions, owner.refusals]).toEqual([false, 1, 1]);
    expect(server.charged).toEqual(['requests', 'bufferedBytes']);
    owner.add('requests', -1);
    await expectAfter(5, isLast ? 'created, goodbye' : 'created');
    expect([client.resumptions, server.charged]).toEqual([isLast ? 3 : 2, []]);
  });

  it.each([
    ['a zxid that it chose', local('/', 9), true, 'goodbye THROTTLED'],
    ['its client', get('/'), false, 'goodbye THROTTLED'],
    ['a barrier', get('/'), true, ''],
    ['a commit', create('/a'), true, ''],
  ])('evicts only a stalled stream for others: one waits for %s', async (_, operation, writable, received) => {
    await start({ shared: { requests: 2 }, ...limitedTo({ operationsMax: 2 }) });
    [server.isManual, client.writable] = [true, writable];
    client.send(operation);
    await expectAfter(0, '');
    expect(server.charged).not.toContain('bufferedBytes');
    client.send(operation);
    await expectAfter(0, '');
    expect(server.charged.includes('bufferedBytes')).toBe(received !== '');
    const other = new TestStream(server, undefined, '127.0.0.2').hello();
    other.send(local('/'));
    other.stream.onInputEnd();
    await expectAfter(0, 'welcome, node, goodbye', other);
    await expectAfter(0, received);
  });

  it.each([
    ['MARSHALLING_ERROR', Uint8Array.of(9)],
    ['MESSAGE_TOO_LARGE', Buffer.alloc(2 * 65_538, Uint8Array.of(1, CLASS_SYNC))],
  ])('closes the stream with %s for a message that it cannot queue', async (code, bytes) => {
    await start({ limits: { watchesPerStreamMax: 1 } });
    client.stream.onOperations(bytes);
    await expectAfter(0, `goodbye ${code}`);
  });
});

it('counts operations by kind and result', async () => {
  await start();
  client.send(create('/a'), create('/a'), get('/a'), get('/b'), get('/b'), { kind: 'sync' }, local('/', 9));
  await expectAfter(0, 'created, NODE_EXISTS, node, NO_NODE, NO_NODE, done');
  client.stream.end();
  const { ended, operations } = server.coordination.streams.counts;
  const counts = Array.from(ended!.read(), ({ kind, code, count }) => `${kind} ${code} ${count}`);
  expect(counts.filter((line) => !line.endsWith('OK 0')).join(', ')).toBe(
    'create OK 1, get OK 1, sync OK 1, create NODE_EXISTS 1, get NO_NODE 2, get CANCELLED 1',
  );
  expect(counts.filter((line) => line.startsWith('other'))).toEqual(['other OK 0']);
  expect([operations, client.stream.owner.counts]).toMatchObject([7, { requests: 6, failures: 3 }]);
});

describe('the client learns', () => {
  it('of each new leader or epoch once, with its next message', async () => {
    await start();
    for (const [role, epoch] of [
      ['leading', 1],
      ['following', 1],
      ['following', 2],
      ['following', 2],
    ] as const) {
      server.epoch = epoch;
      server.become(role);
      client.send(local('/'));
      await expectAfter(0, 'node');
    }
    server.become('leading');
    await expectAfter(1_000, '');
    expect(client.leaders.map(({ leaderId, epoch }) => `${leaderId} in ${epoch}`)).toEqual(['2 in 1', '2 in 2']);
  });

  it('of new members while it is idle, and again when the server stops', async () => {
    await start();
    for (const zxid of [5n, 6n]) {
      server.replica.view.setMembers(zxid, []);
      await expectAfter(1_000, '');
    }
    server.become('following');
    await expectAfter(1_000, '');
    server.replica.view.stop();
    expect(client.leaders.map(({ membersZxid }) => membersZxid)).toEqual([5n, 6n, 6n]);
  });

  it.each([0, 1])("a new cluster's UUID with its first reply, after %i elections", async (elections) => {
    await start();
    const id = new Uint8Array(16).fill(1);
    server.replica.view.history = () => ({ id, parent: undefined });
    for (let n = 0; n < elections; n++) server.become('looking').become('following');
    for (let n = 0; n < 2; n++) {
      client.send(local('/'));
      await expectAfter(0, 'node');
    }
    expect(client.leaders.map(({ history }) => history)).toEqual([id]);
  });
});
