import { getEventListeners } from 'node:events';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { makeError } from '../base/api/zkl-error.ts';
import type { Client } from '../client/api/client.ts';
import { INTERNALS } from '../client/internals.ts';
import { fakeInternals } from '../testing/fake-internals.ts';
import type { Caller } from '../engine/caller.ts';
import { drainOf } from './internal/internals-of.ts';
import { acquireLease, renewLease } from './lease.ts';

const ROUND_TRIP_MS = 300;
const HELD = { acquired: true, lease: 'secret', token: 7n, validMs: 500 };
const QUEUED = { lease: 'secret', holder: { token: 6n, data: new TextEncoder().encode('other') } };

interface Call {
  readonly method: { readonly name: string };
  request(): object;
  result(reply: unknown): unknown;
}

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** A client whose calls get these replies in order, each after its `replyMs` or a round trip. */
function clientWith(...replies: object[]) {
  const sent: object[] = [];
  const read = async (call: Call): Promise<unknown> => {
    sent.push({ method: call.method.name, ...call.request() });
    const reply: { replyMs?: number } | undefined = replies.shift();
    await new Promise((resolve) => setTimeout(resolve, reply?.replyMs ?? ROUND_TRIP_MS));
    if (reply instanceof Error) throw reply;
    return call.result(reply);
  };
  const clusterAccess = { read, options: { timeoutMs: 10_000, attemptTimeoutMs: 2_000 } };
  const handover = { untilWatchesCatchUp: () => undefined };
  const caller = { clusterAccess, handover, root: '', rooted: (path: string) => path } as unknown as Caller;
  return { client: { [INTERNALS]: fakeInternals({ caller }) } as unknown as Client, sent };
}

/** The result or the error of a call. */
async function outcomeOf(call: Promise<unknown>): Promise<unknown> {
  const outcome = call.catch((error: unknown) => error);
  await vi.runAllTimersAsync();
  return outcome;
}

it('the validity of a lease counts from when the successful request was sent', async () => {
  const { client } = clientWith(QUEUED, HELD);
  const sentAtMs = performance.now() + ROUND_TRIP_MS;
  const held = await outcomeOf(acquireLease(client, '/a', { ttlMs: 500, waitMs: Infinity }));
  expect(held).toEqual({ acquired: true, lease: 'secret', token: 7n, validUntilMs: sentAtMs + 500 });
});

it('the validity of a renewal counts from when it was sent', async () => {
  vi.advanceTimersByTime(1_000);
  const sentAtMs = performance.now();
  expect(await outcomeOf(renewLease(clientWith(HELD).client, 'secret'))).toMatchObject({
    validUntilMs: sentAtMs + 500,
  });
});

it.each([
  ['SESSION_EXPIRED', 'LOCK_LOST'],
  ['AUTH_FAILED', 'LOCK_LOST'],
  ['TIMEOUT', 'TIMEOUT'],
])('a renewal that fails with %s reports %s', async (code, reported) => {
  const { client } = clientWith(makeError({ code, message: 'Failed', outcome: 'rejected' }));
  expect(await outcomeOf(renewLease(client, 'secret'))).toMatchObject({ code: reported });
});

it('a waiter holds nothing at the end of its wait, and leaves the queue', async () => {
  const { client, sent } = clientWith(QUEUED, QUEUED);
  const refused = await outcomeOf(acquireLease(client, '/a', { ttlMs: 500, waitMs: 2 * ROUND_TRIP_MS }));
  expect(refused).toEqual({ acquired: false, holder: { token: 6n, data: 'other' } });
  expect(sent).toMatchObject([{ waitMs: 0 }, { waitMs: ROUND_TRIP_MS }, { method: 'Release', lease: 'secret' }]);
});

it('a lease that is granted after an abort is released', async () => {
  const { client, sent } = clientWith(HELD);
  const abort = new AbortController();
  const acquiring = acquireLease(client, '/a', { ttlMs: 500, signal: abort.signal });
  abort.abort();
  expect(await outcomeOf(acquiring)).toBe(abort.signal.reason);
  expect(sent).toMatchObject([{ method: 'Acquire' }, { method: 'Release', lease: 'secret' }]);
});

it('two acquisitions have different ids, or the server would grant both the same lease', async () => {
  const { client, sent } = clientWith(HELD, HELD);
  await outcomeOf(acquireLease(client, '/a', { ttlMs: 500 }));
  await outcomeOf(acquireLease(client, '/a', { ttlMs: 500 }));
  expect(sent[0]).not.toEqual(sent[1]);
});

it('a refusal has no holder if that has just left, and nothing to release', async () => {
  const { client, sent } = clientWith({ lease: '' });
  expect(await outcomeOf(acquireLease(client, '/a', { ttlMs: 500 }))).toEqual({ acquired: false, holder: undefined });
  expect(sent).toHaveLength(1);
});

it('a refused waiter has left the queue and its signal when the call resolves', async () => {
  const [startMs, { signal }] = [performance.now(), new AbortController()];
  const acquiring = acquireLease(clientWith(QUEUED).client, '/a', { ttlMs: 500, waitMs: 1, signal });
  expect(await outcomeOf(acquiring.then(() => performance.now() - startMs))).toBe(2 * ROUND_TRIP_MS);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

it.each([
  { waitingCall: 'has ended', replyMs: ROUND_TRIP_MS, calls: 'Acquire Acquire Release Release' },
  { waitingCall: 'has joined again', replyMs: 2_000, calls: 'Acquire Acquire Release Acquire Release Release' },
])('an aborted waiter withdraws its entry if the waiting call $waitingCall', async ({ replyMs, calls }) => {
  const { client, sent } = clientWith(QUEUED, { ...QUEUED, replyMs }, {}, QUEUED);
  const abort = new AbortController();
  setTimeout(() => abort.abort(), ROUND_TRIP_MS + 1);
  await outcomeOf(acquireLease(client, '/a', { ttlMs: 500, waitMs: Infinity, signal: abort.signal }));
  expect(sent).toMatchObject(calls.split(' ').map((method) => ({ method })));
});

it('a closing client stays open until its waiter has left the queue, and no longer', async () => {
  const { client } = clientWith(QUEUED, QUEUED);
  const startMs = performance.now();
  acquireLease(client, '/a', { ttlMs: 500, waitMs: Infinity }).catch(() => undefined);
  await vi.advanceTimersByTimeAsync(ROUND_TRIP_MS + 1);
  const closing = drainOf(client).close();
  expect(await outcomeOf(closing.then(() => performance.now() - startMs))).toBe(3 * ROUND_TRIP_MS);
});
