import { setTimeout as delay } from 'node:timers/promises';
import { createClient } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { sample } from '@zkl/dev-tools/sample';
import { SessionService, ZnodeService, type AttachHello } from '@zkl/protocol';
import {
  appendEncodedWrite,
  ByteWriter,
  OPEN_ACL,
  SUPER_AUTH_ID,
  type ClientCommand,
  type Command,
  type CommandTags,
  type Reply,
  type WriteId,
} from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startCluster, startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo, WAIT_FOR_LEADER } from '../clients.ts';
import { keepPinging, openSession, StreamClient } from '../stream-client.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

const idOf = (requestId: number, answeredThrough = 0): WriteId => ({
  clientId: 'a-client',
  requestId,
  answeredThrough,
});

const create = (path: string): Command => ({ kind: 'create', path, data: null, mode: 'persistent' });
const set = (path: string, text: string): Command => ({ kind: 'set', path, data: bytes(text), expectedVersion: -1 });
const append = (
  requestId: number,
  answeredThrough: number,
): { command: Command; tags: { writeId: WriteId; ordered: true } } => ({
  command: { kind: 'create', path: '/log/n-', data: bytes(String(requestId)), mode: 'persistentSequential' },
  tags: { writeId: idOf(requestId, answeredThrough), ordered: true },
});

const kinds = (replies: readonly Reply[]): string[] =>
  replies.map((reply) => (reply.kind === 'refused' || reply.kind === 'error' ? reply.code : reply.kind));

async function streamTo(cleanup: Cleanup, url: string, hello?: Partial<AttachHello>): Promise<StreamClient> {
  const stream = await StreamClient.open(connectTo(cleanup, url), hello);
  cleanup.add(() => stream.kill());
  return stream;
}

describe('a session stream', () => {
  it.each([
    ['plain gRPC', (cleanup: Cleanup, url: string) => connectTo(cleanup, url)],
    ['Connect', (_: Cleanup, baseUrl: string) => createConnectTransport({ baseUrl, httpVersion: '2' })],
  ])(
    'a session stream answers operations in order, and each sees the effects of the earlier ones: %s',
    async (_, transport) => {
      await using cleanup = new Cleanup();
      const { baseUrl } = await startServer(cleanup);
      const stream = await StreamClient.open(transport(cleanup, baseUrl));
      cleanup.add(() => stream.kill());
      expect(stream.welcome).toMatchObject({ layout: 1, timeoutMs: 0, valueBytesMax: 1_048_576 });
      stream.write({ command: create('/a') }, { command: set('/a', '1') });
      stream.operate({ kind: 'read', query: { kind: 'get', path: '/a' } });
      stream.write({ command: set('/a', '2') });
      stream.operate(
        { kind: 'read', query: { kind: 'get', path: '/a' }, linearizable: false },
        { kind: 'sync' },
        { kind: 'read', query: { kind: 'exists', path: '/none' } },
        { kind: 'read', query: { kind: 'get', path: '/none' } },
        { kind: 'read', query: { kind: 'count', path: '/' } },
        {
          kind: 'read',
          query: {
            kind: 'multi',
            reads: [
              { kind: 'get', path: '/a' },
              { kind: 'exists', path: '/b' },
            ],
          },
        },
      );
      const replies = await stream.nextReplies(10);
      expect(kinds(replies)).toEqual([
        'created',
        'set',
        'node',
        'set',
        'node',
        'done',
        'exists',
        'NO_NODE',
        'count',
        'multi',
      ]);
      const data = replies.flatMap((reply) => (reply.kind === 'node' ? [new TextDecoder().decode(reply.data!)] : []));
      expect(data).toEqual(['1', '2']);
      expect(replies[8]).toMatchObject({ count: 1 });
    },
  );

  it('a session stream keeps the order of thousands of pipelined operations, on the leader and on a follower', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3);
    await streamTo(cleanup, cluster.url(1)).then(async (stream) => {
      stream.write({ command: create('/log') });
      await stream.nextReplies(1);
    });
    for (const id of [1, 2, 3]) {
      const stream = await streamTo(cleanup, cluster.url(id));
      for (let message = 0; message < 20; message += 1) {
        stream.write(
          ...Array.from({ length: 100 }, () => ({
            command: { kind: 'create', path: '/log/n-', data: null, mode: 'persistentSequential' } as const,
          })),
        );
        stream.operate({ kind: 'read', query: { kind: 'exists', path: '/log' }, linearizable: message % 2 === 0 });
      }
      const replies = await stream.nextReplies(2_020);
      const paths = replies.flatMap((reply) => (reply.kind === 'created' ? [reply.path] : []));
      expect(paths).toHaveLength(2_000);
      expect(paths).toEqual([...paths].sort());
      let seen = 0;
      for (const reply of replies) {
        if (reply.kind === 'created') seen += 1;
        // A read sees all earlier writes of its stream, and may also see later ones that were in
        // flight.
        else if (reply.kind === 'exists') {
          expect(reply.stat!.numChildren).toBeGreaterThanOrEqual((id - 1) * 2_000 + seen);
        }
      }
    }
  });

  it('a session stream delivers a watch event before any response that reflects the change, even to the writer', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3);
    const rounds = sample(200);
    for (const id of [1, 2, 3]) {
      const stream = await streamTo(cleanup, cluster.url(id));
      const path = `/on-${id}`;
      stream.operate({ kind: 'watch', watch: { id: 7, path, scope: 'node' } });
      await stream.nextReplies(1);
      stream.write({ command: create(path) });
      for (let round = 0; round < rounds; round += 1) {
        stream.write({ command: set(path, String(round)) });
        stream.operate({ kind: 'read', query: { kind: 'get', path }, linearizable: round % 2 === 0 });
      }
      await stream.nextReplies(2 * rounds + 1);
      let told = 0n;
      for (const arrival of stream.arrivals) {
        if (arrival.kind === 'events') {
          expect(arrival.batch.watchIds).toEqual([7]);
          told = arrival.batch.zxid;
        } else if (arrival.reply.kind === 'set') {
          expect(told).toBeGreaterThanOrEqual(zxidOf(arrival.reply));
        } else if (arrival.reply.kind === 'node') {
          const { mzxid } = arrival.reply.stat;
          expect(told).toBeGreaterThanOrEqual(zxidOf({ zxid: mzxid }));
        }
      }
      expect(stream.batches.flatMap(({ events }) => events)).toHaveLength(rounds + 1);
    }
  });

  it("a session stream's writes are applied once and in order, and none is lost, when leaders are killed", async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3, { timing: WAIT_FOR_LEADER });
    const first = await cluster.leader();
    const keptId = [...cluster.servers.keys()].find((id) => id !== first.status().serverId)!;
    const stream = await streamTo(cleanup, cluster.url(keptId));
    stream.write({ command: create('/log'), tags: { writeId: idOf(1), ordered: true } });
    await stream.nextReplies(1);
    let sent = 1;
    const stop = new AbortController();
    const sending = (async () => {
      while (!stop.signal.aborted) {
        // The servers keep only a limited number of responses per client, so report which have
        // arrived.
        const answered = 1 + stream.replies.length;
        stream.write(...Array.from({ length: 20 }, () => append((sent += 1), answered)));
        await delay(2);
        // A client may have only a limited number of writes in flight.
        while (sent - stream.replies.length > 2_000 && !stop.signal.aborted) await delay(5);
      }
    })();
    await until('writes', () => stream.replies.length > 500);
    for (let round = 0; round < 2; round += 1) {
      const leaderId = await cluster.untilLeader();
      if (leaderId === keptId) break;
      await cluster.kill([leaderId]);
      await cluster.leader();
      const answered = stream.replies.length;
      await until('writes under the next leader', () => stream.replies.length > answered + 200);
      await cluster.start(leaderId);
      await cluster.untilUp();
    }
    stop.abort();
    await sending;
    const replies = await stream.nextReplies(sent - 1);
    expect(stream.closed).toBe(false);
    const { leaderId } = stream.leaders.at(-1)!;
    expect(leaderId).toBe(await cluster.untilLeader());
    const paths = replies.map((reply) => (reply.kind === 'created' ? reply.path : JSON.stringify(reply)));
    // No other client writes here, so the sequence numbers show the exact order of the requests.
    expect(paths).toEqual(paths.map((_, index) => `/log/n-${String(index).padStart(10, '0')}`));
    const znodes = createClient(ZnodeService, connectTo(cleanup, cluster.url(keptId)));
    const last = await znodes.get({ path: paths.at(-1)! });
    expect(new TextDecoder().decode(last.data)).toBe(String(sent));
  });

  it('a session stream rejects writes for another session, and keeps working', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const transport = connectTo(cleanup, baseUrl);
    const other = await openSession(createClient(SessionService, transport), 10_000);
    const stream = await streamTo(cleanup, baseUrl);
    const session = { epoch: Number(other.id >> 32n), counter: Number(other.id & 0xffff_ffffn) };
    stream.write(
      { command: { kind: 'create', path: '/x', data: null, mode: 'ephemeral' }, tags: { session } },
      { command: { kind: 'sessionClose' }, tags: { session } },
      { command: { kind: 'sessionOpen', timeoutMs: 1, secretHash: new Uint8Array(32) } },
      { command: create('/fine') },
    );
    expect(kinds(await stream.nextReplies(4))).toEqual([
      'AUTH_FAILED',
      'AUTH_FAILED',
      // As with the `Open` RPC, a timeout that is out of bounds is clamped instead of rejected.
      'sessionOpened',
      'created',
    ]);
  });

  it('a session stream rejects every kind that is not for clients, even for its own session', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup, { zookeeper: { enabled: true } });
    const own = await openSession(createClient(SessionService, connectTo(cleanup, baseUrl)), 10_000);
    const stream = await streamTo(cleanup, baseUrl, { session: own.ref, attachment: 1n });
    const session = { epoch: Number(own.id >> 32n), counter: Number(own.id & 0xffff_ffffn) };
    const tags = { session, guard: { attachment: 0, authIds: [SUPER_AUTH_ID] } };
    const [id, limits] = [new Uint8Array(16), { valueBytesMax: 1, sessionsMax: 1 }];
    type Kind = Exclude<Command, ClientCommand>['kind'] | 'guarded';
    const writes = Object.values({
      guarded: { command: create('/guarded'), tags },
      setAcl: { command: { kind: 'setAcl', path: '/', acl: OPEN_ACL, expectedVersion: -1 }, tags },
      sessionAttach: { command: { kind: 'sessionAttach' }, tags: { session } },
      sessionsExpire: { command: { kind: 'sessionsExpire', sessions: [session] } },
      sessionsCheckpoint: { command: { kind: 'sessionsCheckpoint', checkpoints: [{ session, idleMs: 1 }] } },
      raiseLevel: { command: { kind: 'raiseLevel', level: 1, limits, history: { id } } },
      setLimits: { command: { kind: 'setLimits', ...limits } },
      planLevel: { command: { kind: 'planLevel', plan: 'hold' } },
      nameHistory: { command: { kind: 'nameHistory', id } },
      reap: { command: { kind: 'reap', nodes: [] } },
    } satisfies Record<Kind, { command: Command; tags?: CommandTags }>);
    stream.write(...writes, { command: create('/fine'), tags: { session } });
    const refusals = writes.map(() => ({ kind: 'refused', code: 'BAD_ARGUMENTS' }));
    expect(await stream.nextReplies(writes.length + 1)).toMatchObject([...refusals, { kind: 'created' }]);
  });

  it('a session stream rejects an unknown kind of write before it reaches the log, and keeps working', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3);
    for (const url of Object.keys(cluster.members).map((id) => cluster.url(Number(id)))) {
      const stream = await streamTo(cleanup, url);
      const writer = new ByteWriter();
      for (const tag of [0, 0x80]) appendEncodedWrite(Uint8Array.of(tag, 1, 2, 3), writer);
      stream.send({ operations: writer.content() });
      stream.write({ command: { kind: 'create', path: '/n-', data: null, mode: 'persistentSequential' } });
      const replies = await stream.nextReplies(3);
      // `refused` shows that the write never reached the log. Otherwise the state machine would
      // have returned an error.
      const refused = { kind: 'refused', code: 'UNIMPLEMENTED', outcome: 'rejected' };
      expect(replies).toMatchObject([refused, refused, { kind: 'created' }]);
    }
  });

  it('a session stream ends with an error code after a malformed operation or handshake', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup);
    const broken = await streamTo(cleanup, baseUrl);
    broken.write({ command: create('/before') });
    broken.send({ operations: new Uint8Array([200, 1, 2, 3]) });
    await until('the end', () => broken.closed);
    expect(broken.goodbye?.code).toBe('MARSHALLING_ERROR');
    const transport = connectTo(cleanup, baseUrl);
    const speaksMore = new StreamClient(transport, { layout: 2 });
    await until('the end', () => speaksMore.closed);
    expect(speaksMore.goodbye?.code).toBe('UNIMPLEMENTED');
    const twice = await streamTo(cleanup, baseUrl);
    twice.send({ hello: { layout: 1 } });
    await until('the end', () => twice.closed);
    expect(twice.goodbye?.code).toBe('BAD_ARGUMENTS');
    await until('nothing to be left over', () => server.status().watches === 0);
  });

  it('a session stream answers the operations in flight after the client closes its side', async () => {
    await using cleanup = new Cleanup();
    const { baseUrl } = await startServer(cleanup);
    const stream = await streamTo(cleanup, baseUrl);
    stream.write({ command: create('/a') }, { command: create('/b') });

    stream.end();
    expect(kinds(await stream.nextReplies(2))).toEqual(['created', 'created']);
    await until('the end', () => stream.closed);
    expect(stream.goodbye).toBeUndefined();
  });

  it('a session stream ends with SHUTTING_DOWN when the server stops', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup);
    const stream = await streamTo(cleanup, baseUrl);
    await server.stop();
    await until('the end', () => stream.closed);
    expect(stream.goodbye?.code).toBe('SHUTTING_DOWN');
  });

  it('a session stream carries heartbeats alongside operations, and confirms the newest one', async () => {
    await using cleanup = new Cleanup();
    const cluster = await startCluster(cleanup, 3);
    const transport = connectTo(cleanup, cluster.url(2));
    const session = await openSession(createClient(SessionService, transport), 30_000);
    const stream = await StreamClient.open(transport, { session: session.ref, attachment: 1n });
    cleanup.add(() => stream.kill());
    expect(stream.welcome?.timeoutMs).toBe(30_000);
    for (let round = 0; round < 50; round += 1) stream.ping();
    await until('the last pong', () => stream.pong === 50n);
    cleanup.add(keepPinging(stream, 250));
    const owner = { epoch: Number(session.id >> 32n), counter: Number(session.id & 0xffff_ffffn) };
    stream.write({
      command: { kind: 'create', path: '/own', data: null, mode: 'ephemeral' },
      tags: { session: owner },
    });
    expect((await stream.nextReplies(1))[0]).toMatchObject({ kind: 'created', stat: { ephemeralOwner: owner } });
    stream.write({ command: { kind: 'sessionClose' }, tags: { session: owner } });
    expect((await stream.nextReplies(1))[0]).toMatchObject({ kind: 'sessionClosed', deleted: 1 });
    await until('the end', () => stream.closed);
    expect(stream.goodbye?.code).toBe('SESSION_EXPIRED');
  });

  it('a session stream cancels watches individually, and limits their number', async () => {
    await using cleanup = new Cleanup();
    const { server, baseUrl } = await startServer(cleanup, { limits: { watchesPerStreamMax: 2 } });
    const stream = await streamTo(cleanup, baseUrl);
    const watch = (id: number) => ({ kind: 'watch', watch: { id, path: '/', scope: 'subtree' } }) as const;
    stream.operate(watch(1), watch(1), watch(2), watch(3), { kind: 'cancelWatch', id: 1 }, watch(3));
    stream.operate({ kind: 'cancelWatch', id: 9 }, { kind: 'progress', id: 2 });
    expect(kinds(await stream.nextReplies(8))).toEqual([
      'watching',
      'BAD_ARGUMENTS',
      'watching',
      'TOO_MANY_WATCHES',
      'done',
      'watching',
      'NO_WATCHER',
      'done',
    ]);
    stream.write({ command: create('/a') });
    await stream.nextReplies(1);
    // The explanation of the refusal names no watch, so older clients ignore it. The requested
    // progress notification follows, and then one event that is sent once for both watches.
    expect(stream.batches[0]?.failure?.hint).toContain('limits.watchesPerStreamMax');
    expect(stream.batches.map(({ watchIds, events }) => [watchIds, events.length])).toEqual([
      [[], 0],
      [[2], 0],
      [[2, 3], 1],
    ]);
    expect(server.status().watches).toBe(2);
    stream.kill();
    await until('the watches to go', () => server.status().watches === 0);
  });
});

function zxidOf({ zxid }: { zxid: { epoch: number; counter: number } }): bigint {
  return (BigInt(zxid.epoch) << 32n) | BigInt(zxid.counter);
}
