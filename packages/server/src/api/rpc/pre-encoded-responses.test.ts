// Streaming calls through the Connect library on real sockets. Each test drives the handler.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { create, toBinary } from '@bufbuild/protobuf';
import {
  Code,
  ConnectError,
  createClient,
  createConnectRouter,
  createContextValues,
  type CallOptions,
} from '@connectrpc/connect';
import {
  compressionGzip,
  createConnectTransport,
  createGrpcWebTransport,
  universalRequestFromNodeRequest,
  universalResponseToNodeResponse,
} from '@connectrpc/connect-node';
import { WatchResponseSchema, WatchService } from '@zkl/protocol';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { deferred } from '../../base/deferred.ts';
import { frameOf } from '../grpc/grpc-body.ts';
import { throughConnect } from '../services/connect-stream.ts';
import { ENCODED_RESPONSES, EncodedResponses } from './pre-encoded-responses.ts';
import type { RpcStream } from './rpc-stream.ts';

function event(zxid: number, bytes = 0): Uint8Array {
  const batch = { zxid: BigInt(zxid), events: [{ path: '/app', data: new Uint8Array(bytes) }] };
  return frameOf(toBinary(WatchResponseSchema, create(WatchResponseSchema, { batch })));
}

async function watch(createTransport: typeof createConnectTransport, isJson: boolean, options: CallOptions = {}) {
  const opened = deferred<RpcStream>();
  const events = { onMessage: vi.fn(), onEnd: vi.fn(), onWritable: vi.fn(), onClose: vi.fn() };
  const open = (stream: RpcStream) => {
    stream.open(events);
    opened.resolve(stream);
  };
  const router = createConnectRouter({ acceptCompression: [compressionGzip], compressMinBytes: 0 });
  router.service(WatchService, { watch: (request, context) => throughConnect(open, [request], context) });
  const server = createServer((request, response) => {
    const responses = new EncodedResponses(request.headers['content-type']!, Infinity);
    const values = createContextValues().set(ENCODED_RESPONSES, responses);
    router.handlers[0]!(universalRequestFromNodeRequest(request, response, undefined, values))
      .then((answer) =>
        universalResponseToNodeResponse({ ...answer, body: responses.replaceIn(answer.body!) }, response),
      )
      .catch(() => response.destroy());
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');

  const baseUrl = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const compression = { sendCompression: compressionGzip, compressMinBytes: 0 };
  const transport = createTransport({ baseUrl, httpVersion: '1.1', useBinaryFormat: !isJson, ...compression });
  const messages = createClient(WatchService, transport).watch({ path: '/app' }, options)[Symbol.asyncIterator]();
  const read = () =>
    messages.next().then(
      ({ done, value }) => (done === true ? 'end' : Number(value.batch!.zxid)),
      (error: ConnectError) => Code[error.code],
    );
  const first = read();
  return { stream: await opened.promise, events, first, read };
}

describe.each([
  ['Connect', createConnectTransport, false],
  ['Connect with JSON', createConnectTransport, true],
  ['gRPC-Web', createGrpcWebTransport, false],
])('a streaming call over %s, whose client uses gzip,', (_, transport, isJson) => {
  describe.each([
    ['end', undefined],
    ['DataLoss', new ConnectError('the history is gone', Code.DataLoss)],
  ])('ends with "%s"', (status, error) => {
    it('after all of its responses', async () => {
      const { stream, events, first, read } = await watch(transport, isJson);
      stream.send(event(1));
      expect(await first).toBe(1);
      stream.send(event(2));
      stream.send(event(3, 40_000));
      stream.end(error);
      expect([await read(), await read(), await read()]).toEqual([2, 3, status]);
      expect(events.onClose).toHaveBeenCalledOnce();
    });

    it('without a response', async () => {
      const { stream, first } = await watch(transport, isJson);
      stream.end(error);
      expect(await first).toBe(status);
    });
  });

  it('closes its handler when the client cancels', async () => {
    const cancel = new AbortController();
    const { stream, events, first } = await watch(transport, isJson, { signal: cancel.signal });
    stream.send(event(1));
    await first;
    cancel.abort();
    await expect.poll(() => events.onClose, { interval: 1 }).toHaveBeenCalledOnce();
  });

  it('fails at its deadline', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    // With headers in place of `timeoutMs`, only the server has a timer.
    const headers = { 'connect-timeout-ms': '60000', 'grpc-timeout': '60S' };
    const { stream, events, first, read } = await watch(transport, isJson, { headers });
    stream.send(event(1));
    await first;
    vi.advanceTimersByTime(60_000);
    expect(await read()).toBe('DeadlineExceeded');
    expect(events.onClose).toHaveBeenCalledOnce();
  });

  it('is not writable while its client does not read', { tags: 'slow' }, async () => {
    const { stream, events, first, read } = await watch(transport, isJson);
    const frame = event(1, 300_000);
    let sent = 0;
    while (stream.writable && sent < 300) {
      stream.send(frame);
      sent++;
      for (let turn = 0; turn < 100 && !stream.writable; turn++) await nextTurn();
    }
    expect(stream.writable).toBe(false);
    events.onWritable.mockClear();
    expect(await first).toBe(1);
    while (--sent > 0) expect(await read()).toBe(1);
    await expect.poll(() => events.onWritable, { interval: 1 }).toHaveBeenCalled();
    expect(stream.writable).toBe(true);
  });
});

it('reports a response that cannot be converted to JSON in the status of the call', async () => {
  const { stream, events, first, read } = await watch(createConnectTransport, true);
  stream.send(event(1));
  await first;
  stream.send(frameOf(Uint8Array.of(0xff)));
  stream.end();
  expect(await read()).toBe('Internal');
  expect(events.onClose).toHaveBeenCalledOnce();
});
