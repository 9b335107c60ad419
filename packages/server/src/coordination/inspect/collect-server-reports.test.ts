import { ClientsState } from '@zkl/protocol';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { zxidToBigint } from '../../base/zxid-codec.ts';
import { TestCoordination } from '../../testing/test-coordination.ts';
import { TestStream } from '../../testing/test-stream.ts';
import { ownerUsage } from './owner-usage.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const { COMPLETE, PARTIAL, NO_RESPONSE } = ClientsState;
const FULL_RESPONSE = { sessions: [{}, { expiresInMs: 7 }], clients: { state: PARTIAL } };

it.each([
  ['responds', true, 3, FULL_RESPONSE, [2, PARTIAL, { expiresInMs: 7 }]],
  ['knows nothing', true, 3, { sessions: [] }, [2, NO_RESPONSE, { code: 'NO_LEADER' }]],
  ['is silent', true, 3, undefined, [1, NO_RESPONSE, { outcome: 'unknown' }]],
  ['is disconnected', false, 3, FULL_RESPONSE, [1, NO_RESPONSE, { code: 'NO_LEADER' }]],
  ['has never connected', false, 0, FULL_RESPONSE, [1, NO_RESPONSE, { code: 'NO_LEADER' }]],
])('a follower reports a leader that %s', async (_, connected, levelMax, response, expected) => {
  const server = new TestCoordination().become('following');
  const { levels, transport } = server.replica;
  const self = levels.allMembers[0]!;
  const leader = { ...self, id: 2, connected, levelMax };
  Object.defineProperties(levels, { members: { value: [leader] }, allMembers: { value: [self, leader] } });
  transport.sendControl = (_to, { value }) =>
    response && server.fromPeer('queryResponse', { ...(value as object), clients: undefined, ...response });
  const { inspection } = server.coordination;
  const calls = [
    inspection.queryAll({}),
    inspection.listClients(),
    inspection.endSession(server.openSession()),
  ] as const;
  await vi.advanceTimersByTimeAsync(2_000);
  const [responses, [own, other], ending] = await Promise.all(calls);
  expect([own?.state, responses.length, other?.state, ending]).toMatchObject([COMPLETE, ...expected]);
});

it('a query shows the client and the deadline of a session, and does not end it', async () => {
  const server = new TestCoordination().become('leading');
  const session = server.openSession();
  const { stream } = new TestStream(server).hello(session, { clientName: 'worker' });
  await vi.advanceTimersByTimeAsync(1);
  for (const connected of [true, false]) {
    const [response] = await server.coordination.inspection.queryAll({ sessionIds: [zxidToBigint(session), 5n] });
    const client = { name: 'worker', connected };
    expect(response).toMatchObject({ sessions: [{ expiresInMs: 4_000, ending: false, client }] });
    stream.end();
  }
});

it('owners are listed by their largest share, then by their requests, and at most 200', async () => {
  const server = new TestCoordination();
  const { streams, inspection } = server.coordination;
  const ownerAt = (address: string) => server.owners.named('', address);
  ownerAt('idle');
  ownerAt('refused').refusals = 1;
  ownerAt('earlier').counts.add(false, performance.now() - 60_000);
  ownerAt('small').add('watches', 10);
  ownerAt('large').add('watches', 30);
  const opened = server.apply({ kind: 'sessionOpen', timeoutMs: 1_000, secretHash: new Uint8Array(32) });
  streams.replicatedLimits.onOpenResult({ owner: ownerAt('only'), permit: undefined }, opened);
  const usage = ownerUsage(streams);
  expect(usage.map(({ address }) => address)).toEqual(['only', 'large', 'small', 'earlier', 'refused']);
  for (const length of [200, 201]) {
    inspection.usage = () => Array.from({ length }, () => usage[0]!);
    const [response] = await inspection.queryAll({ clients: true });
    expect([response?.clients?.state, response?.clients?.clients.length]).toEqual([
      length > 200 ? PARTIAL : COMPLETE,
      200,
    ]);
  }
});

it.each([
  [true, []],
  [false, [[3n, []]]],
])('a holder waits for what its own session reports, if the peer responds: %s', async (responds, ofUnknown) => {
  const server = new TestCoordination().become('leading');
  const { levels, transport } = server.replica;
  const [functions, handles] = [true, false].map((reportsWaits) => {
    const session = server.openSession();
    new TestStream(server).hello(session, { reportsWaits });
    return zxidToBigint(session);
  });
  await vi.advanceTimersByTimeAsync(1);
  Object.defineProperty(levels, 'members', { value: [{ ...levels.allMembers[0]!, id: 2 }] });
  transport.sendControl = (_to, { value }) =>
    responds && server.fromPeer('queryResponse', { ...(value as object), sessions: [], waits: [] });
  const { inspection } = server.coordination;
  inspection.waitReports.set(functions!, [{ path: '/own', tokens: [1n] }]);
  inspection.waitReports.set(handles!, [{ path: '/forged', tokens: [1n, 2n] }]);
  const holders = [functions!, handles!, 5n].map((sessionId, at) => ({ sessionId, czxid: BigInt(at + 1) }));
  const waits = inspection.waitsOf(holders);
  await vi.advanceTimersByTimeAsync(2_000);
  expect([...(await waits)]).toEqual([[1n, ['/own']], ...ofUnknown]);
});
