import { once } from 'node:events';
import { createServer } from 'node:http2';
import { connect, type AddressInfo } from 'node:net';
import { SessionService } from '@zkl/protocol';
import { expect, it, onTestFinished } from 'vitest';
import type { StreamEnd } from '../channel/channel.js';
import { Call } from '../connection/call.js';
import { Http2Connection } from './http2-connection.js';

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
