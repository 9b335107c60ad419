import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createClient, type Session } from '@zkl/client-sdk';
import { errorPartsOf } from '@zkl/client-sdk/internal/tools';
import { Lock } from '@zkl/client-sdk/recipes/lock';
import { withLock } from '@zkl/client-sdk/recipes/with-lock';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { until } from '../../support/until.ts';
import { CHANNELS, startGuardedCluster, TOKENS, type ChannelName, type GuardedCluster } from '../guarded-cluster.ts';
import { failure } from '../support.ts';

/** Servers accept a JWT for this long after it expires, because clocks differ. */
const TOLERANCE_MS = 30_000;
/** The number of 2 s tokens across which a lock is held. 14 take 20 s. */
const TOKENS_USED = Number(process.env['TOKENS_USED'] ?? 4);

const cleanup = new Cleanup();
let cluster: GuardedCluster;
beforeAll(async () => void (cluster = await startGuardedCluster(cleanup)), 60_000);
afterEach(() => cluster.setRights({}));
afterAll(() => cleanup[Symbol.asyncDispose]());

describe.each(CHANNELS)('credentials over %s', (channel) => {
  it('a client has the identity and the grants of its token', async () => {
    await using client = cluster.client(channel);
    const grants = [{ path: '/team/app', allow: ['read', 'write'], to: 'app' }];
    expect(await client.cluster.whoami()).toMatchObject({ caller: 'app', by: 'token', grants });
    await client.set('/team/app', 'x');
    expect(await failure(client.set('/team', 'x'))).toMatchObject({
      code: 'NO_AUTH',
      outcome: 'rejected',
      path: '/team',
    });
    expect((await failure(client.cluster.status())).code).toBe('NO_AUTH');
  });

  it('a client has the identity of its JWT', async () => {
    await using client = cluster.client(channel, { credentials: { token: cluster.signed(600_000) } });
    expect(await client.cluster.whoami()).toMatchObject({ caller: 'app', by: 'jwt' });
  });

  it.each([
    ['a wrong token', { token: 'a-wrong-one' }, /^CREDENTIALS_REFUSED.*token/],
    ['no token', undefined, /^NO_AUTH/],
    ['an issuer that fails', { token: () => Promise.reject(new Error('sealed')) }, /^CREDENTIALS_REFUSED.*sealed/],
  ])('calls and watches with %s fail without waiting for their deadline', async (_, credentials, words) => {
    await using client = cluster.client(channel, { credentials, timeoutMs: 3_600_000 });
    await using pinned = cluster.client(channel, { credentials, timeoutMs: 3_600_000, discover: true, server: 2 });
    const calls = [
      withLock(client, '/team/app/never', () => undefined),
      pinned.get('/team/app'),
      client.set('/team/app', 'x'),
      client.cluster.members(),
      client.watch('/team/app').forEach(() => undefined),
    ];
    for (const { message, outcome } of await Promise.all(calls.map(failure))) {
      expect([message, outcome]).toEqual([expect.stringMatching(words), 'rejected']);
      expect(message).not.toContain('a-wrong-one');
    }
  });

  const faults: [string, () => string | Promise<string>][] = [
    ['returns expired tokens', () => cluster.signed(-2 * TOLERANCE_MS)],
    ['throws', () => Promise.reject(new Error('sealed'))],
    ['signs with an unknown key', () => cluster.signed(600_000).replace(/[^.]+$/, 'A'.repeat(86))],
  ];
  it.each(channel === 'frames' ? faults : faults.slice(0, 1))(
    'a watch outlasts an issuer that %s, but not the revocation of its caller',
    async (_, failing) => {
      let issue: () => string | Promise<string> = () => cluster.signed(1_500 - TOLERANCE_MS);
      const warnings: string[] = [];
      const logger = { info: () => undefined, warn: ({ event }: { event: string }) => void warnings.push(event) };
      await using client = cluster.client(channel, { credentials: { token: () => issue() }, timeoutMs: 500, logger });
      const watch = client.watch('/team/app');
      let lastZxid = 0n;
      const ended = failure(watch.forEach(({ zxid }) => void (lastZxid = zxid)));
      await watch.ready({ timeoutMs: 30_000 });
      issue = failing;
      await until(() => warnings.includes('still_waiting'));
      // Calls fail at once after the time at which the client decides about its watches.
      expect((await failure(client.get('/team/app', { timeoutMs: 3_600_000 }))).code).toBe('CREDENTIALS_REFUSED');
      issue = () => cluster.signed(600_000);
      const { zxid } = await cluster.ops.set('/team/app', 'later');
      await until(() => lastZxid === zxid);
      await cluster.setRights({ subject: 'another' });
      expect((await ended).code).toBe('CREDENTIALS_REFUSED');
    },
  );

  it('a watch from beyond the last write is reset, and reports the next change', async () => {
    await using client = cluster.client(channel);
    const { zxid } = await client.set('/team/app', 'x');
    const events = client.watch('/team/app', { from: zxid + 1_000_000n })[Symbol.asyncIterator]();
    expect((await events.next()).value).toMatchObject({ type: 'reset', reason: 'historyGone' });
    await client.set('/team/app', 'y');
    expect((await events.next()).value).toMatchObject({ type: 'set' });
  });

  it('a client keeps its lock while its token is briefly missing from the policy, and resumes once it is back', async () => {
    await using client = cluster.client(channel);
    await using session = await client.session({ timeoutMs: 60_000 });
    await using held = await new Lock(session, '/team/app/mended').acquire();
    await cluster.setRights({ token: 'another' });
    const waiting = session.set('/team/app', 'later');
    await until(() => session.state === 'suspended');
    expect(await client.cluster.whoami()).toMatchObject({
      caller: '',
      note: expect.stringContaining('token') as string,
    });
    await cluster.setRights({});
    await waiting;
    expect([session.state, held.signal.aborted]).toEqual(['connected', false]);
  });
});

/** Writes with a lock and a watch across several tokens. Returns the session's state changes. */
async function holdThroughTokens(channel: ChannelName, path: string, expiresInMs: number): Promise<Session['state'][]> {
  let asked = 0;
  const token = (): string => cluster.signed((asked += 1) === 1 ? 2000 : expiresInMs);
  await using client = cluster.client(channel, { credentials: { token } });
  // Discover the members first, because a later move to the leader would suspend the session.
  await client.cluster.statusAll({ timeoutMs: 30_000 });
  await using session = await client.session({ timeoutMs: 30_000 });
  await using held = await new Lock(session, `${path}-lock`).acquire();
  const states: Session['state'][] = [];
  session.onState((state) => void states.push(state));
  const { zxid } = await session.create(path);
  let [events, writes] = [0, 0];
  void session.watch(path, { from: zxid }).forEach(() => void (events += 1));
  await until(async () => {
    expect((await session.set(path, 'x')).stat.version).toBe((writes += 1));
    return asked >= TOKENS_USED;
  });
  await until(() => events >= writes);
  expect([events, held.signal.aborted]).toEqual([writes, false]);
  return [...states];
}

it('a client holds a lock across tokens of 2 s on every channel, and no call fails', { timeout: 120_000 }, async () => {
  const onAll = (name: string, expiresInMs: number) =>
    Promise.all(CHANNELS.map((channel, n) => holdThroughTokens(channel, `/team/app/${name}-${n}`, expiresInMs)));
  // Strict tokens are refused after 2 s. A busy machine may renew too late, and then reconnects.
  const [states] = await Promise.all([onAll('tolerated', 2000), onAll('strict', 2000 - TOLERANCE_MS)]);
  expect(states.flat()).not.toContain('suspended');
});

it('a client keeps using its old token while the servers refuse the new ones', { timeout: 120_000 }, async () => {
  const trials = CHANNELS.map(async (channel) => {
    let asked = 0;
    const token = (): string => ((asked += 1) === 1 ? cluster.signed(1500) : `not-known-yet-${asked}`);
    await using client = cluster.client(channel, { credentials: { token } });
    await until(() => client.exists('/team/app').then(() => asked > 1));
    await expect(client.set('/team/app', 'after')).resolves.toHaveProperty('zxid');
  });
  await Promise.all(trials);
});

it('watches and sessions that end after a revocation name the refusal as the reason', async () => {
  await using client = cluster.client('frames', { timeoutMs: 500 });
  await using other = cluster.client('frames');
  await using session = await other.session({ timeoutMs: 4000 });
  const watch = client.watch('/team/app');
  await watch.ready({ timeoutMs: 30_000 });
  await cluster.setRights({ token: 'another' });
  expect((await failure(watch.forEach(() => undefined))).code).toBe('CREDENTIALS_REFUSED');
  await until(() => session.state === 'expired');
  expect(String(session.signal.reason)).toContain('refused with CREDENTIALS_REFUSED');
});

it('the client reads a UTF-16 token file, and reads it again when its token is replaced', async () => {
  const file = join(cluster.folder, 'app.token');
  await writeFile(file, `\ufeff${TOKENS.app}\r\n`, 'utf16le');
  await using client = createClient(`zkl://${cluster.endpoints.join()}/team/app?tokenFile=${encodeURIComponent(file)}`);
  await client.set('/', 'first');
  await writeFile(file, '\ufeffthe-next-token\n');
  await cluster.setRights({ token: 'the-next-token' });
  await client.set('/', 'second');
  expect((await cluster.ops.get('/team/app')).text()).toBe('second');
});

it('the client finds the leader without `observe`, but sends it a token in clear text only on request', async () => {
  const { serverId } = (await cluster.leader()).status();
  const endpoints = [cluster.endpoints[serverId % 3]!];
  await using inMesh = cluster.client('frames', { endpoints, credentials: { token: TOKENS.app, clearText: true } });
  await until(async () => (await inMesh.set('/team/app', 'x')).serverId === serverId);
  await using careful = cluster.client('frames', { endpoints });
  const withheld = await failure(careful.cluster.status({ serverId }));
  expect(withheld.message).toContain('in clear text');
  expect(errorPartsOf(withheld).variant).toBe('clearText');
  for (let n = 0; n < 10; n++) expect((await careful.set('/team/app', 'x')).serverId).not.toBe(serverId);
});
