/** One instance of the service. It accepts requests for any room. */
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { createClient } from '@zkl/client-sdk';
import { WebSocketServer, type WebSocket } from 'ws';
import { Connections } from './connections.ts';
import { checkRequest, InvalidRequest } from './protocol.ts';
import type { Frame, Reply, Request } from './protocol.ts';
import { Room } from './room.ts';
import { createRouter } from './router.ts';
import { Store } from './store.ts';

const { HOST = '127.0.0.1', PORT = 0, CHROOT } = process.env;
const { IDLE_MS = 30_000, SAVE_MS = 0 } = process.env;

/** ws would buffer without a limit for a client that has stopped reading. */
const UNREAD_BYTES_MAX = 8_000_000;

// In a deploy all rooms save at once, which can outlast the default of 5 s.
const client = createClient({ chroot: CHROOT, drainTimeoutMs: 50_000 });
const store = new Store(client, Number(SAVE_MS));
const peers = new Connections();
const server = new WebSocketServer({
  host: HOST,
  port: Number(PORT),
  maxPayload: 4_096,
});
await once(server, 'listening');
const hostInUrl = HOST.includes(':') ? `[${HOST}]` : HOST;
const address = `ws://${hostInUrl}:${(server.address() as AddressInfo).port}`;

const route = createRouter<Room>(client, address, async (name, held, serve) => {
  const room = new Room(held, await store.load(name, held.token));
  serve(room);
  try {
    await room.run((all) => store.save(name, all, held.token), Number(IDLE_MS));
  } catch (error) {
    console.error('cannot save the room %j: %s', name, String(error));
    throw error;
  }
});

async function handle(request: Request): Promise<Reply> {
  const found = await route(request.room, request.isForwarded === true);
  if (typeof found === 'string')
    return await peers.send(found, { ...request, isForwarded: true });
  const position = await found.post(request);
  const texts = found.texts(request.after ?? position, position);
  return { position, texts, owner: address, token: String(found.token) };
}

async function onFrame(socket: WebSocket, data: Buffer): Promise<void> {
  const { call, body } = JSON.parse(String(data)) as Frame<unknown>;
  let reply: Reply;
  try {
    reply = await handle(checkRequest(body));
  } catch (error) {
    const canRetry = !(error instanceof InvalidRequest);
    reply = { error: (error as Error).message, canRetry };
  }
  // A burst can reach the limit too, so a client first gets short replies.
  const excessBytes = socket.bufferedAmount - UNREAD_BYTES_MAX;
  if (excessBytes > 0) reply = { error: 'unread replies', canRetry: true };
  if (excessBytes > 1_000_000) socket.terminate();
  else socket.send(JSON.stringify({ call, body: reply }));
}

server.on('connection', (socket, upgrade) => {
  // The socket of a machine that has died would stay open for ever.
  upgrade.socket.setKeepAlive(true, 30_000);
  socket.on('error', () => undefined); // ws closes the socket
  socket.on('message', (data: Buffer) => {
    onFrame(socket, data).catch(() => socket.close(1007, 'invalid JSON'));
  });
});

const stopping = new Promise((resolve) => {
  process.on('SIGTERM', resolve).on('SIGINT', resolve);
});
console.log(address);
await stopping;

// Waiting for the server would keep the rooms locked behind a closed port.
server.close();
// Each room saves and acknowledges what it has accepted, and is then released.
// If one has not finished in time, this throws, and the exit code is 1.
await route.close();
peers.close();
for (const socket of server.clients) socket.close(1001, 'shutting down');
// A client that has died would delay the exit by 30 s.
setTimeout(() => {
  for (const socket of server.clients) socket.terminate();
}, 1_000).unref();
