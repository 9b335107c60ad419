import { createClient, type Client, type Transport } from '@connectrpc/connect';
import { createConnectTransport, createGrpcWebTransport } from '@connectrpc/connect-node';
import { SessionService, type AttachHello, type AttachResponse } from '@zkl/protocol';
import { appendOperation, appendWrite, ByteWriter, decodeReplies, type Reply, type StreamOperation } from '@zkl/wire';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cleanup } from '../../support/cleanup.ts';
import { startServer } from '../../support/cluster.ts';
import { until } from '../../support/until.ts';
import { connectTo } from '../clients.ts';
import { openSession } from '../stream-client.ts';

const cleanup = new Cleanup();
let baseUrl = '';
beforeAll(async () => {
  ({ baseUrl } = await startServer(cleanup));
});
afterAll(() => cleanup[Symbol.asyncDispose]());

const HELLO = { layout: 1 };

/** Encodes two operations: a create of `path` with the given write id, and a read of it. */
function createAndRead(path: string, clientId: string, requestId: number): Uint8Array {
  const writer = new ByteWriter();
  const writeId = { clientId, requestId, answeredThrough: requestId - 1 };
  appendWrite({ kind: 'create', path, data: null, mode: 'persistent' }, { writeId, ordered: true }, writer);
  appendOperation({ kind: 'read', query: { kind: 'get', path } }, writer);
  return writer.content();
}

function operations(...all: StreamOperation[]): Uint8Array {
  const writer = new ByteWriter();
  for (const operation of all) appendOperation(operation, writer);
  return writer.content();
}

const repliesIn = (responses: readonly AttachResponse[]): Reply[] =>
  responses.flatMap(({ replies }) => decodeReplies(replies) ?? []);

const WAYS: readonly (readonly [string, () => Transport])[] = [
  ['plain gRPC', () => connectTo(cleanup, baseUrl)],
  ['Connect over HTTP/1.1', () => createConnectTransport({ baseUrl, httpVersion: '1.1' })],
  ['gRPC-Web', () => createGrpcWebTransport({ baseUrl, httpVersion: '1.1' })],
];

describe.each(WAYS)('the Exchange RPC over %s', (way, transport) => {
  const client = (): Client<typeof SessionService> => createClient(SessionService, transport());
  const exchange = async (request: Parameters<Client<typeof SessionService>['exchange']>[0]) => {
    const responses: AttachResponse[] = [];
    for await (const response of client().exchange(request)) responses.push(response);
    return responses;
  };

  it('an Exchange call is answered like a session stream and ends, and the next call continues the request ids', async () => {
    const [path, clientId] = [`/x${WAYS.findIndex(([name]) => name === way)}`, `client-${way.length}`];
    for (const requestId of [1, 2]) {
      const responses = await exchange({
        hello: HELLO,
        operations: createAndRead(`${path}-${requestId}`, clientId, requestId),
      });
      expect(responses[0]?.welcome).toMatchObject({ layout: 1, valueBytesMax: 1_048_576 });
      expect(repliesIn(responses).map(({ kind }) => kind)).toEqual(['created', 'node']);
    }
    // A retry of the same exchange is not applied again.
    const again = await exchange({ hello: HELLO, operations: createAndRead(`${path}-2`, clientId, 2) });
    expect(repliesIn(again)[0]).toMatchObject({ kind: 'created' });
  });

  it("an Exchange call attaches to a session only with the session's secret", async () => {
    const session = await openSession(client(), 5_000);
    const hello = { ...HELLO, session: session.ref, attachment: 1n };
    const [welcome] = await exchange({ hello });
    expect(welcome?.welcome?.timeoutMs).toBe(5_000);
    const stranger = { ...session.ref, secret: new Uint8Array(16) };
    const refused = await exchange({ hello: { ...hello, session: stranger } as Partial<AttachHello> as AttachHello });
    expect(refused.at(-1)?.goodbye?.code).toBe('AUTH_FAILED');
  });

  it('an Exchange call with the flag `stay` remains open and delivers watch events', async () => {
    const path = `/watched-${WAYS.findIndex(([name]) => name === way)}`;
    const events: string[] = [];
    const replies: Reply[] = [];
    const controller = new AbortController();
    const watch = operations({ kind: 'watch', watch: { id: 1, path, scope: 'node' } });
    const staying = (async () => {
      const answers = client().exchange({ hello: HELLO, operations: watch, stay: true }, { signal: controller.signal });
      for await (const answer of answers) {
        replies.push(...repliesIn([answer]));
        for (const batch of answer.events) events.push(...batch.events.map((event) => event.path));
      }
    })().catch(() => undefined);
    await until('the watch stands', () => replies.length > 0);
    await exchange({ hello: HELLO, operations: createAndRead(path, `watcher-${way.length}`, 1) });
    await until('an event', () => events.length > 0);
    expect(events).toEqual([path]);
    controller.abort();
    await staying;
  });

  it('an Exchange call without its handshake message is rejected', async () => {
    const refused = await exchange({ operations: operations({ kind: 'sync' }) });
    expect(refused.at(-1)?.goodbye?.code).toBe('MARSHALLING_ERROR');
  });
});

it('an Exchange response asks proxies not to buffer it', async () => {
  const response = await fetch(`${baseUrl}/zkl.v1.SessionService/Exchange`, {
    method: 'POST',
    headers: { 'content-type': 'application/connect+proto' },
    body: new Uint8Array(5),
  });
  expect(response.headers.get('x-accel-buffering')).toBe('no');
  await response.arrayBuffer();
});
