import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { deserialize, serialize } from 'node:v8';
import type { Message, PeerEvents, PeerTransport, SnapshotReader, Zxid } from '@zkl/consensus';

type Frame =
  | { readonly kind: 'hello'; readonly id: number }
  | { readonly kind: 'message'; readonly message: Message }
  | { readonly kind: 'snapshot'; readonly attempt: number; readonly zxid: Zxid; readonly chunks: Uint8Array[] }
  | { readonly kind: 'installed' };

/** One loopback connection for each pair of servers, dialled by the higher id. */
export class TcpTransport implements PeerTransport {
  readonly #id: number;
  readonly #ports: readonly number[];
  readonly #listener = createServer();
  readonly #sockets = new Map<number, Socket>();

  /** @param ports - The ports of servers 1, 2 and so on. */
  constructor(id: number, ports: readonly number[]) {
    this.#id = id;
    this.#ports = ports;
  }

  async start(events: PeerEvents): Promise<void> {
    this.#listener.on('connection', (socket) => this.#attach(socket, events));
    await once(this.#listener.listen(this.#ports[this.#id - 1], '127.0.0.1'), 'listening');
    const dial = (port: number): void => {
      if (!this.#listener.listening) return;
      const socket = connect(port, '127.0.0.1').on('close', () => setTimeout(dial, 100, port));
      this.#attach(socket, events);
    };
    this.#ports.slice(0, this.#id - 1).forEach(dial);
  }

  send(to: number, message: Message): void {
    write(this.#sockets.get(to), { kind: 'message', message });
  }

  async sendSnapshot(to: number, attempt: number, snapshot: SnapshotReader, signal: AbortSignal): Promise<void> {
    const chunks: Uint8Array[] = [];
    for await (const chunk of snapshot.chunks) chunks.push(chunk);
    const socket = this.#sockets.get(to);
    if (socket === undefined) throw new Error(`server ${to} is not connected`);
    write(socket, { kind: 'snapshot', attempt, zxid: snapshot.zxid, chunks });
    await once(socket, 'installed', { signal });
  }

  async stop(): Promise<void> {
    for (const socket of this.#sockets.values()) socket.destroy();
    await once(this.#listener.close(), 'close');
  }

  #attach(socket: Socket, events: PeerEvents): void {
    let peer = 0;
    const drop = (): void => void socket.destroy(new Error('the connection was lost'));
    socket.setNoDelay().on('error', drop).on('end', drop);
    socket.on('close', () => this.#sockets.delete(peer) && events.onPeerLost(peer));
    const lines = createInterface(socket).on('error', drop);
    lines.on('line', (line) => {
      // This also skips the incomplete last line of a peer that was killed.
      if (socket.destroyed) return;
      const frame = deserialize(Buffer.from(line, 'base64')) as Frame;
      if (frame.kind === 'hello') {
        if (this.#sockets.has(frame.id)) return drop();
        peer = frame.id;
        this.#sockets.set(peer, socket);
        events.onPeerUp(peer);
      } else if (frame.kind === 'snapshot') {
        const installing = events.onSnapshot(peer, frame.attempt, frame.zxid, Readable.from(frame.chunks));
        installing.then(() => write(socket, { kind: 'installed' }), drop);
      } else if (frame.kind === 'message') events.onMessage(peer, frame.message);
      else socket.emit('installed');
    });
    write(socket, { kind: 'hello', id: this.#id });
  }
}

function write(socket: Socket | undefined, frame: Frame): void {
  socket?.write(`${serialize(frame).toString('base64')}\n`);
}
