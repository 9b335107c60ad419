import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** The captured bytes of both directions of one connection. */
export interface Tapped {
  /** The id of the server that accepted the connection. */
  readonly to: number;
  readonly there: Buffer[];
  readonly back: Buffer[];
}

/** A TCP proxy in front of a server that captures all traffic. */
export class PeerTap {
  readonly connections: Tapped[] = [];
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The port of the real server. */
  target = 0;

  private constructor(to: number) {
    this.#server = createServer({ noDelay: true }, (inbound) => this.#join(inbound, to));
  }

  static async open(to: number): Promise<PeerTap> {
    const tap = new PeerTap(to);
    await new Promise<void>((resolve) => tap.#server.listen(0, '127.0.0.1', resolve));
    return tap;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async close(): Promise<void> {
    for (const socket of this.#sockets) socket.destroy();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #join(inbound: Socket, to: number): void {
    const tapped: Tapped = { to, there: [], back: [] };
    this.connections.push(tapped);
    const outbound = connect({ port: this.target, host: '127.0.0.1', noDelay: true });
    this.#pass(inbound, outbound, tapped.there);
    this.#pass(outbound, inbound, tapped.back);
  }

  #pass(from: Socket, to: Socket, kept: Buffer[]): void {
    this.#sockets.add(from);
    from.on('data', (bytes: Buffer) => {
      kept.push(bytes);
      to.write(bytes);
    });
    from.on('end', () => to.end());
    from.on('error', () => to.destroy());
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroy();
    });
  }
}

/** Returns a TCP port that is currently unused. */
export async function freePort(): Promise<number> {
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const { port } = server.address() as AddressInfo;
  await new Promise((resolve) => server.close(resolve));
  return port;
}
