import { getEventListeners } from 'node:events';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ClientOptions } from '../../base/api/client-options.ts';
import { INTERNALS } from '../../client/internals.ts';
import { startScripted, track, trackAbortable, trackWatch } from '../../testing/scripted-cluster.ts';
import { ABSENT, advance, DELETED, DONE, refused, WATCHING } from '../../testing/scripted-stream.ts';

const FUTURE_ZXID = 9n << 32n;

/** An idle client with a stream to server 1. */
async function start(options: Partial<ClientOptions> = {}) {
  const { cluster, client, events } = startScripted(options);
  track(client.exists('/'));
  await cluster.reply(ABSENT);
  const first = cluster.stream;
  first.received.length = 0;
  /** Makes server 2 the leader, and lets the client verify its address. */
  const elect = async (): Promise<void> => {
    await client.cluster.status({ serverId: 2 });
    cluster.view = { ...cluster.view, leaderId: 2, epoch: 2 };
    first.send({ leader: cluster.view });
  };
  return { cluster, client, events, first, elect };
}

describe('a call', () => {
  it('waits while the send buffer is full, and is never sent if it is aborted meanwhile', async () => {
    const { client, first } = await start();
    first.isFull = true;
    track(client.delete('/a'));
    await advance();
    const aborted = trackAbortable((options) => client.delete('/aborted', options));
    track(client.delete('/b'));
    trackWatch(client, '/c');
    await aborted.abort();
    expect(first.received).toEqual(['delete /a']);
    first.drain();
    expect(first.received).toEqual(['delete /a', 'delete /b', 'watch /c']);
  });

  it('is sent when a reply makes space, and refused beyond the limit of the queue', async () => {
    const { cluster, client, first } = await start({ readsInFlightMax: 1, readsQueuedMax: 1 });
    const calls = ['/a', '/b', '/c'].map((path) => track(client.exists(path)));
    await cluster.reply(ABSENT);
    expect(calls.map(({ status }) => status)).toEqual(['resolved', 'pending', 'CLIENT_OVERLOADED rejected']);
    expect(first.received).toEqual(['read /a', 'read /b']);
  });

  it('takes a reply that is in the socket at its deadline, and later calls still reconnect', async () => {
    const { cluster, client, first } = await start();
    const call = track(client.exists('/a', { timeoutMs: 100 }));
    setTimeout(() => first.sendReplies(ABSENT), 100);
    await advance(200);
    expect(call.status).toBe('resolved');
    track(client.exists('/b'));
    await cluster.cut();
    expect(cluster.stream.received).toEqual(['read /b']);
  });

  it.each([
    ['THROTTLED', [1, 1], 'pending'],
    ['NO_QUORUM', [1, 2], 'pending'],
    ['TOO_MANY_SESSIONS', [1], 'TOO_MANY_SESSIONS rejected'],
  ] as const)('that is refused with %s goes to the servers %j', async (code, serverIds, status) => {
    const { cluster, client } = await start();
    const call = track(client.exists('/a'));
    await cluster.reply(refused(code));
    expect(cluster.streams.slice(0, 2).map(({ serverId }) => serverId)).toEqual(serverIds);
    expect(call.status).toBe(status);
  });

  it.each([
    ['exists', false],
    ['delete', true],
  ] as const)('behind an aborted %s that is refused for now is resent: %s', async (method, isResent) => {
    const { cluster, client, first } = await start();
    const aborted = trackAbortable((options) => client[method]('/a', options));
    track(client.delete('/b'));
    await advance();
    await aborted.abort();
    await cluster.reply(refused('THROTTLED'));
    expect(first.isClosed).toBe(isResent);
  });

  it('that is made just before its stream is lost goes to the next one', async () => {
    const { cluster, client, first } = await start();
    track(client.delete('/a'));
    first.end();
    await advance();
    expect([first.received, cluster.stream.received]).toEqual([[], ['delete /a']]);
  });

  it('fails over if it waits behind a request that is answered but does not end', async () => {
    const { cluster, client, first } = await start({ stream: false, attemptTimeoutMs: 200 });
    await advance(500);
    expect(cluster.stream).toBe(first);
    track(client.delete('/a'));
    await advance(350);
    expect(cluster.streams).toContainEqual(expect.objectContaining({ serverId: 2, received: ['delete /a'] }));
  });

  it('fails over from a silent server, which an idle client keeps', async () => {
    const { cluster, client, first } = await start({ attemptTimeoutMs: 200 });
    await advance(1_000);
    expect(first.isClosed).toBe(false);
    track(client.delete('/a'));
    await advance(350);
    expect(cluster.streams[1]).toMatchObject({ serverId: 2, received: ['delete /a'] });
  });

  it('fails if the servers keep sending invalid responses', async () => {
    const { cluster, client } = startScripted();
    cluster.onHello = (stream) => stream.send({});
    const call = track(client.delete('/a'));
    await advance(500);
    expect(call.status).toBe('PROTOCOL rejected');
  });

  it('fails when its client is closed, which also ends watches and the stream', async () => {
    const { cluster, client, first } = await start();
    const before = [trackWatch(client, '/a'), track(client.delete('/sent'))];
    await cluster.reply(WATCHING);
    await client.close();
    const after = [track(client.delete('/late')), trackWatch(client, '/b')];
    await advance();
    expect(before.map(({ status }) => status)).toEqual(['resolved', 'CLIENT_CLOSED unknown']);
    expect(after.map(({ status }) => status)).toEqual(['CLIENT_CLOSED rejected', 'CLIENT_CLOSED rejected']);
    expect([first.isClosed, cluster.streams.length]).toEqual([true, 1]);
  });
});

describe('if streams do not reach the server', () => {
  function startRefused(options: Partial<ClientOptions> = {}) {
    const { cluster, client } = startScripted({ discover: false, ...options });
    cluster.onHello = (stream) => stream.end({ kind: 'unimplemented' });
    const requests = () => cluster.streams.filter(({ received }) => received.length > 0);
    return { cluster, client, requests };
  }

  it('the queued calls are sent in order as a request, and each watch in a request of its own pipeline', async () => {
    const { client, requests } = startRefused();
    const watches = [trackWatch(client, '/v'), trackWatch(client, '/w')];
    const calls = [track(client.delete('/a')), track(client.exists('/b'))];
    await advance();
    const received = requests().map((request) => request.received.join());
    expect(received.sort()).toEqual(['delete /a,read /b', 'watch /v,watch /w']);
    requests()
      .find((request) => request.writeIds.length > 0)!
      .sendReplies(DELETED, ABSENT);
    await advance();
    expect(calls.map(({ status }) => status)).toEqual(['resolved', 'resolved']);
    await client.close();
    await advance();
    expect(watches.map(({ status }) => status)).toEqual(['resolved', 'resolved']);
  });

  it('a call works after a watch has found that out', async () => {
    const { cluster, client } = startRefused();
    trackWatch(client, '/w');
    await advance();
    const call = track(client.delete('/a'));
    await cluster.reply(DELETED);
    expect(call.status).toBe('resolved');
  });

  it('a call keeps its deadline', async () => {
    const { cluster, client } = startScripted();
    cluster.pause();
    const call = track(client.delete('/a', { timeoutMs: 1_000 }));
    await advance(900);
    cluster.stream.end({ kind: 'unimplemented' });
    await advance(150);
    expect(call.status).toBe('TIMEOUT unknown');
  });

  it('a write is resent as a request, with its number, also to a server that has streams', async () => {
    const { cluster, client, requests } = startRefused({ endpoints: ['127.0.0.1:1', '127.0.0.1:2'] });
    track(client.delete('/a'));
    await advance();
    cluster.onHello = undefined;
    await cluster.cut();
    const [first, second] = requests();
    expect([second!.serverId, second!.hello, second!.writeIds]).toEqual([
      3 - first!.serverId,
      undefined,
      first!.writeIds,
    ]);
  });

  it('a pipeline that has had a stream keeps to streams', async () => {
    const { cluster, client } = await start();
    cluster.onHello = (stream) => stream.end({ kind: 'unimplemented' });
    const call = track(client.delete('/a'));
    await cluster.cut();
    await advance(1_000);
    expect(call.status).toBe('PROTOCOL unknown');
  });

  it('a channel without streams gets requests at once, and leaves no watch behind', async () => {
    const { cluster, client, requests } = startRefused();
    const channel = cluster.channel.bind(cluster);
    cluster.channel = (serverId) => ({ ...channel(serverId), openStream: undefined }) as never;
    trackWatch(client, '/w');
    await advance();
    expect(requests().map(({ received }) => received)).toEqual([['watch /w']]);
    expect(client[INTERNALS].caller!.handover.untilWatchesCatchUp('/lock')).toBeUndefined();
  });

  it.each([
    ['UNIMPLEMENTED', { kind: 'unimplemented' }],
    ['PROTOCOL', { kind: 'unimplemented', status: 404 }],
    ['CONNECTION_LOSS', { kind: 'lost', sent: false, reason: 'The connection was refused', cause: undefined }],
  ] as const)('a call fails with %s if its requests end with %o', async (code, end) => {
    const { cluster, client } = startRefused();
    const channel = cluster.channel.bind(cluster);
    cluster.channel = (serverId) => ({
      ...channel(serverId),
      serverStream: (_method, _request, _onMessage, onEnd) => {
        const timer = setTimeout(onEnd, 1, end);
        return () => clearTimeout(timer);
      },
    });
    const call = track(client.delete('/a', { timeoutMs: 1_000 }));
    await advance(1_100);
    expect(call.status).toBe(`${code} rejected`);
  });

  it('a closed client opens no request for its first watch', async () => {
    const { cluster, client } = startRefused({ stream: false });
    await client.close();
    const watch = trackWatch(client, '/a');
    await advance();
    expect([watch.status, cluster.streams]).toEqual(['CLIENT_CLOSED rejected', []]);
  });
});

describe('a stream', () => {
  it('is closed after a reply to no operation, and not replaced while the client is idle', async () => {
    const { cluster, first, events } = await start();
    await cluster.reply(ABSENT);
    expect([first.isClosed, cluster.streams.length, events]).toEqual([true, 1, []]);
  });

  it('asks for a server that has the newest zxid of any reply', async () => {
    const { cluster, client } = await start();
    for (const path of ['/a', '/b']) track(client.exists(path));
    await cluster.reply({ ...ABSENT, zxid: { epoch: 1, counter: 7 } });
    await cluster.cut();
    expect(cluster.stream.hello?.lastSeenZxid).toBe((1n << 32n) + 7n);
  });

  it.each([true, false])('is replaced only while an aborted read blocks it (answered: %s)', async (isAnswered) => {
    const { cluster, client, first } = await start();
    track(client.exists('/before'));
    const read = trackAbortable((options) => client.exists('/future', { ...options, atLeast: FUTURE_ZXID }));
    track(client.exists('/behind'));
    await advance();
    await read.abort();
    expect(first.isClosed).toBe(false);
    await cluster.reply(ABSENT, ...(isAnswered ? [ABSENT] : []));
    await advance(200);
    expect(first.isClosed).toBe(!isAnswered);
  });

  it('is replaced when its last call is aborted, also behind another aborted one', async () => {
    const { client, first } = await start();
    const calls = ['/a', '/b'].map((path) => trackAbortable((options) => client.exists(path, options)));
    await advance();
    for (const call of calls) await call.abort();
    expect(first.isClosed).toBe(true);
  });

  it('splits a burst of calls into messages of limited size', async () => {
    const { client, first } = await start();
    first.isFull = true;
    for (const path of ['/a', '/b']) track(client.set(path, new Uint8Array(200_000)));
    await advance();
    expect(first.received).toEqual(['set /a']);
  });

  it.each([true, false])('is kept if an aborted call is answered behind a snapshot: %s', async (isAnswered) => {
    const { cluster, client, first } = await start();
    track(client.watch('/a', { snapshot: true }).forEach(() => undefined));
    const call = trackAbortable((options) => client.exists('/b', options));
    await cluster.reply(WATCHING);
    await call.abort();
    first.send({ events: [{ watchIds: [1], zxid: (1n << 32n) + 1n, snapshot: { first: true, last: true } }] });
    if (isAnswered) first.sendReplies(ABSENT);
    await advance(200);
    expect(first.isClosed).toBe(!isAnswered);
  });

  it('moves only if the client is pinned to another server', async () => {
    const { client, first } = await start();
    await client.connect({ serverId: 1 });
    expect(first.isClosed).toBe(false);
    await client.connect({ serverId: 2 });
    expect(first.isClosed).toBe(true);
  });
});

describe('the client moves to a new leader', () => {
  it('after the replies in flight, and sends later calls there', async () => {
    const { cluster, client, first, elect } = await start();
    for (const path of ['/a', '/b', '/c']) track(client.delete(path));
    await elect();
    await cluster.reply(DELETED);
    await cluster.reply(DELETED);
    track(client.delete('/later'));
    await cluster.reply(DELETED);
    expect(first.received).toEqual(['delete /a', 'delete /b', 'delete /c']);
    expect(cluster.stream).toMatchObject({ serverId: 2, received: ['delete /later'] });
  });

  it('with its next call, once it has made leaderAfterCalls calls', async () => {
    const { cluster, client, first, elect } = await start({ leaderAfterCalls: 2 });
    await elect();
    for (const path of ['/a', '/b', '/c', '/d']) {
      const call = track(client.exists(path));
      await cluster.reply(ABSENT);
      expect([call.status, cluster.stream.isClosed]).toEqual(['resolved', false]);
    }
    expect(first.received).toContain('read /b');
    expect(cluster.stream.serverId).toBe(2);
    expect(cluster.stream.received).toContain('read /d');
  });

  it('for a watch', async () => {
    const { cluster, client, elect } = await start({ leaderAfterCalls: 100 });
    await elect();
    trackWatch(client, '/a');
    await cluster.reply(WATCHING);
    expect(cluster.stream).toMatchObject({ serverId: 2, received: ['watch /a'] });
  });

  it('after a call has timed out on a follower', async () => {
    const { cluster, client, elect } = await start({ leaderAfterCalls: 100 });
    await elect();
    track(client.exists('/a', { timeoutMs: 100 }));
    await advance(200);
    track(client.exists('/b'));
    await advance();
    expect(cluster.stream.serverId).toBe(2);
  });
});

describe('a watch', () => {
  it('is registered once on a new stream, before the calls, and is current only then', async () => {
    const { cluster, client } = await start();
    const { watch } = trackWatch(client, '/a');
    await cluster.reply(WATCHING);
    track(client.exists('/read'));
    cluster.pause();
    await cluster.cut();
    expect(watch.isCurrent).toBe(false);
    trackWatch(client, '/b');
    await advance();
    await cluster.resume();
    expect(cluster.stream.received).toEqual(['watch /a', 'watch /b', 'read /read']);
    expect(watch.isCurrent).toBe(false);
    await cluster.reply(WATCHING);
    expect(watch.isCurrent).toBe(true);
  });

  it('is retried elsewhere after a temporary refusal, and ends after a permanent one', async () => {
    const { cluster, client } = await start();
    const loop = trackWatch(client, '/a');
    await cluster.reply(refused('NO_QUORUM'));
    expect(cluster.stream).toMatchObject({ serverId: 2, received: ['watch /a'] });
    const call = track(client.exists('/b'));
    await cluster.reply(refused('NO_AUTH'), ABSENT);
    expect([loop.status, call.status]).toEqual(['NO_AUTH rejected', 'resolved']);
  });

  it('is cancelled on the server, whose refusal of that has no effect', async () => {
    const { cluster, client, first } = await start();
    const { watch } = trackWatch(client, '/a');
    await cluster.reply(WATCHING);
    watch.close();
    await cluster.reply(refused('NO_QUORUM'));
    expect(first).toMatchObject({ received: ['watch /a', 'cancelWatch'], isClosed: false });
  });

  it('shares one request with all others if streams are disabled', async () => {
    const { cluster, client } = startScripted({ stream: false, readsInFlightMax: 1 });
    const requests = (): string[][] =>
      cluster.streams.filter(({ isClosed }) => !isClosed).map(({ received }) => received);
    const [first, second] = [trackWatch(client, '/a'), trackWatch(client, '/b')];
    await cluster.reply(WATCHING);
    const third = trackWatch(client, '/c');
    await cluster.reply(WATCHING, WATCHING, WATCHING);
    expect(requests()).toEqual([['watch /a', 'watch /b', 'watch /c']]);
    expect(third.watch.isCurrent).toBe(true);
    for (const { watch } of [first, second]) watch.close();
    await advance(1_100);
    expect(requests()).toEqual([['watch /c']]);
    await cluster.reply(WATCHING);
    await cluster.cut();
    expect(requests()).toEqual([['watch /c']]);
  });

  it('shares that request beyond the size of a batch', async () => {
    const { cluster, client } = startScripted({ stream: false });
    for (let count = 0; count < 70; count++) trackWatch(client, `/${count}`.padEnd(4_000, 'x'));
    await advance();
    expect(cluster.stream.received.length).toBe(70);
  });

  it('polls while its page is hidden, until it is closed', async () => {
    const page = Object.assign(new EventTarget(), { visibilityState: 'hidden' });
    vi.stubGlobal('document', page);
    onTestFinished(() => void vi.unstubAllGlobals());
    const { cluster, client } = startScripted({ stream: false });
    const { watch } = trackWatch(client, '/a');
    for (let polls = 0; polls < 2; polls++) {
      await advance(polls * 2_000);
      await cluster.reply(WATCHING, DONE);
      expect(cluster.stream).toMatchObject({ received: ['watch /a', 'sync'], isClosed: false });
      if (polls === 1) watch.close();
      await cluster.cut();
      expect(cluster.stream.isClosed).toBe(true);
    }
    await advance(3_000);
    expect(cluster.stream.isClosed).toBe(true);
    await client.close();
    expect(getEventListeners(page, 'visibilitychange')).toEqual([]);
  });
});

describe('a refused handshake', () => {
  it.each([
    ['NO_AUTH', false, 'NO_AUTH rejected'],
    ['CREDENTIALS_REFUSED', false, 'CREDENTIALS_REFUSED rejected'],
    ['TOO_MANY_CONNECTIONS', true, 'pending'],
  ] as const)("with %s fails a new client's calls (retryable: %s)", async (code, retryable, watchStatus) => {
    const { cluster, client } = startScripted();
    cluster.failures['ListMembers'] = code;
    cluster.onHello = (stream) => stream.sendGoodbye(code);
    const [call, loop] = [track(client.delete('/a')), trackWatch(client, '/a')];
    await advance(200);
    expect(call.error).toMatchObject({ code, retryable });
    expect(loop.status).toBe(watchStatus);
  });

  it('is retryable if the credentials were accepted before', async () => {
    const { cluster, client } = await start({ timeoutMs: 200 });
    const loop = trackWatch(client, '/a');
    cluster.onHello = (stream) => stream.sendGoodbye('CREDENTIALS_REFUSED');
    await cluster.cut();
    await advance(2_000);
    expect(loop.error).toMatchObject({ code: 'CREDENTIALS_REFUSED', retryable: true });
  });
});

it("an error has the server's explanation, unless that is out of date", async () => {
  const { cluster, client } = await start();
  const explain = (): void => cluster.stream.send({ events: [{ failure: { code: 'THROTTLED', hint: 'The reason' } }] });
  const timeOut = async (meanwhile: () => unknown): Promise<string> => {
    track(client.exists('/before', { timeoutMs: 300 }));
    const call = track(client.exists('/a', { timeoutMs: 300 }));
    await advance();
    explain();
    await meanwhile();
    await advance(400);
    return String(call.error);
  };
  expect(await timeOut(() => undefined)).toContain('The reason');
  expect(await timeOut(() => cluster.reply(ABSENT))).not.toContain('The reason');
});

describe('the log reports', () => {
  it('that a new client cannot connect only after it has tried all its endpoints', async () => {
    const { cluster, client, events } = startScripted({ endpoints: ['127.0.0.1:1', '127.0.0.1:2'] });
    cluster.pause();
    track(client.exists('/a'));
    await cluster.cut();
    expect(events).toEqual([]);
    await cluster.cut();
    await cluster.resume();
    await cluster.reply(ABSENT);
    expect(events).toEqual(['connection_failed', 'connection_restored']);
  });

  it('the end of an outage for a watch that starts, but not for a local read without a leader', async () => {
    const { cluster, client, events } = await start();
    track(client.exists('/a', { consistency: 'local' }));
    cluster.view.leaderId = 0;
    await cluster.cut();
    await cluster.reply(ABSENT);
    expect(events).toEqual(['connection_lost']);
    trackWatch(client, '/a');
    await cluster.reply(WATCHING);
    expect(events).toEqual(['connection_lost', 'connection_restored']);
  });
});

it('a wait is blamed on the connection only after a failure, or once a call is late', async () => {
  const { cluster, client } = startScripted();
  const isStalled = (): boolean => client[INTERNALS].caller!.stalledBy(300) !== undefined;
  cluster.pause();
  trackWatch(client, '/a');
  await advance();
  expect(isStalled()).toBe(true);
  track(client.exists('/a'));
  expect(isStalled()).toBe(false);
  await cluster.cut();
  expect(isStalled()).toBe(true);
  await cluster.resume();
  await advance(300);
  // The registration of a watch has no deadline.
  expect(isStalled()).toBe(false);
  await cluster.reply(WATCHING);
  expect(client[INTERNALS].caller!.stalledBy(300)).toMatchObject({ code: 'TIMEOUT' });
  await cluster.reply(ABSENT);
  expect(isStalled()).toBe(false);
});
