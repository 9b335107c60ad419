import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { PEER_MAGIC } from '../../peer/frames/peer-magic.ts';
import { until } from '../../testing/test-port.ts';
import { listenSharedPort } from './shared-port.ts';

const PEER_START = Buffer.concat([PEER_MAGIC, Buffer.from([0x40])]);
const PEER_TLS_START = Buffer.concat([PEER_MAGIC, Buffer.from([0x16, 0x03])]);

/** A socket that has received `bytes`, and whose descriptor is in the reserve. */
function socketInReserve(bytes?: Buffer): Socket {
  const limit = Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))![1]);
  const socket = Object.assign(new PassThrough(), { _handle: { fd: limit - 20 }, setNoDelay() {}, setKeepAlive() {} });
  if (bytes !== undefined) socket.write(bytes);
  return socket as never;
}

it.for([
  ['with', PEER_TLS_START],
  ['without', PEER_START],
] as const)(
  'new connections replace a peer %s TLS only until it has authenticated',
  { tags: 'linux' },
  async ([, start]) => {
    let connect!: (socket: Socket) => void;
    const authentications: (() => void)[] = [];
    const port = await listenSharedPort({
      host: '127.0.0.1',
      port: 0,
      limits: {},
      listen: async (onConnection) => {
        connect = onConnection;
        return { address: { host: '127.0.0.1', port: 0 }, close() {} };
      },
      tls: {
        accept: (_role: unknown, _raw: Socket, _hello: Buffer, done: (result: object) => void) =>
          done({ secure: socketInReserve(PEER_START) }),
        isRequiredOf: () => false,
        cancel() {},
      } as never,
      onHttp() {},
      onPeer: (_socket, _head, onAuthenticated) => authentications.push(onAuthenticated),
    });
    onTestFinished(() => port.close({ graceMs: 0 }));
    const peers = [socketInReserve(start), socketInReserve(start)];
    for (const [at, peer] of peers.entries()) {
      connect(peer);
      await until(() => authentications.length > at);
    }
    authentications[0]!();
    for (let count = 0; count < 20; count++) connect(socketInReserve());
    expect(peers.map(({ destroyed }) => destroyed)).toEqual([false, true]);
  },
);
