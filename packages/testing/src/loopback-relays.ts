import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { CLIENTS, type MemoryNetwork } from './memory-network.ts';

/**
 * TCP ports on loopback that lead into the in-memory network, for clients that cannot be given a
 * socket factory, such as ZooKeeper's. Partitions and delays apply to them as to all clients.
 */
export class LoopbackRelays {
  readonly #network: MemoryNetwork;
  readonly #listeners = new Map<string, Server>();
  readonly #sockets = new Set<Socket>();

  constructor(network: MemoryNetwork) {
    this.#network = network;
  }

  /** Opens a port for an endpoint of the in-memory network, unless it has one. */
  async open(endpoint: string): Promise<void> {
    if (this.#listeners.has(endpoint)) return;
    const listener = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => this.#relay(socket, endpoint));
    this.#listeners.set(endpoint, listener);
    await once(listener.listen(0, '127.0.0.1'), 'listening');
  }

  /** The `host:port` of each open port, in the order in which they were opened. */
  get addresses(): string[] {
    return [...this.#listeners.values()].map((listener) => `127.0.0.1:${(listener.address() as AddressInfo).port}`);
  }

  close(): void {
    for (const listener of this.#listeners.values()) listener.close();
    this.#listeners.clear();
    for (const socket of this.#sockets) socket.destroy();
  }

  #relay(outer: Socket, endpoint: string): void {
    const inner = this.#network.connect(CLIENTS, endpoint);
    this.#sockets.add(outer);
    inner.on('error', () => outer.destroy());
    outer.on('error', () => inner.reset());
    outer.once('close', () => {
      this.#sockets.delete(outer);
      inner.destroy();
    });
    outer.pipe(inner).pipe(outer);
  }
}
