/** The part of the package `ws` that examples/rooms uses, without sockets. */
import { EventEmitter } from 'node:events';

const POLL_MS = 100;

/**
 * Receives events through a timer. That belongs to the process which created the object, so the
 * events wait while the process is paused, and are never delivered once it is dead.
 */
class Endpoint extends EventEmitter {
  readonly inbox: (() => void)[] = [];
  protected readonly timer = setInterval(() => {
    for (const deliver of this.inbox.splice(0)) deliver();
  }, POLL_MS);
}

export class FakeSocket extends Endpoint {
  static readonly OPEN = 1;
  readonly bufferedAmount = 0;
  readyState = 0;
  peer: FakeSocket | undefined;

  send(text: string): void {
    const { peer } = this;
    if (this.readyState === FakeSocket.OPEN) peer?.inbox.push(() => peer.emit('message', text));
  }

  close(): void {
    if (this.readyState > FakeSocket.OPEN) return;
    this.readyState = 2;
    for (const end of [this, this.peer]) end?.inbox.push(() => end.#onClose());
  }

  terminate(): void {
    this.close();
  }

  #onClose(): void {
    if (this.readyState === 3) return;
    this.readyState = 3;
    clearInterval(this.timer);
    this.emit('close');
  }
}

/** The exports of `ws` on a network of their own. A later server replaces one on the same port. */
export function fakeWebSockets() {
  const servers = new Map<number, WebSocketServer>();

  class WebSocketServer extends Endpoint {
    readonly clients = new Set<FakeSocket>();
    readonly #port: number;

    constructor({ port }: { readonly port: number }) {
      super();
      this.#port = port;
      this.inbox.push(() => (servers.set(port, this), this.emit('listening')));
    }

    address(): { readonly port: number } {
      return { port: this.#port };
    }

    accept(client: FakeSocket): void {
      if (client.readyState !== 0) return;
      const socket = Object.assign(new FakeSocket(), { readyState: FakeSocket.OPEN, peer: client });
      client.peer = socket;
      this.clients.add(socket.on('close', () => this.clients.delete(socket)));
      this.emit('connection', socket, { socket: { setKeepAlive: () => undefined } });
      client.inbox.push(() => {
        if (client.readyState !== 0) return;
        client.readyState = FakeSocket.OPEN;
        client.emit('open');
      });
    }

    close(): void {
      servers.delete(this.#port);
      clearInterval(this.timer);
    }
  }

  class WebSocket extends FakeSocket {
    constructor(address: string) {
      super();
      const server = servers.get(Number(new URL(address).port));
      if (server === undefined) this.close();
      else server.inbox.push(() => server.accept(this));
    }
  }

  return { WebSocket, WebSocketServer };
}
