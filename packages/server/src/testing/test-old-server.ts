import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { EMPTY_HANDSHAKE_HOOKS } from '../peer/connection/empty-handshake-hooks.ts';
import { FrameSocket } from '../peer/connection/frame-socket.ts';
import { acceptHandshake, afterMagic, PEER_PROTOCOL_VERSIONS } from '../peer/connection/handshake.ts';
import { INCARNATION_BYTES } from '../peer/messages/handshake-codec.ts';
import type { HandshakeInfo } from '../peer/messages/handshake-info.ts';
import { peerErrorOf } from '../peer/peer-error.ts';

/** What a server reports in the peer handshake, or what it does instead of responding. */
export type ProbeResponse = Partial<HandshakeInfo> | ((socket: Socket) => unknown);

/** A proxy in front of a stopped server. Unlike a closed port, no other test can take it. */
export const STOPPED: ProbeResponse = (socket) => socket.end();
export const WITH_DATA: ProbeResponse = { empty: false };

const listeners: Server[] = [];

export async function stopOldServers(): Promise<void> {
  for (const listener of listeners.splice(0)) await once(listener.close(), 'close');
}

/** Answers the probes of a restore as server 2, until `stopOldServers` is called. */
export async function startOldServer(response: ProbeResponse): Promise<{ address: string; response: ProbeResponse }> {
  const listener = createServer((socket) => {
    socket.on('error', () => undefined);
    socket.once('data', (head: Buffer) => void respond(socket, head, server.response));
  });
  await once(listener.listen(0, '127.0.0.1'), 'listening');
  listeners.push(listener);
  const server = { address: `127.0.0.1:${(listener.address() as AddressInfo).port}`, response };
  return server;
}

async function respond(socket: Socket, head: Buffer, response: ProbeResponse): Promise<unknown> {
  if (typeof response === 'function') return response(socket);
  const frames = new FrameSocket(socket, { frameBytesMax: 65_536, bufferedBytesMax: 65_536 }, afterMagic(head));
  const info = { ...EMPTY_HANDSHAKE_HOOKS.localInfo(1, false), logRecovered: true, ...response };
  return acceptHandshake(frames, {
    id: 2,
    clusterId: 'zkl',
    secret: '',
    versions: PEER_PROTOCOL_VERSIONS,
    incarnation: Buffer.alloc(INCARNATION_BYTES),
    isMember: () => false,
    hooks: { ...EMPTY_HANDSHAKE_HOOKS, localInfo: () => info },
  }).catch((error: unknown) => frames.refuse(peerErrorOf(error, 'MALFORMED_FRAME')));
}
