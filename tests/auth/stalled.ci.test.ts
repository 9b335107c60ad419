// Tests that requests stalled by their client do not keep other callers out.
import { createClient } from '@connectrpc/connect';
import { Consistency, SessionService, ZnodeService } from '@zkl/protocol';
import { afterAll, afterEach, beforeAll, expect, it } from 'vitest';
import { StreamClient } from '../server/stream-client.ts';
import { Cleanup } from '../support/cleanup.ts';
import { until } from '../support/until.ts';
import { codeOf, startGuarded, type Guarded } from './support.ts';

const LIMIT = 8;
const FUTURE = 1n << 60n;

const cleanup = new Cleanup();
let guarded: Guarded;
beforeAll(async () => void (guarded = await startGuarded(cleanup, { limits: { requestsInFlightMax: LIMIT } })));
afterEach(() => untilInFlight(0));
afterAll(() => cleanup[Symbol.asyncDispose]());

const untilInFlight = (count: number) =>
  until(`${count} requests in flight`, async () =>
    new RegExp(`^zkl_requests_in_flight\\S* ${count}$`, 'm').test(await guarded.metrics()),
  );
const write = () => codeOf(guarded.ops.set({ path: '/top', data: Buffer.alloc(1_000_000) }));

const session = { sessionId: FUTURE + 1n, secret: Buffer.of(1) };
const read = { consistency: Consistency.LOCAL, atLeastZxid: FUTURE };
it.each<[string, (signal: AbortSignal) => Promise<unknown>]>([
  ['a read', (signal) => createClient(ZnodeService, guarded.as('reader')).get({ path: '/', read }, { signal })],
  ['a heartbeat', (signal) => createClient(SessionService, guarded.as('anyone')).keepAlive({ session }, { signal })],
  ['a close', (signal) => createClient(SessionService, guarded.as('anyone')).close({ session }, { signal })],
])('a server at its limit evicts %s that waits for a future zxid', async (_name, call) => {
  const abort = new AbortController();
  const waiting = Array.from({ length: LIMIT }, () => codeOf(call(abort.signal)));
  await untilInFlight(LIMIT);
  expect([await write(), await Promise.race(waiting)]).toEqual(['OK', 'NOT_SYNCED']);
  await untilInFlight(LIMIT - 1);
  abort.abort();
});

it.each([
  ['a future zxid', { epoch: 1_000, counter: 1 }],
  ['its client to read', undefined],
])('a server at its limit evicts a stream that waits for %s', async (_name, atLeast) => {
  expect(await write()).toBe('OK');
  const stream = await StreamClient.open(guarded.as('reader'));
  stream.paused = true;
  const get = { kind: 'read', query: { kind: 'get', path: '/top' }, linearizable: false, atLeast } as const;
  for (let message = 0; message < 2 * LIMIT; message++) stream.operate(...Array.from({ length: 50 }, () => get));
  await untilInFlight(LIMIT);
  expect(await write()).toBe('OK');
  stream.resume();
  expect(await until('a goodbye', () => stream.goodbye?.code)).toBe('THROTTLED');
});
