// Tests who may keep a session alive. All callers here know the session's secret.
import { createHash } from 'node:crypto';
import { createClient } from '@connectrpc/connect';
import { createClient as createSdkClient } from '@zkl/client-sdk';
import { SessionService, type SessionRef } from '@zkl/protocol';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { openSession, StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { startCluster } from '../support/cluster.ts';
import { until } from '../support/until.ts';
import {
  APP_GRANT,
  codeOf,
  exchange,
  fileWith,
  hashOf,
  POLICY,
  startGuarded,
  STREAM_WAYS,
  tokenOf,
  transportOf,
  type Guarded,
  type Way,
} from './support.ts';

const ANYONE_MAY_WRITE = `${POLICY}  - { to: anyone, path: /, allow: [admin] }\n`;

const cleanup = new Cleanup();
let guarded: Guarded;
let attachment = 0n;
beforeAll(async () => void (guarded = await startGuarded(cleanup)));
beforeEach(() => guarded.setPolicy(POLICY));
afterAll(() => cleanup[Symbol.asyncDispose]());

const sessionsOf = (name: string, way?: Way) => createClient(SessionService, guarded.as(name, way));

/** The outcomes of KeepAlive and of Attach: the reported timeout, or the error code. */
async function heartbeats(name: string, way: Way, session: SessionRef): Promise<(number | string)[]> {
  const call = sessionsOf(name, way).keepAlive({ session });
  const unary = await call.then(
    ({ timeoutMs }) => timeoutMs,
    () => codeOf(call),
  );
  const stream = new StreamClient(guarded.as(name, way), { session, attachment: ++attachment });
  return [unary, await until('a response', () => stream.welcome?.timeoutMs ?? stream.goodbye?.code)];
}

async function openOnStream(name: string, timeoutMs: number): Promise<{ ref: SessionRef; timeoutMs: number }> {
  const secret = Buffer.from('secret');
  const secretHash = createHash('sha256').update(secret).digest();
  const [reply] = await exchange(guarded.as(name), [{ command: { kind: 'sessionOpen', timeoutMs, secretHash } }]);
  if (reply?.kind !== 'sessionOpened') throw new Error('no session');
  const sessionId = (BigInt(reply.session.epoch) << 32n) | BigInt(reply.session.counter);
  return { ref: { $typeName: 'zkl.v1.SessionRef', sessionId, secret, lastSeenZxid: 0n }, timeoutMs: reply.timeoutMs };
}

it.each(STREAM_WAYS)(
  "only a named caller with write access may keep a named caller's session alive, over %s",
  async (way) => {
    const sessions = [await openSession(sessionsOf('app', way), 60_000), await openOnStream('app', 60_000)];
    expect(sessions.map(({ timeoutMs }) => timeoutMs)).toEqual([60_000, 60_000]);
    for (const { ref } of sessions) expect(await heartbeats('reader', way, ref)).toEqual(['NO_AUTH', 'NO_AUTH']);
    await guarded.setPolicy(ANYONE_MAY_WRITE);
    for (const { ref } of sessions) {
      expect(await heartbeats('anyone', way, ref)).toEqual(['NO_AUTH', 'NO_AUTH']);
      expect(await heartbeats('app', way, ref)).toEqual([60_000, 60_000]);
    }
  },
);

it.each([60_000, 60_001])(
  'an anonymous session of %i ms is kept alive only while anyone may write',
  async (timeoutMs) => {
    await guarded.setPolicy(ANYONE_MAY_WRITE);
    const sessions = [await openSession(sessionsOf('anyone'), timeoutMs), await openOnStream('anyone', timeoutMs)];
    for (const { ref } of sessions) expect(await heartbeats('anyone', 'gRPC', ref)).toEqual([60_000, 60_000]);
    await guarded.setPolicy(ANYONE_MAY_WRITE.replace(/admin(?=\] }\n$)/, 'read'));
    for (const { ref } of sessions) expect(await heartbeats('anyone', 'gRPC', ref)).toEqual(['NO_AUTH', 'NO_AUTH']);
  },
);

it("an attached session's next ping is refused once its caller has lost its grants", async () => {
  const { ref: session } = await openSession(sessionsOf('app'), 60_000);
  const stream = await StreamClient.open(guarded.as('app'), { session, attachment: 1n });
  await guarded.setPolicy(POLICY.replace(APP_GRANT, ''));
  stream.ping();
  await until('a response', () => stream.closed || stream.pong > 0n);
  expect([stream.goodbye?.code, stream.pong]).toEqual(['NO_AUTH', 0n]);
});

it('every server knows who opened a session, even after a restart and a leader change', async () => {
  await using own = new Cleanup();
  const cluster = await startCluster(own, 3, { auth: { policyFile: await fileWith(own, ANYONE_MAY_WRITE) } });
  const at = (id: number, token?: string) =>
    createClient(SessionService, transportOf(own, cluster.server(id).address.port, 'gRPC', token));
  const { leaderId } = cluster;
  const named = await openSession(at(leaderId, tokenOf('app')), 120_000);
  const anonymous = await openSession(at(leaderId), 120_000);
  await cluster.stop([leaderId]);
  await cluster.untilUp(cluster.ids.filter((id) => id !== leaderId));
  await cluster.serve([leaderId]);
  for (const id of cluster.ids) {
    await expect(at(id).keepAlive({ session: named.ref })).rejects.toThrow(/NO_AUTH: .* opened by a named caller/);
    expect(await at(id).keepAlive({ session: anonymous.ref })).toMatchObject({ timeoutMs: 120_000 });
  }
});

it.each([
  ['all its grants', ''],
  ['the right to write', APP_GRANT.replace(', write', '')],
])('an SDK client that has lost %s keeps its session if the policy is fixed in time', async (_name, grant) => {
  await using own = new Cleanup();
  const { baseUrl, setPolicy, events } = await startGuarded(own);
  await using client = createSdkClient({ endpoints: [baseUrl], credentials: { token: tokenOf('app') } });
  const session = await client.session({ timeoutMs: 120_000 });
  await session.create('/top/app/held', '', { mode: 'ephemeral' });
  // Revoking the token makes the client reattach long before its next ping is due.
  await setPolicy(POLICY.replace(hashOf(tokenOf('app')), hashOf('another')));
  await setPolicy(POLICY.replace(APP_GRANT, grant));
  await until('a refusal', () =>
    events('audit').some((line) => line['method'] === 'Attach' && line['code'] === 'NO_AUTH'),
  );
  await setPolicy(POLICY);
  await until('the session to reattach', () => session.state === 'connected');
  expect((await session.exists('/top/app/held'))?.ephemeralOwner).toBe(session.id);
});
