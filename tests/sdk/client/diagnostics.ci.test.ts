import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createClient, jsonCodec, leaderTerms, liveValue, runOnce, withLock, withPartitions } from '@zkl/client-sdk';
import type { Client, ClientLogFields } from '@zkl/client-sdk';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { TcpProxy } from '@zkl/dev-tools/tcp-proxy';
import { afterAll, afterEach, describe, expect, it, vi } from 'vitest';
import { Cluster } from '../../support/cluster.ts';
import { freePort } from '../../support/ports.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';
import { failure } from '../support.ts';

const cluster = await Cluster.start(1);
afterAll(() => cluster[Symbol.asyncDispose]());
afterEach(() => void vi.restoreAllMocks());

const nobody = `127.0.0.1:${await freePort()}`;
const nothing = (): void => undefined;
const rejection = (promise: Promise<unknown>): Promise<Error> =>
  promise.catch((error: unknown) => error) as Promise<Error>;

function recorder() {
  const lines: (ClientLogFields & { readonly message: string })[] = [];
  const write = (fields: ClientLogFields, message: string): void => void lines.push({ ...fields, message });
  const find = (event: string) => until(event, () => lines.find((line) => line.event === event));
  return { logger: { info: write, warn: write }, find, events: () => lines.map(({ event }) => event) };
}

const WAITS: Record<string, (client: Client, signal: AbortSignal) => Promise<unknown>> = {
  withLock: (client, signal) => withLock(client, '/a', nothing, { signal }),
  leaderTerms: (client, signal) => leaderTerms(client, '/a', { signal }).next(),
  withPartitions: (client, signal) => withPartitions(client, '/a', 1, nothing, { signal }),
  runOnce: (client, signal) => runOnce(client, 'a', 1, nothing, { keepMs: 86_400_000, signal }),
  liveValue: (client, signal) => liveValue(client, '/a', { schema: jsonCodec(), default: 0, signal }),
  watch: (client, signal) => client.watch('/a', { signal }).forEach(nothing),
};

describe('without a server', () => {
  it.each(Object.keys(WAITS))(
    'without a server, %s keeps waiting and emits one process warning with the address',
    async (name) => {
      const warn = vi.spyOn(process, 'emitWarning').mockImplementation(nothing);
      await using client = createClient({ endpoints: [nobody], timeoutMs: 50 });
      const stop = new AbortController();
      const settled = vi.fn();
      const waiting = WAITS[name]!(client, stop.signal).then(settled, settled);
      await until(() => warn.mock.calls.length > 0);
      for (let call = 0; call < 3; call += 1) await failure(client.exists('/'));
      expect(warn.mock.calls).toEqual([
        [expect.stringContaining(nobody), { type: 'ZklWarning', code: 'ZKL_STILL_WAITING' }],
      ]);
      expect(settled).not.toHaveBeenCalled();
      stop.abort();
      await waiting;
    },
  );

  it('a logger receives the connection failure instead of a process warning, and `false` silences both', async () => {
    const warn = vi.spyOn(process, 'emitWarning').mockImplementation(nothing);
    const { logger, find, events } = recorder();
    await using silent = createClient({ endpoints: [nobody], timeoutMs: 10, logger: false });
    await using logged = createClient({ endpoints: [nobody], timeoutMs: 200, logger });
    for (const client of [silent, logged]) void client.watch('/a').forEach(nothing);
    expect((await find('still_waiting')).err).toMatchObject({ code: 'CONNECTION_LOSS' });
    expect(events()).toEqual(['connection_failed', 'still_waiting']);
    expect(warn).not.toHaveBeenCalled();
    expect(() => createClient({ endpoints: [nobody], logger: true as never })).toThrow('Invalid logger');
  });

  it.each([{ timeoutMs: 300, ifAvailable: false }, { ifAvailable: true }])(
    'without a server, withLock times out and reports the cause: %o',
    async (options) => {
      await using client = createClient({ endpoints: [nobody], timeoutMs: 300, logger: false });
      // On a busy machine a wait may time out before the connection is refused.
      await until(async () => (await failure(client.exists('/'))).code === 'CONNECTION_LOSS');
      const error = await rejection(withLock(client, '/a', nothing, options));
      expect(error).toMatchObject({ name: 'TimeoutError', cause: { code: 'CONNECTION_LOSS' } });
      expect(error.message).toContain(nobody);
    },
  );

  it('a call that times out before its server has responded names the address', async () => {
    await using silent = createServer((socket) => socket.resume().on('error', nothing)).listen(0, '127.0.0.1');
    await once(silent, 'listening');
    const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
    await using client = createClient({ endpoints: [address], timeoutMs: 50, logger: false });
    const error = await failure(client.create('/a'));
    expect(error).toMatchObject({ code: 'TIMEOUT', outcome: 'rejected' });
    expect(error.message).toContain(address);
  });
});

describe('a wait that times out', () => {
  it('a lock timeout has no cause if the lock is merely held', async () => {
    await using client = createClient({ endpoints: cluster.endpoints });
    const error = await withLock(client, '/held', () =>
      rejection(withLock(client, '/held', nothing, { timeoutMs: 1_500 })),
    );
    expect([error.name, error.cause]).toEqual(['TimeoutError', undefined]);
  });

  it("a lock timeout has the server's refusal as its cause if no session can be opened, and the refusal is logged", async () => {
    await using full = await Cluster.start(1, { limits: { sessionsMax: 1 } });
    const { logger, find } = recorder();
    await using other = createClient({ endpoints: full.endpoints });
    await other.session();
    await using client = createClient({ endpoints: full.endpoints, timeoutMs: 1_000, logger });
    const stop = new AbortController();
    const waiting = rejection(withLock(client, '/a', nothing, { signal: stop.signal }));
    expect((await find('still_waiting')).err).toMatchObject({ code: 'TOO_MANY_SESSIONS' });
    await until(async () => {
      const { cause } = await rejection(withLock(client, '/a', nothing, { timeoutMs: 100 }));
      return (cause as { code: string } | undefined)?.code === 'TOO_MANY_SESSIONS';
    });
    stop.abort();
    await waiting;
  });
});

it('an outage is logged with the session and the lock that it costs, and a mirror is not current', async () => {
  await using own = await Cluster.start(1);
  const { logger, find, events } = recorder();
  await using client = createClient({
    endpoints: own.endpoints,
    sessionTimeoutMs: 2_000,
    timeoutMs: PATIENCE_MS,
    logger,
  });
  await withLock(client, '/released', nothing);
  const mirror = await client.mirror('/config');
  const session = await client.session();
  await new Lock(session, '/lock').acquire();
  expect([mirror.isCurrent, events()]).toEqual([true, []]);
  await own.kill();
  await find('connection_lost');
  await until(() => !mirror.isCurrent);
  const timeout = await rejection(new Lock(session, '/other').acquire({ timeoutMs: 100 }));
  expect(timeout).toMatchObject({ name: 'TimeoutError', cause: { retryable: true } });
  expect(await find('lock_lost')).toMatchObject({ path: '/lock', err: { code: 'SESSION_EXPIRED' } });
  expect((await find('session_expired')).err).toMatchObject({ cause: { code: 'CONNECTION_LOSS' } });
  await own.serve(own.ids);
  await find('connection_restored');
  await until(() => mirror.isCurrent);
  expect(events().filter((event) => event.startsWith('connection'))).toEqual([
    'connection_lost',
    'connection_restored',
  ]);
  await mirror.close();
  expect(mirror.isCurrent).toBe(false);
});

it('a lost quorum is reported once to a client that only watches', async () => {
  await using two = await Cluster.start(2, { timing: { leaderGraceMs: 200 } });
  const { logger, find, events } = recorder();
  await using client = createClient({ endpoints: two.endpoints, timeoutMs: 2_000, logger });
  const live = await liveValue(client, '/flags', { schema: jsonCodec(), default: 0 });
  await two.server(1).stop();
  expect((await find('still_waiting')).message).toMatch(/NO_QUORUM|NO_LEADER/);
  expect(live.isCurrent).toBe(false);
  expect(events().slice(-2)).toEqual(['connection_lost', 'still_waiting']);
  expect(events().length).toBeLessThanOrEqual(4);
  await two.start(1);
  await until(() => live.isCurrent && events().at(-1) === 'connection_restored');
});

it('an outage ends when a server resumes the watches during an election', async () => {
  await using two = await Cluster.start(2, { timing: { leaderGraceMs: 60_000 } });
  const { logger, find, events } = recorder();
  await using proxy = await TcpProxy.start(two.endpoints[1]!);
  await using client = createClient({ endpoints: [proxy.address], discover: false, timeoutMs: PATIENCE_MS, logger });
  await liveValue(client, '/flags', { schema: jsonCodec(), default: 0 });
  await two.server(1).stop({ graceful: false });
  await until(() => two.server(2).status().role === 'looking');
  proxy.cut();
  await find('connection_restored');
  expect(events()).toEqual(['connection_lost', 'connection_restored']);
});

it('a job that has returned but cannot be recorded at shutdown is reported as such', async () => {
  await using own = await Cluster.start(1);
  const { logger, find } = recorder();
  const client = createClient({ endpoints: own.endpoints, drainTimeoutMs: 50, logger });
  await new Promise((resolve, reject) => {
    runOnce(client, 'bill', 1, () => own.kill().then(resolve), { keepMs: 86_400_000 }).catch(reject);
  });
  await client.close();
  expect((await find('still_running')).message).toMatch(/bill for 1 has returned, .* may run again/);
});

describe('the stack of an error', () => {
  it.each<[string, (client: Client) => Promise<unknown>]>([
    ['a refused read', (client) => client.get('/missing')],
    ['a refused transaction', (client) => client.transaction().delete('/missing').commit()],
    ['an aborted call', (client) => client.get('/', { signal: AbortSignal.abort() })],
    ['a lock that times out', (client) => withLock(client, '/a', nothing, { timeoutMs: 0 })],
  ])('the stack of an error names the function that awaits %s', async (_, call) => {
    await using client = createClient({ endpoints: cluster.endpoints });
    async function applicationFunction(): Promise<void> {
      await call(client);
    }
    expect((await rejection(applicationFunction())).stack).toContain('applicationFunction');
    await client.exists('/');
    expect((await rejection(applicationFunction())).stack).toContain('applicationFunction');
  });

  it('capturing error stacks does not change the order in which calls settle', async () => {
    await using client = createClient({ endpoints: cluster.endpoints });
    await client.exists('/');
    const order: number[] = [];
    const calls = ['/missing', '/', '/missing', '/'].map((path, at) => {
      const note = (): number => order.push(at);
      return client.get(path).then(note, note);
    });
    await Promise.all(calls);
    expect(order).toEqual([0, 1, 2, 3]);
  });
});
