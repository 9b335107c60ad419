import { describe, expect, it, vi } from 'vitest';
import {
  startScripted,
  startScriptedSession,
  track,
  trackAbortable,
  trackWatch,
} from '../../testing/scripted-cluster.ts';
import { ABSENT, advance, DELETED, DONE, failed, refused, WATCHING, ZXID } from '../../testing/scripted-stream.ts';

const LATER = { epoch: 1, counter: 7 };
const LATER_ZXID = (1n << 32n) + 7n;
const TURN = { kind: 'turn', id: 1, zxid: LATER, czxid: ZXID, isFirst: true } as const;

/** Lets time pass in which no timer runs, as when the process is paused. */
const pauseProcess = (ms: number): void => void vi.setSystemTime(Date.now() + ms);

describe('opening a session', () => {
  it.each([
    [undefined, 1_000],
    [undefined, 60_000],
    [1_001, 1_000],
  ])('for %s ms accepts %i ms', async (timeoutMs, grantedMs) => {
    const { session, events } = await startScriptedSession({ timeoutMs }, grantedMs);
    expect([session.timeoutMs, events]).toEqual([grantedMs, []]);
  });

  it.each([997, 1_003])('for %i ms refuses 1000 ms, and closes that session', async (timeoutMs) => {
    const { cluster, client } = startScripted();
    const opening = track(client.session({ timeoutMs }));
    await cluster.opened;
    await cluster.reply({ kind: 'sessionOpened', zxid: ZXID, session: ZXID, timeoutMs: 1_000 });
    await advance(1_000);
    expect(opening.status).toBe('BAD_ARGUMENTS rejected');
    expect(cluster.streams.flatMap(({ received }) => received)).toContain('sessionClose');
  });

  it('fails if the reply is of another kind', async () => {
    const { cluster, client } = startScripted();
    const opening = track(client.session());
    await cluster.opened;
    await cluster.reply(DELETED);
    expect(opening.status).toBe('PROTOCOL unknown');
  });

  it('continues with individual requests if its stream does not reach the server', async () => {
    const { cluster, client } = startScripted();
    const opening = client.session();
    await cluster.opened;
    await advance();
    cluster.onHello = (stream) => stream.end({ kind: 'unimplemented' });
    await cluster.reply({ kind: 'sessionOpened', zxid: ZXID, session: ZXID, timeoutMs: 10_000 });
    expect((await opening).state).toBe('connected');
  });
});

describe('a session', () => {
  it('lives on confirmed heartbeats, and leaves a server that stops confirming them', async () => {
    const { cluster, session, events } = await startScriptedSession({ timeoutMs: 2_000 });
    const first = cluster.stream;
    const confirmFor = async (ms: number): Promise<void> => {
      for (let passedMs = 0; passedMs < ms; passedMs += 100) {
        await advance(100);
        cluster.stream.send({ pong: cluster.stream.lastPing });
      }
    };
    await confirmFor(3_000);
    expect([session.state, first.isClosed]).toEqual(['connected', false]);
    await advance(1_300);
    expect(first.isClosed).toBe(true);
    await confirmFor(1_000);
    expect(events).toEqual(['connection_lost', 'connection_restored']);
  });

  it.each([
    ['SESSION_EXPIRED', 'expired'],
    ['AUTH_FAILED', 'connected'],
  ] as const)('whose write fails with %s is then %s', async (code, state) => {
    const { cluster, session } = await startScriptedSession();
    const write = track(session.delete('/a'));
    await cluster.reply(failed(code));
    expect([write.status, session.state]).toEqual([`${code} rejected`, state]);
  });

  it('does not wait on a new stream for the heartbeat of a lost one', async () => {
    const { cluster } = await startScriptedSession({ timeoutMs: 40_000 });
    await advance(10_000);
    await cluster.cut();
    const second = cluster.stream;
    await advance(4_000);
    expect(second.isClosed).toBe(false);
  });

  it('follows its client to the server that it is pinned to', async () => {
    const { cluster, client, session } = await startScriptedSession();
    await client.connect({ serverId: 2 });
    await advance();
    expect(cluster.stream).toMatchObject({ serverId: 2, hello: { session: { sessionId: session.id } } });
  });

  it.each(['reply', 'event', 'turn'])('tells its next server the zxid of its last %s', async (kind) => {
    const { cluster, session } = await startScriptedSession();
    track(session.exists('/a'));
    if (kind === 'event') cluster.stream.send({ events: [{ zxid: LATER_ZXID }] });
    else await cluster.reply(kind === 'turn' ? TURN : { ...ABSENT, zxid: LATER });
    await cluster.cut();
    expect(cluster.stream.hello?.session?.lastSeenZxid).toBe(LATER_ZXID);
    if (kind !== 'event') expect(cluster.stream.hello?.lastSeenZxid).toBe(LATER_ZXID);
  });

  it('keeps its calls and watches while the policy refuses it, and names that when it expires', async () => {
    const { cluster, session } = await startScriptedSession({ timeoutMs: 1_000 });
    const waits = [track(session.exists('/a')), trackWatch(session, '/a')];
    cluster.onHello = (stream) => stream.sendGoodbye('NO_AUTH');
    await cluster.cut();
    expect([session.state, ...waits.map(({ status }) => status)]).toEqual(['suspended', 'pending', 'pending']);
    await advance(1_000);
    expect(waits.map(({ status }) => status)).toEqual(['SESSION_EXPIRED rejected', 'SESSION_EXPIRED rejected']);
    expect(String(session.signal.reason)).toContain('NO_AUTH');
  });

  it('ends when a write finds it expired, and stays expired', async () => {
    const { cluster, session, events } = await startScriptedSession();
    const loop = trackWatch(session, '/a');
    await cluster.reply(WATCHING);
    const calls = [track(session.delete('/a')), track(session.delete('/b'))];
    await cluster.reply(failed('SESSION_EXPIRED'));
    expect(calls.map(({ status }) => status)).toEqual(['SESSION_EXPIRED rejected', 'SESSION_EXPIRED unknown']);
    expect(loop.status).toBe('SESSION_EXPIRED rejected');
    session.onUuidChange('replaced');
    await session.close();
    expect([session.state, cluster.stream.isClosed, events]).toEqual(['expired', true, ['session_expired']]);
  });

  it.each([
    [false, ['connection_lost', 'session_expired']],
    [true, []],
  ])('that is idle (%s) logs its loss as %j', async (isIdle, expected) => {
    const { cluster, session, events } = await startScriptedSession();
    session.setIdle(isIdle);
    expect(session.mayHandOver).toBe(!isIdle);
    cluster.pause();
    await cluster.cut();
    expect(session.mayHandOver).toBe(!isIdle);
    cluster.stream.sendGoodbye('SESSION_EXPIRED');
    await advance();
    expect(events).toEqual(expected);
  });

  it('that has ended does not prolong the outage in the log', async () => {
    const { cluster, client, events } = await startScriptedSession();
    await cluster.cut();
    cluster.stream.sendGoodbye('SESSION_EXPIRED');
    track(client.exists('/a'));
    await cluster.reply(ABSENT);
    expect(events.at(-1)).toBe('connection_restored');
  });

  it.each([
    { pausedMs: 0, laterMs: 0, isBlamed: false },
    { pausedMs: 2_000, laterMs: 0, isBlamed: true },
    { pausedMs: 1_000, laterMs: 600, isBlamed: true },
    { pausedMs: 1_000, laterMs: 3_000, isBlamed: false },
  ])('blames its expiry only on a recent pause of the process: %j', async ({ pausedMs, laterMs, isBlamed }) => {
    const { cluster, session } = await startScriptedSession({ timeoutMs: 2_000 });
    pauseProcess(pausedMs);
    for (let passedMs = 0; passedMs < laterMs; passedMs += 100) {
      await advance(100);
      cluster.stream.send({ pong: cluster.stream.lastPing });
    }
    cluster.stream.sendGoodbye('SESSION_EXPIRED');
    expect(String(session.signal.reason).includes('sessionTimeoutMs')).toBe(isBlamed);
  });
});

describe('a refresh', () => {
  it('is shared by its callers, and made whenever a connected session has aged', async () => {
    const { cluster, session } = await startScriptedSession();
    for (const count of [1, 2]) {
      expect(session.refresh()).toBeUndefined();
      pauseProcess(1_000);
      await Promise.all([session.refresh()!, session.refresh()!]);
      expect(cluster.calls.filter((name) => name === 'KeepAlive')).toHaveLength(count);
    }
    cluster.pause();
    await cluster.cut();
    pauseProcess(1_000);
    expect(session.refresh()).toBeUndefined();
  });

  it('does not extend the session unless the cluster confirms it', async () => {
    const { cluster, session } = await startScriptedSession();
    cluster.failures['KeepAlive'] = 'NO_AUTH';
    pauseProcess(1_000);
    const { remainingMs } = session;
    await session.refresh();
    expect(session.remainingMs).toBeCloseTo(remainingMs);
  });
});

describe('closing a session', () => {
  it('sends one request, for which every caller waits', async () => {
    const { cluster, session } = await startScriptedSession();
    const closing = track(Promise.race([session.close(), session[Symbol.asyncDispose]()]));
    await advance();
    expect([closing.status, cluster.stream.received]).toEqual(['pending', ['sessionClose']]);
    await cluster.reply(DONE);
    expect([closing.status, session.state, cluster.stream.isClosed]).toEqual(['resolved', 'closed', true]);
  });

  it('does not reject for a timeout that is no number', async () => {
    const { session } = await startScriptedSession();
    const closing = track(session.close({ timeoutMs: 5n as never }));
    await advance();
    expect([closing.status, session.state]).toEqual(['resolved', 'closed']);
  });

  it('is complete if the reply is lost and the next server no longer knows the session', async () => {
    const { cluster, session } = await startScriptedSession();
    const [loop, closing] = [trackWatch(session, '/a'), track(session.close())];
    await cluster.reply(WATCHING);
    cluster.onHello = (stream) => stream.sendGoodbye('SESSION_EXPIRED');
    await cluster.cut();
    expect([closing.status, loop.status]).toEqual(['resolved', 'resolved']);
  });

  it("waits for the client's earlier writes, unless it is aborted", async () => {
    const { cluster, client, session } = await startScriptedSession();
    const own = cluster.stream;
    track(client.delete('/a'));
    const closing = trackAbortable((options) => session.close(options));
    await advance();
    expect(own.received).toEqual([]);
    await closing.abort();
    expect(closing.status).toBe('resolved');
  });

  it('does not delay the close of its client for long if the server is silent', async () => {
    const { client } = await startScriptedSession();
    const closing = track(client.close());
    await advance(1_100);
    expect(closing.status).toBe('resolved');
  });
});

describe("the request for a lock's turn", () => {
  async function start() {
    const { cluster, session } = await startScriptedSession();
    const request = () => {
      track(session.delete('/entry'));
      return session.awaitTurn();
    };
    return { cluster, session, request };
  }

  it.each(['turn', 'refusal', 'lost stream', 'expiry'])('is settled by the %s', async (cause) => {
    const { cluster, request } = await start();
    const onTurn = vi.fn();
    void request()!.then(onTurn);
    await cluster.reply(DELETED);
    expect(onTurn).not.toHaveBeenCalled();
    if (cause === 'turn') await cluster.reply(WATCHING, TURN);
    else if (cause === 'refusal') await cluster.reply(refused('TOO_MANY_WATCHES'));
    else if (cause === 'lost stream') await cluster.cut();
    else cluster.stream.sendGoodbye('SESSION_EXPIRED');
    await advance();
    expect(onTurn).toHaveBeenCalledExactlyOnceWith(cause === 'turn' ? TURN : undefined);
  });

  it('is not made behind a read, behind a refused write, or to an older server', async () => {
    const { cluster, session, request } = await start();
    track(session.delete('/refused'));
    track(session.exists('/a'));
    expect(session.awaitTurn()).toBeUndefined();
    await cluster.reply(refused('NO_AUTH'));
    expect(request()).toBeUndefined();
    cluster.supportsAwaitTurn = false;
    await cluster.cut();
    expect(request()).toBeUndefined();
  });
});
