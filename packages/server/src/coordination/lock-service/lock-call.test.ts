import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { rejected } from '../../base/errors/request-failure.ts';
import type { Permit } from '../../security/auth/permit.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { permitFor } from '../../testing/test-permit.ts';
import { Acquisition } from './acquisition.ts';
import { LockCall, type LockError } from './lock-call.ts';

let server: TestCoordination;

function callOf(permit?: Permit): LockCall {
  const client = { permit, owner: server.owners.of(undefined) };
  return new LockCall({ ...server.coordination.streams, requestTimeoutMs: 5_000 }, 'Acquire', () => client, 2_000);
}

const acquire = (id: string, call = callOf()) =>
  new Acquisition(call, {
    path: '/l',
    id,
    ttlMs: 2_000,
    waitMs: 1_200,
    keepPlace: false,
    data: new Uint8Array(),
  }).run();

beforeEach(async () => {
  vi.useFakeTimers();
  server = new TestCoordination().become('leading');
  await acquire('holder');
});
afterEach(() => void vi.useRealTimers());

it.each<[string, (call: LockCall) => unknown, number, string]>([
  ['the client leaves', (call) => call.cancel(), 0, 'CANCELLED'],
  ['the server stops', () => server.replica.view.stop(), 0, 'SHUTTING_DOWN'],
  ['heartbeats are refused', () => server.coordination.toucher.stop(), 500, 'THROTTLED'],
  ['heartbeats are not confirmed', () => (server.isManual = true), 1_000, 'NO_LEADER'],
  ['requests are at their limit', () => (server.owners.max.requests = 0), 500, 'THROTTLED'],
  ['watches are at their limit', () => (server.owners.max.watches = 0), 510, 'TOO_MANY_WATCHES'],
  ['its time is over', () => undefined, 1_200, 'acquired: false'],
])('a wait ends, and releases what it holds, when %s', async (_, act, ms, expected) => {
  const call = callOf();
  let outcome = 'waiting';
  acquire('waiter', call).then(
    ({ acquired }) => (outcome = `acquired: ${acquired}`),
    (error: LockError) => (outcome = error.failure.code),
  );
  await vi.advanceTimersByTimeAsync(0);
  expect([outcome, server.coordination.counts.watches]).toEqual(['waiting', 1]);
  act(call);
  await vi.advanceTimersByTimeAsync(ms);
  expect([outcome, server.coordination.counts.watches, server.charged]).toEqual([expected, 0, ['sessions']]);
});

it('proposes no write that is not admitted, and none after its deadline', async () => {
  const call = callOf();
  await expect(call.write({ kind: 'sessionAttach' }, { epoch: 1, counter: 1 })).rejects.toThrow('UNIMPLEMENTED');
  vi.advanceTimersByTime(1_900);
  await expect(acquire('late', call)).rejects.toThrow('REQUEST_TIMEOUT');
  expect(server.replica.state.appliedZxid.counter).toBe(2);
});

it('sends no heartbeat for a session that has ended, or that the caller may not keep alive', async () => {
  const { permit } = permitFor('/l');
  const check = vi.spyOn(permit, 'checkHeartbeat').mockReturnValue(rejected('NO_AUTH'));
  expect(await callOf(permit).heartbeat({ epoch: 1, counter: 2 })).toBeUndefined();
  await expect(callOf(permit).heartbeat({ epoch: 1, counter: 1 })).rejects.toThrow('NO_AUTH');
  expect(check.mock.calls).toEqual([['Acquire', 2_000]]);
});
