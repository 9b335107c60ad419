import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

/** A TCP proxy with which tests corrupt, freeze or cut connections. It is not published. */
export class TestProxy {
  /** The local port to which new connections are forwarded. */
  target: number;
  /** Transforms the bytes sent to the target, so that a test can corrupt or drop them. */
  onBytes: (bytes: Buffer) => Buffer = (bytes) => bytes;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();

  private constructor(target: number) {
    this.target = target;
    this.#server = createServer((inbound) => this.#join(inbound));
  }

  static async open(target: number): Promise<TestProxy> {
    const proxy = new TestProxy(target);
    await new Promise<void>((resolve) => proxy.#server.listen(0, '127.0.0.1', resolve));
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /**
   * Stops forwarding on all current connections without closing them, as if the remote host had
   * lost power.
   */
  freeze(): void {
    for (const socket of this.#sockets) {
      socket.removeAllListeners('data');
      socket.removeAllListeners('close');
      socket.pause();
    }
  }

  /** Destroys all current connections. New ones are still accepted. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.cut();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #join(inbound: Socket): void {
    const outbound = connect(this.target, '127.0.0.1');
    const pass = (from: Socket, to: Socket, change: (bytes: Buffer) => Buffer): void => {
      this.#sockets.add(from);
      from.on('error', () => undefined);
      from.on('data', (bytes) => {
        if (to.write(change(bytes))) return;
        from.pause();
        to.once('drain', () => from.resume());
      });
      from.on('close', () => {
        this.#sockets.delete(from);
        to.destroy();
      });
    };
    pass(inbound, outbound, (bytes) => this.onBytes(bytes));
    pass(outbound, inbound, (bytes) => bytes);
  }
}
