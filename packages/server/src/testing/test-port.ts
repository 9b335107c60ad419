import { once } from 'node:events';
import { request as httpRequest, type IncomingMessage } from 'node:http';
import { connect as http2Connect, type ClientHttp2Session } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import {
  listenSharedPort,
  type ConnectionRefusal,
  type SharedPort,
  type SharedPortOptions,
} from '../api/port/shared-port.ts';
import type { PortLimits } from '../options/port-limits.ts';
import { until as poll } from './peer-cluster.ts';

const closers: (() => void | Promise<void>)[] = [];

/** Closes all ports and sockets that these helpers opened, in reverse order. */
export async function closeAll(): Promise<void> {
  for (const close of closers.splice(0).reverse()) await close();
}

export interface Opened {
  readonly port: SharedPort;
  readonly peers: { socket: Socket; head: Buffer }[];
  readonly refused: ConnectionRefusal[];
}

export async function open(limits: PortLimits = {}, onHttp?: SharedPortOptions['onHttp']): Promise<Opened> {
  const peers: Opened['peers'] = [];
  const refused: ConnectionRefusal[] = [];
  const port = await listenSharedPort({
    host: '127.0.0.1',
    port: 0,
    limits,
    onHttp: onHttp ?? ((request, response) => void response.end(`${request.httpVersion} ${request.url}`)),
    onPeer: (socket, head) => {
      peers.push({ socket, head });
      socket.resume();
    },
    onRefused: (reason) => refused.push(reason),
  });
  closers.push(() => port.close({ graceMs: 0 }));
  return { port, peers, refused };
}

/** Connects a raw socket to the port, and records what it receives and whether it has closed. */
export function dial(port: SharedPort): { socket: Socket; received: () => string; closed: () => boolean } {
  const socket = connect({ port: port.address.port, host: '127.0.0.1' });
  let received = '';
  let closed = false;
  socket.on('data', (piece) => (received += piece.toString('latin1')));
  socket.on('error', () => undefined);
  socket.on('close', () => (closed = true));
  closers.push(() => void socket.destroy());
  return { socket, received: () => received, closed: () => closed };
}

export function session(port: SharedPort): ClientHttp2Session {
  const client = http2Connect(`http://127.0.0.1:${port.address.port}`);
  client.on('error', () => undefined);
  closers.push(() => client.destroy());
  return client;
}

export function get2(client: ClientHttp2Session, path: string): Promise<string> {
  return text(client.request({ ':path': path }).end());
}

export async function get1(port: SharedPort, path: string): Promise<{ status: number | undefined; body: string }> {
  const request = httpRequest({ port: port.address.port, host: '127.0.0.1', path }).end();
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  return { status: response.statusCode, body: await text(response) };
}

export const until = (condition: () => boolean): Promise<void> => poll(condition, 60_000);
