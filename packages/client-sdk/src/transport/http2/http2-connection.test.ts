import { executionAsyncResource } from 'node:async_hooks';
import { once } from 'node:events';
import http2, { createServer } from 'node:http2';
import { connect, type AddressInfo } from 'node:net';
import { SessionService } from '@zkl/protocol';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { StreamEnd } from '../channel/channel.ts';
import { Call } from '../connection/call.ts';
import { Http2Connection } from './http2-connection.ts';

it('ends a stream whose connection falls silent after GOAWAY', async () => {
  const server = createServer().on('stream', (stream) => {
    stream.on('error', () => undefined);
    stream.session!.on('error', () => undefined).goaway();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const { port } = server.address() as AddressInfo;

  const seen: string[] = [];
  const end = await new Promise<StreamEnd>((onEnd) => {
    const nothing = () => undefined;
    const call = new Call(SessionService.method.attach, { onMessage: nothing, onDrain: nothing, onEnd });
    const connection = new Http2Connection(
      connect(port, '127.0.0.1'),
      { url: `http://127.0.0.1:${port}`, messageBytesMax: 1_000 },
      {
        onConnected: nothing,
        onReady: () => connection.start(call),
        onGoing: () => seen.push('GOAWAY'),
        onAlive: nothing,
        onTransfer: nothing,
        onClosed: nothing,
      },
      50,
    );
  });
  expect(seen).toEqual(['GOAWAY']);
  expect(end).toMatchObject({ kind: 'lost', sent: true, cause: { message: 'The server fell silent after GOAWAY' } });
});

it.for(['ended', 'garbled', 'cancelled', 'destroyed'])(
  'leaves the callback of nghttp2 before it closes a stream that is %s',
  async (how) => {
    const server = createServer().on('stream', (stream: http2.ServerHttp2Stream) => {
      stream.on('error', () => undefined);
      stream.respond({ ':status': 200, 'content-type': 'application/grpc', 'grpc-status': '0' });
      stream.end(Uint8Array.of(how === 'garbled' ? 1 : 0, 0, 0, 0, 0));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => void server.close());
    const { port } = server.address() as AddressInfo;
    const sessions = vi.spyOn(http2, 'connect');
    onTestFinished(() => sessions.mockRestore());

    const nothing = () => undefined;
    const onMessage = () => {
      if (how === 'cancelled') call.close();
      if (how === 'destroyed') connection.destroy();
    };
    const call = new Call(SessionService.method.attach, { onMessage, onDrain: nothing, onEnd: nothing });
    const connection = new Http2Connection(
      connect(port, '127.0.0.1'),
      { url: `http://127.0.0.1:${port}`, messageBytesMax: 1_000 },
      {
        onConnected: nothing,
        onReady: nothing,
        onGoing: nothing,
        onAlive: nothing,
        onTransfer: nothing,
        onClosed: nothing,
      },
    );
    onTestFinished(() => connection.destroy());
    const session = sessions.mock.results[0]!.value as http2.ClientHttp2Session;
    await once(session, 'remoteSettings');
    const streams = vi.spyOn(session, 'request');
    connection.start(call);

    // Node.js emits 'aborted' synchronously when it closes a stream that is still writable.
    const stream = streams.mock.results[0]!.value as http2.ClientHttp2Stream;
    const closedIn = await new Promise((resolve) => {
      stream.on('aborted', () => resolve(executionAsyncResource().constructor.name));
    });
    expect(closedIn).toBe('Immediate');
  },
);
