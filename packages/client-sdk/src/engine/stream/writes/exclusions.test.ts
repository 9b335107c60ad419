import { getEventListeners } from 'node:events';
import type { ErrorCode, Reply } from '@zkl/wire';
import { describe, expect, it } from 'vitest';
import { IGNORED_BY_HANDOVERS } from '../../../base/call-markers/ignored-by-handovers.ts';
import type { Client } from '../../../client/api/client.ts';
import type { Session } from '../../../client/api/session.ts';
import type { ZklSession } from '../../../client/session/zkl-session.ts';
import { INTERNALS } from '../../../client/internals.ts';
import { handOver } from '../../../recipes/internal/handover.ts';
import { releaseLease } from '../../../recipes/lease.ts';
import { startScripted, startScriptedSession, track, trackAbortable } from '../../../testing/scripted-cluster.ts';
import { ABSENT, advance, DELETED, failed, refused, ZXID } from '../../../testing/scripted-stream.ts';

const EXCLUSION = 'transaction';
/** The reply to an exclusion is that of the abandoned write if that has arrived first. */
const EXCLUDED = DELETED;
const LOCAL = { consistency: 'local' } as const;
/** Longer than the backoff after a first refusal. */
const BACKOFF_MS = 500;

/** Sends a client's first write, and gives it up. */
async function abandon({ cluster, client }: Pick<ReturnType<typeof startScripted>, 'cluster' | 'client'>) {
  const write = trackAbortable((options) => client.delete('/abandoned', options));
  await advance();
  const { clientId } = cluster.stream.writeIds.at(-1)!;
  await write.abort();
  expect(write.status).toBe('ABORTED unknown');
  return { exclusionId: { clientId, requestId: 1, answeredThrough: 0 }, clientId };
}

/** Gives up another write, and answers a read, after which a handover has no write to wait for. */
async function abandonNext({ cluster, client }: Parameters<typeof abandon>[0], options = {}) {
  const write = trackAbortable(({ signal }) => client.delete('/abandoned', { ...options, signal }));
  await advance();
  const { clientId, requestId } = cluster.stream.writeIds.at(-1)!;
  await write.abort();
  track(client.exists('/read'));
  await cluster.reply(ABSENT);
  return { clientId, requestId, answeredThrough: 0 };
}

async function start(options = {}) {
  const scene = startScripted({ discover: false, ...options });
  return { ...scene, ...(await abandon(scene)) };
}

describe('after a write was given up, the next write', () => {
  it.each([
    ['on a stream', {}, 0],
    ['in a request', { stream: false }, 0],
    ['with one write in flight', { writesInFlightMax: 1, readsInFlightMax: 1 }, 0],
    ['after an hour', {}, 3_600_000],
  ])('keeps the client id, and is sent together with an exclusion: %s', async (_, options, idleMs) => {
    const { cluster, client, clientId, exclusionId } = await start(options);
    await advance(idleMs);
    const next = track(client.delete('/next'));
    await advance();
    expect(cluster.stream.received).toEqual([EXCLUSION, 'delete /next']);
    expect(cluster.stream.writeIds).toEqual([exclusionId, { clientId, requestId: 2, answeredThrough: 1 }]);
    await cluster.reply(EXCLUDED, DELETED);
    expect(next.status).toBe('resolved');
  });

  it('is the only one that has an exclusion, on each stream until it is answered', async () => {
    const { cluster, client } = await start();
    for (const path of ['/a', '/b']) track(client.delete(path));
    await cluster.cut();
    await cluster.reply(EXCLUDED, DELETED, DELETED);
    track(client.delete('/c'));
    await advance();
    expect(cluster.stream.received).toEqual([EXCLUSION, 'delete /a', 'delete /b', 'delete /c']);
  });

  it('has an exclusion if a resend was refused for good, while the first attempt may arrive', async () => {
    const { cluster, client } = startScripted({ discover: false });
    const write = track(client.delete('/abandoned'));
    await cluster.cut();
    await cluster.reply(refused('MEMORY_FULL'));
    expect(write.status).toBe('MEMORY_FULL unknown');
    track(client.delete('/next'));
    await advance();
    expect(cluster.stream.received).toEqual(['delete /abandoned', EXCLUSION, 'delete /next']);
  });

  it('keeps the client id through a rollback', async () => {
    const { cluster, client, exclusionId } = await start();
    client[INTERNALS].caller!.clusterAccess.clusterUuids.onRollback(0);
    track(client.delete('/next'));
    await advance();
    expect(cluster.stream.writeIds[0]).toEqual(exclusionId);
  });

  it.each<[ErrorCode, ErrorCode]>([
    ['DISK_FULL', 'DISK_FULL'],
    ['TOO_MANY_CLIENTS', 'CLIENT_FORGOTTEN'],
  ])('is still certainly rejected with %s', async (code, ownCode) => {
    const { cluster, client } = await start();
    const next = track(client.delete('/next', { timeoutMs: 1_000 }));
    await advance();
    cluster.pause();
    await cluster.reply(refused(code), code === ownCode ? refused(code) : failed(ownCode));
    await advance(1_000);
    expect(next.status).toBe(`${code} rejected`);
  });

  it.each([
    ['was refused for now', refused('THROTTLED')],
    ['has reached the log after it', EXCLUDED],
  ])('is resent under the same id if the exclusion %s', async (_, reply) => {
    const { cluster, client, clientId } = await start();
    const next = track(client.delete('/next'));
    await cluster.cut();
    await cluster.reply(reply, failed('CLIENT_FORGOTTEN'));
    await advance(BACKOFF_MS);
    expect(next.status).toBe('pending');
    expect(cluster.stream.writeIds.at(-1)).toEqual({ clientId, requestId: 2, answeredThrough: 1 });
  });

  it('counts as stalled once it is late, although its exclusion has no deadline', async () => {
    const { client } = await start();
    track(client.delete('/next'));
    await advance(400);
    expect(client[INTERNALS].caller!.stalledBy(300)).toMatchObject({ code: 'TIMEOUT' });
  });

  it('gets its own error behind an exclusion that has succeeded', async () => {
    const { cluster, client } = await start();
    const next = track(client.delete('/next'));
    await cluster.reply(EXCLUDED, failed('NO_NODE'));
    expect(next.status).toBe('NO_NODE rejected');
  });

  it('gets its own refusal at once if the caller may not write', async () => {
    const { cluster, client } = await start({ writesInFlightMax: 1 });
    for (const path of ['/a', '/b']) {
      const next = track(client.delete(path));
      await cluster.reply(refused('NO_AUTH'), refused('NO_AUTH'));
      expect(next.status).toBe('NO_AUTH rejected');
    }
    expect(cluster.stream.received).toEqual([EXCLUSION, 'delete /a', EXCLUSION, 'delete /b']);
  });

  it('succeeds under a new id if the old one belongs to another caller', async () => {
    const { cluster, client, clientId } = await start();
    const next = track(client.delete('/next'));
    await cluster.reply(failed('CLIENT_FORGOTTEN'), failed('CLIENT_FORGOTTEN'));
    await cluster.reply(DELETED);
    expect([next.status, cluster.stream.received]).toEqual(['resolved', ['delete /next']]);
    expect(cluster.stream.writeIds[0]!.clientId).not.toBe(clientId);
  });

  it('leaves nothing in front of a local read when it is given up too', async () => {
    const { cluster, client } = await start({ writesInFlightMax: 1 });
    await trackAbortable((options) => client.delete('/next', options)).abort();
    await abandon({ cluster, client });
    track(client.exists('/read', LOCAL));
    await advance();
    expect(cluster.stream.received).toEqual(['read /read']);
  });
});

describe('a handover in a session, after its client has given up a write', () => {
  async function startSession() {
    const scene = await startScriptedSession();
    const { cluster, client, session } = scene;
    await advance();
    const { stream } = cluster;
    const abandoned = await abandon(scene);
    // After this reply, the handover has no write to wait for.
    track(client.exists('/read'));
    await cluster.reply(ABSENT);
    const reply = (...replies: Reply[]) => (stream.sendReplies(...replies), advance());
    const release = (options = {}) => track(handOver(session, '/lock', () => session.delete('/lock'), options));
    stream.received.length = stream.writeIds.length = 0;
    return { ...scene, ...abandoned, stream, reply, release };
  }

  type Scene = Awaited<ReturnType<typeof startSession>>;

  it.each([{ isRelease: true }, { isItem: true }])('follows its exclusion, and no call overtakes: %o', async (kind) => {
    const { session, stream, reply, release, exclusionId } = await startSession();
    const released = release(kind);
    track(session.delete('/later'));
    await advance();
    expect([stream.received, stream.writeIds]).toEqual([[EXCLUSION], [exclusionId]]);
    await reply(EXCLUDED);
    await reply(DELETED, DELETED);
    release();
    await advance();
    expect(released.status).toBe('resolved');
    expect(stream.received).toEqual([EXCLUSION, 'delete /lock', 'delete /later', 'delete /lock']);
  });

  it('follows the exclusion of a write that is given up while it waits', async () => {
    const { cluster, client, stream, release, clientId } = await startSession();
    const write = trackAbortable((options) => client.delete('/pending', options));
    release();
    await advance();
    await write.abort();
    await cluster.cut();
    await cluster.reply(ABSENT);
    expect(stream.writeIds).toEqual([{ clientId, requestId: 2, answeredThrough: 0 }]);
  });

  it('follows the exclusion of a second write, although that of the first is confirmed later', async () => {
    const scene = await startSession();
    const { stream, reply, release } = scene;
    release();
    await advance();
    const secondId = await abandonNext(scene);
    await reply(EXCLUDED);
    await reply(DELETED);
    release();
    await advance();
    expect(stream.received).toEqual([EXCLUSION, 'delete /lock', EXCLUSION]);
    expect(stream.writeIds.at(-1)).toEqual(secondId);
  });

  it('still follows an exclusion if a recipe has given up a second write', async () => {
    const scene = await startSession();
    const secondId = await abandonNext(scene, IGNORED_BY_HANDOVERS);
    scene.release();
    await advance();
    expect(scene.stream.writeIds).toEqual([secondId]);
  });

  it('follows the later exclusion if it waits together with a handover for an earlier one', async () => {
    const scene = await startSession();
    const { stream, reply, release } = scene;
    release();
    await advance();
    const secondId = await abandonNext(scene);
    release();
    await advance();
    await reply(EXCLUDED);
    expect(stream.received.filter((call) => call === 'delete /lock').length).toBeLessThan(2);
    expect(stream.writeIds).toContainEqual(secondId);
  });

  it('follows the later exclusion of the same id after an outage', async () => {
    const scene = await startSession();
    const { cluster, stream, release } = scene;
    release();
    await advance();
    const secondId = await abandonNext(scene);
    await advance(1_000);
    release();
    await advance(1_500);
    stream.end();
    await advance();
    expect(cluster.stream.received).toEqual([EXCLUSION]);
    await cluster.reply(EXCLUDED);
    expect(cluster.stream.received.slice(-2)).toEqual(['delete /lock', EXCLUSION]);
    expect(cluster.stream.writeIds.at(-1)).toEqual(secondId);
  });

  it.each([
    ['again after a refusal', refused('MEMORY_FULL'), EXCLUSION],
    ['no more if the id belongs to another caller', failed('CLIENT_FORGOTTEN'), 'delete /lock'],
  ])('tries the exclusion %s', async (_, failure, next) => {
    const { stream, reply, release } = await startSession();
    release();
    await advance();
    await reply(failure);
    await reply(DELETED);
    release();
    await advance();
    expect(stream.received).toEqual([EXCLUSION, 'delete /lock', next]);
  });

  it('does not delay the calls of the client, or other calls of the session', async () => {
    const { cluster, client, session, stream, release } = await startSession();
    track(session.delete('/earlier'));
    release();
    track(client.exists('/local', LOCAL));
    await advance();
    expect(stream.received).toEqual(['delete /earlier', EXCLUSION]);
    expect(cluster.stream.received).toEqual(['read /read', 'read /local']);
  });

  it.each([
    ['an outage', refused('NO_QUORUM')],
    ["a caller's limit on client ids", refused('TOO_MANY_CLIENTS')],
    ['a full table of client ids', failed('TOO_MANY_CLIENTS')],
    ['a full table of results', failed('TOO_MANY_REQUESTS')],
  ])('still follows it after %s', async (_, failure) => {
    const { cluster, reply, release } = await startSession();
    release();
    await advance();
    await reply(failure);
    await advance(BACKOFF_MS);
    expect(cluster.stream.received).toEqual([EXCLUSION]);
    await cluster.reply(EXCLUDED);
    expect(cluster.stream.received).toEqual([EXCLUSION, 'delete /lock']);
  });

  it('continues with a warning if the cluster refuses the exclusion for good', async () => {
    const { stream, reply, release, events } = await startSession();
    release();
    await advance();
    await reply(failed('CLIENT_FORGOTTEN'));
    expect([stream.received, events]).toEqual([[EXCLUSION, 'delete /lock'], ['handover_timed_out']]);
  });

  it('needs no second exclusion if the abandoned write has arrived and failed', async () => {
    const { stream, reply, release, events } = await startSession();
    release();
    await advance();
    await reply(failed('NO_NODE'));
    release();
    await advance();
    expect([stream.received, events]).toEqual([[EXCLUSION, 'delete /lock', 'delete /lock'], []]);
  });

  it('waits beyond a quarter of the session timeout, and of its own', async () => {
    const { cluster, session, events } = await startSession();
    track(handOver(session, '/lock', () => session.delete('/lock', { timeoutMs: 4_000 })));
    await advance(3_000);
    expect(cluster.streams.flatMap(({ received }) => received)).not.toContain('delete /lock');
    expect(events).not.toContain('handover_timed_out');
  });

  it.each([
    ['its session', ({ session }: Scene) => session.close({ timeoutMs: 1_000 })],
    ['its client', ({ client }: Scene) => client.close()],
  ])('is dropped by the close of %s, if the exclusion is not confirmed', async (_, close) => {
    const scene = await startSession();
    scene.release();
    await advance();
    const closing = track(close(scene));
    await advance(2_500);
    expect([closing.status, scene.stream.received]).toEqual(['resolved', [EXCLUSION]]);
  });

  it.each([true, false])('follows that of a session that has ended only on the client: %s', async (isAborted) => {
    const { cluster, client, session } = await startScriptedSession();
    await advance();
    const write = trackAbortable((options) => session.delete('/abandoned', options));
    track(session.exists('/keeps-the-stream'));
    await advance();
    const { clientId, requestId } = cluster.stream.writeIds.at(-1)!;
    if (isAborted) await write.abort();
    session.abandon();
    track(handOver(client, '/lock', () => client.delete('/lock')));
    await advance();
    expect(cluster.stream.writeIds).toEqual([{ clientId, requestId, answeredThrough: 0 }]);
  });

  it('leaves nothing in front of a local read when it is given up', async () => {
    const { cluster, session } = await startSession();
    const item = trackAbortable((options) => handOver(session, '/queue', () => session.delete('/item', options)));
    await advance();
    await item.abort();
    track(session.exists('/local', LOCAL));
    await advance();
    expect(cluster.stream.received).toEqual(['read /local']);
  });

  it.each([true, false])('is not reported if it was given up, and a later write follows: %s', async (isExcluded) => {
    const { cluster, client, session, events } = await startSession();
    const dataStream = cluster.stream;
    const item = trackAbortable((options) => handOver(session, '/queue', () => session.delete('/item', options)));
    await advance();
    await item.abort();
    track(client.delete('/next'));
    await advance();
    if (isExcluded) dataStream.sendReplies(EXCLUDED, DELETED);
    await advance(2_600);
    track(session.delete('/later'));
    await advance();
    const { received } = cluster.streams.findLast(({ hello }) => hello?.session !== undefined)!;
    expect(received).toEqual([isExcluded ? 'delete /later' : EXCLUSION]);
    expect(events).not.toContain('handover_timed_out');
  });

  it('follows the exclusion after an earlier one was given up', async () => {
    const { cluster, session, release } = await startSession();
    const item = trackAbortable((options) => handOver(session, '/queue', () => session.delete('/item', options)));
    await advance();
    await item.abort();
    await advance(2_600);
    release();
    await advance();
    expect(cluster.stream.received).toEqual([EXCLUSION]);
  });

  it('is sent at once if the process exits', async () => {
    const { session, stream, release } = await startSession();
    const { handover, pipeline } = session[INTERNALS].caller!;
    release();
    handover.onExit();
    pipeline.flush();
    expect(stream.received).toEqual([EXCLUSION, 'delete /lock']);
  });

  it.each(['client', 'session'] as const)('is also made by closing the %s', async (what) => {
    const scene = await startSession();
    const { stream, reply } = scene;
    track(scene[what].close());
    await advance();
    expect(stream.received).toEqual([EXCLUSION]);
    await reply(EXCLUDED);
    expect(stream.received).toEqual([EXCLUSION, 'sessionClose']);
  });
});

describe('handovers in many sessions that have each given up a write', () => {
  const COUNT = 12;
  const exclusions = (count: number): string[] => Array.from({ length: count }, () => EXCLUSION);
  const excluded = (count: number): Reply[] => Array.from({ length: count }, () => EXCLUDED);

  async function abandonAll() {
    const { cluster, client, events } = startScripted({ discover: false });
    const opening = Promise.all(Array.from({ length: COUNT }, () => client.session()));
    const opened = { kind: 'sessionOpened', zxid: ZXID, session: ZXID, timeoutMs: 60_000 } as const;
    await cluster.opened;
    // Each secret is hashed in real time.
    while (cluster.stream.received.length < COUNT) await advance(1);
    await cluster.reply(...Array.from({ length: COUNT }, () => opened));
    const sessions = await opening;
    await advance();
    const writes = sessions.map((session) => trackAbortable((options) => session.delete('/abandoned', options)));
    await advance();
    for (const write of writes) await write.abort();
    const streams = cluster.streams.slice(-COUNT);
    // After these replies, no handover has a write to wait for.
    for (const session of sessions) track(session.exists('/read'));
    await advance();
    for (const stream of streams) {
      stream.sendReplies(ABSENT);
      stream.received.length = 0;
    }
    return { cluster, client, sessions, streams, events, received: () => streams.map(({ received }) => received) };
  }

  function release(via: Client | Session, options = {}): void {
    track(handOver(via, '/lock', () => via.delete('/lock', IGNORED_BY_HANDOVERS), options));
  }

  async function releaseAll(options = {}) {
    const scene = await abandonAll();
    for (const session of scene.sessions) release(session, options);
    await advance();
    return scene;
  }

  it('exclude each write once, and all follow those exclusions', async () => {
    const { streams, received, events } = await releaseAll();
    expect(received()).toEqual([exclusions(COUNT - 1), ...Array.from({ length: COUNT - 1 }, () => [])]);
    streams[0]!.sendReplies(...excluded(COUNT - 1));
    await advance();
    // Only the write of the first session is left.
    for (const others of received().slice(1)) expect(others).toEqual([EXCLUSION]);
    for (const stream of streams.slice(1)) stream.sendReplies(EXCLUDED);
    await advance();
    for (const each of received()) expect(each.at(-1)).toBe('delete /lock');
    expect(events).toEqual([]);
  });

  it('continue in another session if the stream of the exclusions is lost', async () => {
    const { streams, received } = await releaseAll();
    streams[0]!.end();
    await advance();
    expect(received().slice(1, 3)).toEqual([exclusions(COUNT - 1), []]);
  });

  it('continue in another session if the one that has sent the exclusions ends', async () => {
    const { sessions, received } = await releaseAll();
    (sessions[0] as ZklSession).abandon();
    await advance();
    expect(received().slice(1, 3)).toEqual([exclusions(COUNT - 1), []]);
  });

  it('continue in another session if the stream of the exclusions stalls', async () => {
    const { streams, received, events } = await releaseAll();
    await advance(200);
    expect(received().slice(1, 3)).toEqual([exclusions(COUNT - 1), []]);
    streams[1]!.sendReplies(...excluded(COUNT - 1));
    await advance();
    expect([received()[1]!.at(-1), events]).toEqual(['delete /lock', []]);
  });

  it('wait for a stream that is slow, but replies', async () => {
    const { streams, received } = await releaseAll();
    for (let count = 0; count < 5; count++) {
      streams[0]!.sendReplies(EXCLUDED);
      await advance(150);
    }
    expect(received()[1]).toEqual([]);
  });

  it('do not delay a handover of the client, which has another connection', async () => {
    const { cluster, client } = await releaseAll();
    release(client);
    await advance();
    expect(cluster.streams.map(({ received }) => received)).toContainEqual(exclusions(COUNT));
  });

  it('do not rely on a stalled stream if the process exits', async () => {
    const { sessions, received } = await releaseAll();
    const callers = sessions.map((session) => (session as ZklSession)[INTERNALS].caller!);
    for (const { handover } of callers) handover.onExit();
    for (const { pipeline } of callers) pipeline.flush();
    // The last exclusion is that of the session's own write.
    expect(received().slice(1, 3)).toEqual([
      [...exclusions(COUNT), 'delete /lock'],
      [EXCLUSION, 'delete /lock'],
    ]);
  });

  it('follow the exclusions if a full stream has delayed an earlier one', async () => {
    const { sessions, streams } = await abandonAll();
    const [session, stream] = [sessions[0]!, streams[0]!];
    stream.isFull = true;
    track(session.exists('/fills'));
    await advance();
    release(session);
    await advance(200);
    release(session);
    stream.drain();
    expect(stream.received).toEqual(['read /fills', ...exclusions(COUNT - 1)]);
  });

  it('wait for their exclusions without a limit', async () => {
    const { received, events } = await releaseAll();
    await advance(3_000);
    expect(received().flat()).not.toContain('delete /lock');
    expect(events).not.toContain('handover_timed_out');
  });
});

describe('a closing client', () => {
  /** The client's handover waits for the exclusion of a write whose session has ended. */
  async function startWaiting(options = {}) {
    const { cluster, client, session, events } = await startScriptedSession();
    await advance();
    track(session.delete('/abandoned'));
    await advance();
    session.abandon();
    const item = track(handOver(client, '/queue', () => client.delete('/item', options)));
    await advance();
    const closing = track(client.close());
    await advance();
    return { cluster, events, item, closing };
  }

  it('lets a handover without a session time out rather than overtake the write', async () => {
    const { cluster, item } = await startWaiting({ ...IGNORED_BY_HANDOVERS, timeoutMs: 800 });
    await advance(900);
    expect(cluster.streams.flatMap(({ received }) => received)).not.toContain('delete /item');
    expect(item.status).toBe('TIMEOUT rejected');
  });

  it('waits for a handover that follows an exclusion', async () => {
    const { cluster, events, item, closing } = await startWaiting();
    await cluster.reply(EXCLUDED);
    await cluster.reply(DELETED);
    expect([item.status, closing.status, events]).toEqual(['resolved', 'resolved', []]);
  });

  it('rejects it if the exclusion is not confirmed in time', async () => {
    const { cluster, item, closing } = await startWaiting(IGNORED_BY_HANDOVERS);
    await advance(1_000);
    expect([cluster.stream.received, item.status]).toEqual([[EXCLUSION], 'CLIENT_CLOSED rejected']);
    expect(closing.status).toBe('resolved');
  });

  it('does not wait for a handover that is sent together with the exclusion of its own write', async () => {
    const scene = await start();
    track(handOver(scene.client, '/queue', () => scene.client.delete('/item')));
    await advance();
    const closing = track(scene.client.close());
    await advance();
    expect([scene.cluster.stream.received, closing.status]).toEqual([[EXCLUSION, 'delete /item'], 'resolved']);
  });
});

it('a handover does not cancel the close of a session that was given up', async () => {
  const { cluster, client, session } = await startScriptedSession();
  await advance();
  await trackAbortable((options) => session.close(options)).abort();
  track(handOver(client, '/lock', () => client.delete('/lock')));
  await advance();
  expect(cluster.streams.flatMap(({ received }) => received)).not.toContain(EXCLUSION);
});

it('a handover does not cancel a write that a recipe has given up', async () => {
  const scene = await startScriptedSession();
  await advance();
  const { session, cluster } = scene;
  const { stream } = cluster;
  await abandonNext(scene, IGNORED_BY_HANDOVERS);
  track(handOver(session, '/lock', () => session.delete('/lock')));
  await advance();
  expect(stream.received).toEqual(['delete /lock']);
});

it('a rollback keeps the id of a write that was sent, so that it cannot be applied twice', async () => {
  const { cluster, client } = startScripted({ discover: false });
  track(client.delete('/sent'));
  await advance();
  const { stream } = cluster;
  client[INTERNALS].caller!.clusterAccess.clusterUuids.onRollback(0);
  await advance();
  expect(cluster.stream).not.toBe(stream);
  expect(cluster.stream.writeIds).toEqual(stream.writeIds);
});

it.each([true, false])('a client with a stalled write closes no session (given up: %s)', async (isAborted) => {
  const { cluster, client } = await startScriptedSession();
  await advance();
  const { stream } = cluster;
  const first = trackAbortable((options) => client.delete('/first', options));
  track(client.delete('/keeps-the-stream'));
  await advance();
  if (isAborted) await first.abort();
  track(client.close());
  await advance(5_000);
  expect(stream.received).toEqual([]);
});

describe('the release of a lease, after its client has given up a write', () => {
  async function release(options = {}, clientOptions = {}) {
    const scene = await start(clientOptions);
    const { cluster, client } = scene;
    track(client.exists('/read'));
    await cluster.reply(ABSENT);
    const dataStream = cluster.stream;
    const released = track(releaseLease(client, 'lease', options));
    await advance();
    return { ...scene, dataStream, released };
  }

  it('waits for its exclusion, on a stream that it closes afterwards', async () => {
    const { cluster, exclusionId, dataStream } = await release();
    expect([cluster.stream.writeIds, dataStream.writeIds]).toEqual([[exclusionId], []]);
    expect(cluster.calls).not.toContain('Release');
    await cluster.reply(EXCLUDED);
    await cluster.reply(ABSENT);
    expect(cluster.calls).toContain('Release');
    expect(cluster.stream.isClosed).toBe(true);
  });

  it('waits again after a second write was given up', async () => {
    const { cluster, client, dataStream } = await release();
    await cluster.reply(EXCLUDED);
    await cluster.reply(ABSENT);
    const write = trackAbortable((options) => client.delete('/abandoned', options));
    await advance();
    const { clientId, requestId } = dataStream.writeIds.at(-1)!;
    await write.abort();
    track(client.exists('/read'));
    await cluster.reply(ABSENT);
    track(releaseLease(client, 'other'));
    await advance();
    expect(cluster.stream.writeIds).toEqual([{ clientId, requestId, answeredThrough: 0 }]);
    expect(cluster.calls.filter((call) => call === 'Release')).toHaveLength(1);
  });

  it('shares the exclusion with other releases', async () => {
    const { cluster, client } = await release();
    const { stream } = cluster;
    track(releaseLease(client, 'other'));
    await advance();
    expect([cluster.stream === stream, stream.received]).toEqual([true, [EXCLUSION]]);
    expect(cluster.calls).not.toContain('Release');
    await cluster.reply(EXCLUDED);
    await cluster.reply(ABSENT);
    expect(cluster.calls.filter((call) => call === 'Release')).toHaveLength(2);
    expect(stream.isClosed).toBe(true);
  });

  it('reports a refused exclusion to all who share it', async () => {
    const { cluster, client } = await start();
    const { signal } = new AbortController();
    const reported: string[] = [];
    for (const name of ['first', 'second'])
      track(client[INTERNALS].caller!.excludeAbandonedWrites(signal, 1_000, () => void reported.push(name)));
    await cluster.reply(failed('CLIENT_FORGOTTEN'));
    expect(reported).toEqual(['first', 'second']);
  });

  it('sends its exclusion while the stream of that write is still stalled', async () => {
    const { cluster, client, exclusionId } = await start();
    track(releaseLease(client, 'lease'));
    await advance();
    expect(cluster.streams.slice(1).flatMap(({ writeIds }) => writeIds)).toEqual([exclusionId]);
  });

  it.each([
    ['its own', { timeoutMs: 1_000 }, {}],
    ["its client's", {}, { timeoutMs: 1_000 }],
  ])('fails at %s timeout, with the error of the exclusion', async (_, options, clientOptions) => {
    const { cluster, released } = await release(options, clientOptions);
    cluster.onHello = (stream) => stream.sendGoodbye('NO_QUORUM');
    await cluster.reply(refused('NO_QUORUM'));
    await advance(800);
    expect(released.status).toBe('pending');
    await advance(100);
    expect(released.status).toBe('NO_QUORUM unknown');
  });

  it("is sent behind an exclusion that is confirmed after its client's timeout, also during close", async () => {
    const { cluster, client, released, events } = await release({}, { timeoutMs: 1_000 });
    await advance(1_000);
    const closing = track(client.close());
    await advance(100);
    expect([released.status, cluster.calls.includes('Release')]).toEqual(['TIMEOUT unknown', false]);
    for (const reply of [EXCLUDED, ABSENT]) await cluster.reply(reply);
    expect([closing.status, cluster.calls.includes('Release')]).toEqual(['resolved', true]);
    expect(events).not.toContain('handover_timed_out');
  });

  it('has the rest of its timeout once the exclusion is confirmed', async () => {
    const timeoutMs = 1_000;
    const { cluster, released } = await release({ timeoutMs });
    cluster.failures['Release'] = 'silent';
    await advance(500);
    for (const reply of [EXCLUDED, ABSENT]) await cluster.reply(reply);
    await advance(timeoutMs - 800);
    expect([released.status, cluster.calls.includes('Release')]).toEqual(['pending', true]);
    await advance(300);
    expect(released.status).toBe('TIMEOUT unknown');
  });

  it('is still sent if only the stream of that write has stalled for the whole timeout', async () => {
    const { cluster, client } = await start();
    const released = track(releaseLease(client, 'lease', { timeoutMs: 1_000 }));
    await advance();
    const stream = cluster.streams.find(({ received }) => received.includes(EXCLUSION))!;
    for (const reply of [EXCLUDED, ABSENT]) await (stream.sendReplies(reply), advance());
    await advance(1_000);
    expect(released.status).toBe('resolved');
  });

  it('leaves no listener on its signal', async () => {
    const { signal } = new AbortController();
    const { cluster, released } = await release({ signal });
    for (const reply of [EXCLUDED, ABSENT]) await cluster.reply(reply);
    expect([released.status, getEventListeners(signal, 'abort')]).toEqual(['resolved', []]);
  });

  it('can be aborted, also by a controller that stands for its options', async () => {
    const controller = new AbortController();
    const { released } = await release(controller);
    controller.abort();
    await advance();
    expect(released.status).toBe('ABORTED rejected');
  });

  it('is not sent while the exclusion is unconfirmed, not even by a closing client', async () => {
    const { cluster, client, released } = await release({ timeoutMs: 1_000 });
    await advance(20_000);
    const closing = track(client.close());
    await advance(5_000);
    expect([released.status, closing.status]).toEqual([expect.stringMatching(/ unknown$/), 'resolved']);
    expect(cluster.calls).not.toContain('Release');
  });
});
