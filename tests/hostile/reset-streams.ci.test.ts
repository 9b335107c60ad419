/**
 * Node.js reports a new HTTP/2 stream one tick after its headers. If the client has cancelled the
 * call in the same packet, the stream is already closed by then, and responding to it throws.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import { createClient } from '@zkl/client-sdk';
import { expect, test } from 'vitest';
import { Cleanup } from '../support/cleanup.ts';
import { startServer } from '../support/cluster.ts';
import { END_HEADERS, frame, grpcHeaders, HEADERS, OPENING, PING, RST_STREAM } from './http2-frames.ts';

const CANCEL = 8;
const INTERNAL_ERROR = 2;
const PING_DATA = Buffer.from('are-you?');

test('a call that is cancelled in the first packet of its connection does not crash the server', async () => {
  await using cleanup = new Cleanup();
  const { server, baseUrl } = await startServer(cleanup);
  const thrown: unknown[] = [];
  const onThrown = (error: unknown): number => thrown.push(error);
  process.on('uncaughtException', onThrown);
  cleanup.add(() => void process.off('uncaughtException', onThrown));

  const methods = ['WatchService/Watch', 'SessionService/Attach', 'SessionService/Exchange', 'ZnodeService/Get'];
  const types = ['application/grpc', 'application/grpc+json', 'application/connect+proto', 'application/json'];
  for (const method of methods) {
    for (const type of types) {
      for (const code of [0, CANCEL, INTERNAL_ERROR]) {
        const socket = connect(server.address.port, '127.0.0.1');
        cleanup.add(() => void socket.destroy());
        const headers = frame(HEADERS, END_HEADERS, 1, grpcHeaders(`/zkl.v1.${method}`, type));
        const reset = frame(RST_STREAM, 0, 1, Buffer.from([0, 0, 0, code]));
        socket.write(Buffer.concat([OPENING, headers, reset, frame(PING, 0, 0, PING_DATA)]));
        let received = Buffer.alloc(0);
        socket.on('data', (chunk: Buffer) => (received = Buffer.concat([received, chunk])));
        while (!received.includes(PING_DATA)) await once(socket, 'data');
        socket.destroy();
      }
    }
  }

  await using client = createClient({ endpoints: [baseUrl] });
  await client.create('/alive');
  expect(thrown).toEqual([]);
});
