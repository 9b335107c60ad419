import { create, toBinary, type MessageInitShape } from '@bufbuild/protobuf';
import { AttachResponseSchema, Outcome } from '@zkl/protocol';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ClusterAccess } from '../../engine/cluster-access.ts';
import { resolveOptions } from '../../engine/shared/resolve-options.ts';
import { STREAMING } from '../../engine/stream/connection/node-streaming-parts.ts';
import type { Channel, StreamListener } from '../../transport/channel/channel.ts';
import type { SteadyClock } from './sleep-aware-clock.ts';
import { ZklSession } from './zkl-session.ts';

const TIMEOUT_MS = 10_000;
/** The timeout less the margin for the speed of clocks. */
const TRUSTED_MS = 9_500;
const HEADER = { zxid: 1n, serverId: 1, leaderId: 1, epoch: 1 };

/** A server that sends only what the test tells it to. */
class ManualServer {
  #listener: StreamListener | undefined;
  /** Responds to the latest `KeepAlive` call. */
  respond: (() => void) | undefined;

  transferAtMs = 0;

  readonly open = (): Channel => ({
    aliveAtMs: 0,
    transferAtMs: this.transferAtMs,
    unary: (method, _request, _timeoutMs, onResult) => {
      this.respond = () => onResult({ kind: 'answer', message: create(method.output, { header: HEADER } as never) });
      if (method.name !== 'KeepAlive') queueMicrotask(this.respond);
      return () => false;
    },
    openStream: (_method, listener) => {
      this.#listener = listener;
      return { send: () => true, defer: (callback) => void setImmediate(callback), close: () => undefined };
    },
    probe: () => undefined,
    close: () => undefined,
  });

  send(response: MessageInitShape<typeof AttachResponseSchema>): void {
    this.#listener!.onMessage(toBinary(AttachResponseSchema, create(AttachResponseSchema, response)));
  }

  welcome(endsWithConnectionMs = 0): void {
    this.send({ welcome: { layout: 1, endsWithConnectionMs, header: HEADER } });
  }

  cut(): void {
    this.#listener!.onEnd({ kind: 'lost', sent: true, reason: 'The connection was cut', cause: undefined });
  }
}

/** A session that has just sent its hello. `sleep` advances its clock, but no timer. */
async function start({ endsWithConnection = false, isTransferring = false } = {}) {
  vi.useFakeTimers({ now: 0 });
  const server = new ManualServer();
  if (isTransferring) server.transferAtMs = Infinity;
  const options = resolveOptions({ endpoints: ['127.0.0.1:1'], logger: false }, { discover: false });
  const clusterAccess = new ClusterAccess(options, server.open, STREAMING);
  let sleptMs = 0;
  const clock = { nowMs: () => 60_000 + performance.now() + sleptMs } as SteadyClock;
  const session = new ZklSession(clusterAccess, {
    id: { epoch: 1, counter: 1 },
    secret: new Uint8Array(32),
    timeoutMs: TIMEOUT_MS,
    clock,
    sentAtMs: clock.nowMs() - 100,
    endsWithConnection,
    onEnd: () => undefined,
  });
  onTestFinished(() => {
    session.abandon();
    clusterAccess.close();
    vi.useRealTimers();
  });
  await vi.advanceTimersByTimeAsync(0);
  return { server, session, signal: session.signal, sleep: (ms: number): void => void (sleptMs += ms) };
}

describe('the timeout counts from the sending of', () => {
  it('the hello', async () => {
    const { server, session, sleep } = await start();
    sleep(300);
    server.welcome();
    expect(session.remainingMs).toBe(TRUSTED_MS - 300);
  });

  it('a heartbeat, once it is confirmed', async () => {
    const { server, session } = await start();
    server.welcome();
    await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 4 + 100);
    expect(session.remainingMs).toBe(TRUSTED_MS - TIMEOUT_MS / 4 - 100);
    server.send({ pong: 1n });
    expect(session.remainingMs).toBe(TRUSTED_MS - 100);
  });

  it('a refresh', async () => {
    const { server, session, sleep } = await start();
    server.welcome();
    sleep(2_000);
    const refreshing = session.refresh();
    await vi.advanceTimersByTimeAsync(100);
    server.respond!();
    await refreshing;
    expect(session.remainingMs).toBe(TRUSTED_MS - 100);
  });
});

it('a confirmation that waits in the socket after a pause is read before the session expires', async () => {
  const { server, signal, sleep } = await start();
  server.welcome();
  await vi.advanceTimersByTimeAsync(TIMEOUT_MS / 4);
  sleep(TRUSTED_MS - TIMEOUT_MS / 4);
  // It arrives right after the next check of the clock, which is made every second.
  setTimeout(() => server.send({ pong: 1n }), 500);
  await vi.advanceTimersByTimeAsync(600);
  expect(signal.aborted).toBe(false);
});

describe('a session is lost', () => {
  it('before its timeout if the cluster is silent, although nobody reads its state', async () => {
    const { server, signal } = await start();
    server.welcome();
    server.cut();
    await vi.advanceTimersByTimeAsync(TRUSTED_MS - 1);
    expect(signal.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(1);
    expect(signal.reason).toMatchObject({ code: 'SESSION_EXPIRED' });
  });

  it.each(['state', 'signal'] as const)('when its %s is read after a long sleep', async (property) => {
    const { server, session, signal, sleep } = await start();
    server.welcome();
    sleep(TRUSTED_MS);
    void session[property];
    expect(signal.aborted).toBe(true);
  });

  it('about a second after a long sleep', async () => {
    const { server, signal, sleep } = await start();
    server.welcome();
    sleep(TRUSTED_MS);
    await vi.advanceTimersByTimeAsync(1_010);
    expect(signal.aborted).toBe(true);
  });

  it('if the welcome arrives too late', async () => {
    const { server, session, sleep } = await start();
    const states: string[] = [];
    session.onState((state) => states.push(state));
    sleep(TRUSTED_MS);
    server.welcome();
    await vi.advanceTimersByTimeAsync(0);
    expect(states).toEqual(['expired']);
  });

  it.each(['SESSION_EXPIRED', 'SESSION_MOVED', 'AUTH_FAILED'])('when the cluster reports %s', async (code) => {
    const { server, session, signal } = await start();
    server.welcome();
    server.send({ goodbye: { code, outcome: Outcome.REJECTED } });
    expect(signal.reason).toMatchObject({ code });
    expect(session.remainingMs).toBe(0);
  });

  it("when the cluster's data are replaced", async () => {
    const { session } = await start();
    session.onUuidChange('replaced');
    expect(session.state).toBe('expired');
  });

  it('before the cluster learns that it is closed', async () => {
    const { server, session, signal } = await start();
    server.welcome();
    void session.close();
    expect([signal.aborted, session.remainingMs]).toEqual([true, 0]);
  });
});

describe('with endsWithConnection, a lost connection', () => {
  it("ends the session after the server's delay", async () => {
    const { server, signal } = await start({ endsWithConnection: true });
    server.welcome(200);
    server.cut();
    await vi.advanceTimersByTimeAsync(199);
    expect(signal.aborted).toBe(false);
    await vi.advanceTimersByTimeAsync(1);
    expect(signal.aborted).toBe(true);
  });

  it('counts even before the welcome', async () => {
    const { server, session } = await start({ endsWithConnection: true });
    server.cut();
    expect(session.remainingMs).toBe(2_000);
  });

  it('never extends the session', async () => {
    const { server, session, sleep } = await start({ endsWithConnection: true });
    server.welcome(200);
    sleep(TRUSTED_MS - 50);
    server.cut();
    expect(session.remainingMs).toBe(50);
  });

  it('overrides a refresh that was sent before', async () => {
    const { server, session, sleep } = await start({ endsWithConnection: true });
    server.welcome(200);
    sleep(2_000);
    const refreshing = session.refresh();
    await vi.advanceTimersByTimeAsync(0);
    server.respond!();
    server.cut();
    await refreshing;
    expect(session.remainingMs).toBe(200);
  });
});

it('a session whose handshake never completes expires on time, even during a transfer', async () => {
  const { server, session } = await start({ isTransferring: true });
  let seconds = 0;
  for (; session.state === 'suspended' && seconds < 100; seconds += 1) {
    await vi.advanceTimersByTimeAsync(1_000);
    server.respond?.();
  }
  expect([session.state, seconds]).toEqual(['expired', TIMEOUT_MS / 1_000]);
});
