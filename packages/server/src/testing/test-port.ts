import { request as httpRequest } from 'node:http';
import { connect as http2Connect, type ClientHttp2Session } from 'node:http2';
import { connect, type Socket } from 'node:net';
import {
  listenSharedPort,
  type ConnectionRefusal,
  type SharedPort,
  type SharedPortOptions,
} from '../api/port/shared-port.ts';
import type { PortLimits } from '../options/port-limits.ts';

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
  return new Promise((resolve, reject) => {
    const stream = client.request({ ':path': path });
    let body = '';
    stream.on('data', (piece: Buffer) => (body += piece.toString()));
    stream.on('end', () => resolve(body));
    stream.on('error', reject);
    stream.end();
  });
}

export function get1(port: SharedPort, path: string): Promise<{ status: number | undefined; body: string }> {
  return new Promise((resolve, reject) => {
    const request = httpRequest({ port: port.address.port, host: '127.0.0.1', path }, (response) => {
      let body = '';
      response.on('data', (piece: Buffer) => (body += piece.toString()));
      response.on('end', () => resolve({ status: response.statusCode, body }));
    });
    request.on('error', reject);
    request.end();
  });
}

export async function until(condition: () => boolean): Promise<void> {
  const endMs = performance.now() + 60_000;
  while (!condition()) {
    if (performance.now() > endMs) throw new Error(`timed out waiting until ${condition.toString()}`);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}
