// Who may keep a session alive. All callers here know the session's secret.
import { createHash } from 'node:crypto';
import { createClient } from '@connectrpc/connect';
import { SessionService, type SessionRef } from '@zkl/protocol';
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { openSession, StreamClient } from '../edge/stream-client.js';
import { Cleanup } from '../support/cleanup.js';
import { until } from '../support/until.js';
import { APP_GRANT, codeOf, exchange, POLICY, startGuarded, STREAM_WAYS, type Guarded, type Way } from './support.js';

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
  return { ref: { $typeName: 'zkl.v1.SessionRef', sessionId, secret }, timeoutMs: reply.timeoutMs };
}

it.each(STREAM_WAYS)("keeps a named caller's session only for a named writer, by %s", async (way) => {
  const sessions = [await openSession(sessionsOf('app', way), 60_000), await openOnStream('app', 60_000)];
  expect(sessions.map(({ timeoutMs }) => timeoutMs)).toEqual([60_000, 60_000]);
  for (const { ref } of sessions) expect(await heartbeats('reader', way, ref)).toEqual(['NO_AUTH', 'NO_AUTH']);
  await guarded.setPolicy(ANYONE_MAY_WRITE);
  for (const { ref } of sessions) {
    expect(await heartbeats('anyone', way, ref)).toEqual(['NO_AUTH', 'NO_AUTH']);
    expect(await heartbeats('app', way, ref)).toEqual([60_000, 60_000]);
  }
});

it.each([60_000, 60_001])('keeps an anonymous session of %i ms while anyone may write', async (timeoutMs) => {
  await guarded.setPolicy(ANYONE_MAY_WRITE);
  const sessions = [await openSession(sessionsOf('anyone'), timeoutMs), await openOnStream('anyone', timeoutMs)];
  for (const { ref } of sessions) expect(await heartbeats('anyone', 'gRPC', ref)).toEqual([60_000, 60_000]);
  await guarded.setPolicy(ANYONE_MAY_WRITE.replace(/admin(?=\] }\n$)/, 'read'));
  for (const { ref } of sessions) expect(await heartbeats('anyone', 'gRPC', ref)).toEqual(['NO_AUTH', 'NO_AUTH']);
});

it('refuses the next ping of an attached session whose caller has lost its grants', async () => {
  const { ref: session } = await openSession(sessionsOf('app'), 60_000);
  const stream = await StreamClient.open(guarded.as('app'), { session, attachment: 1n });
  await guarded.setPolicy(POLICY.replace(APP_GRANT, ''));
  stream.ping();
  await until('a response', () => stream.closed || stream.pong > 0n);
  expect([stream.goodbye?.code, stream.pong]).toEqual(['NO_AUTH', 0n]);
});
