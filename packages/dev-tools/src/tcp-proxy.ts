import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** The bytes that each side of one connection has sent. */
export interface Captured {
  readonly fromClient: Buffer[];
  readonly fromServer: Buffer[];
}

/**
 * A TCP proxy in front of a server that can lose responses: it forwards a request, drops the
 * response and closes the connection. The server has then acted, but the client cannot know that.
 * It can also capture, corrupt or stop the traffic.
 */
export class TcpProxy implements AsyncDisposable {
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The sockets of connections that silently drop all data. */
  readonly #silent = new Set<Socket>();
  /** The number of connections that are still to be closed at their next response. */
  cuts = 0;
  /** The number of connections that were closed at a response. */
  done = 0;
  /** While true, requests are forwarded but all responses are dropped. `cut` resets it. */
  muted = false;
  /** A request that contains this text sets `muted`, so its own response is the first one lost. */
  muteAfter: string | undefined;
  /** If set, the traffic of each new connection is added to it. */
  captured: Captured[] | undefined;
  /** The `host:port` to which new connections are forwarded. */
  target: string;
  /** Transforms the bytes that are sent to the target. */
  onBytes: (bytes: Buffer) => Buffer = (bytes) => bytes;
  #isFrozen = false;
  /** The two sockets of each open connection, oldest first. */
  readonly #connections = new Set<readonly Socket[]>();

  private constructor(target: string) {
    this.target = target;
    this.#server = createServer((client) => {
      const [host = '', port = ''] = this.target.split(':');
      this.#join(client, connect(Number(port), host));
      if (this.#isFrozen) this.fallSilent();
    });
  }

  static async start(target: string): Promise<TcpProxy> {
    const proxy = new TcpProxy(target);
    await new Promise<void>((resolve) => proxy.#server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  get address(): string {
    return `127.0.0.1:${this.port}`;
  }

  /**
   * Closes all current connections, and stops dropping responses. New connections work normally.
   */
  cut(): void {
    this.muted = false;
    for (const socket of this.#sockets) socket.destroy();
  }

  /**
   * Silently drops all data of the current connections, like a NAT gateway that has forgotten them.
   * Both ends still consider them open. New connections work normally.
   */
  fallSilent(): void {
    for (const socket of this.#sockets) this.#silent.add(socket);
  }

  /** Like `fallSilent`, but for new connections too, as if the server's process were stopped. */
  freeze(): void {
    this.#isFrozen = true;
    this.fallSilent();
  }

  /** Ends `freeze`. The old connections have lost data, so they are closed. */
  thaw(): void {
    this.#isFrozen = false;
    this.cut();
  }

  /**
   * Delays the data of one connection, without loss, until the returned function is called.
   *
   * @param index - Counts the open connections from the oldest, which is 0.
   */
  stall(index: number, what: 'all' | 'requests' = 'all'): () => void {
    const sockets = [...this.#connections][index];
    if (sockets === undefined) throw new Error(`Cannot stall connection ${index}: ${this.#connections.size} are open`);
    // Nagle's algorithm would delay the other connections too.
    for (const socket of this.#sockets) socket.setNoDelay();
    for (const socket of what === 'all' ? sockets : sockets.slice(0, 1)) socket.pause();
    return () => sockets.forEach((socket) => socket.resume());
  }

  #join(client: Socket, server: Socket): void {
    let established = false;
    const connection = [client, server];
    this.#connections.add(connection);
    for (const [socket, other] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#sockets.add(socket);
      socket.on('error', () => undefined);
      socket.on('close', () => {
        this.#sockets.delete(socket);
        this.#connections.delete(connection);
        if (!this.#silent.delete(socket)) other.destroy();
      });
    }
    if (this.captured !== undefined) {
      const captured: Captured = { fromClient: [], fromServer: [] };
      this.captured.push(captured);
      client.on('data', (chunk: Buffer) => captured.fromClient.push(chunk));
      server.on('data', (chunk: Buffer) => captured.fromServer.push(chunk));
    }
    client.on('data', (chunk: Buffer) => {
      if (this.muteAfter !== undefined && chunk.includes(this.muteAfter)) this.muted = true;
      if (!this.#silent.has(client)) server.write(this.onBytes(chunk));
    });
    server.on('data', (chunk) => {
      if (this.#silent.has(server)) return;
      // Let the first data through, because it is the server's HTTP/2 settings and not a response.
      if (established && this.cuts > 0) {
        this.cuts -= 1;
        this.done += 1;
        client.destroy();
        server.destroy();
        return;
      }
      established = true;
      if (this.muted) return;
      client.write(chunk);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const closed = new Promise((resolve) => this.#server.close(resolve));
    for (const socket of this.#sockets) socket.destroy();
    await closed;
  }
}
