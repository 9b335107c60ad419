import { createClient } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { ClusterService, SessionService, WatchScope, WatchService, ZnodeService } from '@zkl/protocol';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo, detailOf } from '../clients.ts';
import { StreamClient } from '../stream-client.ts';

const other = new Uint8Array(16).fill(0x9f);
/** A zxid far ahead of any that this server will reach. */
const SEEN_ELSEWHERE = (9n << 32n) + 5_000n;

const cleanup = new Cleanup();
let baseUrl = '';
let history: Uint8Array;

beforeAll(async () => {
  ({ baseUrl } = await startServer(cleanup));
  const cluster = createClient(ClusterService, connectTo(cleanup, baseUrl));
  history = await until('a history', async () => {
    const { history: named } = await cluster.listMembers({});
    return named.byteLength > 0 ? named : undefined;
  });
});
afterAll(() => cleanup[Symbol.asyncDispose]());

describe.each([
  ['plain gRPC', () => connectTo(cleanup, baseUrl)],
  ['Connect', () => createConnectTransport({ baseUrl, httpVersion: '2' })],
  ['Connect with JSON', () => createConnectTransport({ baseUrl, httpVersion: '2', useBinaryFormat: false })],
])('a client that expects another cluster UUID is rejected: %s', (_, transportOf) => {
  const refusal = { code: 'OTHER_HISTORY', retryable: true };

  it("a stream with another cluster UUID is rejected before the server waits for the client's last seen zxid", async () => {
    const stream = new StreamClient(transportOf(), { history: other, lastSeenZxid: SEEN_ELSEWHERE });
    cleanup.add(() => stream.kill());
    await until('the goodbye', () => stream.closed);
    expect(stream.goodbye).toMatchObject({ ...refusal, history });
    const own = await StreamClient.open(transportOf(), { history });
    cleanup.add(() => own.kill());
    expect(own.welcome?.header?.history).toEqual(history);
  });

  it('writes, reads, watches and heartbeats with another cluster UUID are rejected', async () => {
    const znodes = createClient(ZnodeService, transportOf());
    const writeId = { clientId: 'a-client', requestId: 1n };
    const read = { history: other, atLeastZxid: SEEN_ELSEWHERE };
    const session = { sessionId: 1n << 33n, secret: new Uint8Array(32) };
    const watched = async (): Promise<void> => {
      const request = { path: '/', scope: WatchScope.NODE, fromZxid: SEEN_ELSEWHERE, history: other };
      for await (const response of createClient(WatchService, transportOf()).watch(request)) void response;
    };
    for (const call of [
      () => znodes.create({ path: '/a', writeId: { ...writeId, history: other } }),
      () => znodes.get({ path: '/', read }),
      () => createClient(SessionService, transportOf()).keepAlive({ session, history: other }),
      watched,
    ]) {
      expect(await detailOf(call())).toMatchObject({ ...refusal, history });
    }
    expect((await znodes.exists({ path: '/a' })).stat).toBeUndefined();
    const { header } = await znodes.exists({ path: '/', read: { history } });
    expect(header?.history).toEqual(history);
  });
});

it('a malformed cluster UUID is rejected with BAD_ARGUMENTS', async () => {
  const znodes = createClient(ZnodeService, connectTo(cleanup, baseUrl));
  expect(await detailOf(znodes.get({ path: '/', read: { history: new Uint8Array(3) } }))).toMatchObject({
    code: 'BAD_ARGUMENTS',
    retryable: false,
  });
});
