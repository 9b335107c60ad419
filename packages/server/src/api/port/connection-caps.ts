import type { Socket } from 'node:net';
import type { ResolvedPortLimits } from '../../options/port-limits.js';

/**
 * Enforces a port's connection limits, in total and per remote address. Some slots above the limits
 * are reserved for peers, and for connections whose protocol is not known yet, so that clients
 * cannot lock other servers out.
 */
export class ConnectionCaps {
  readonly #limits: ResolvedPortLimits;
  readonly #open = new Set<Socket>();
  readonly #byAddress = new Map<string, number>();

  constructor(limits: ResolvedPortLimits) {
    this.#limits = limits;
  }

  /** Number of open connections. */
  get size(): number {
    return this.#open.size;
  }

  /** All open connections, oldest first. */
  get sockets(): Iterable<Socket> {
    return this.#open;
  }

  /**
   * Counts a new connection until it closes. Returns the exceeded limit instead if even the
   * reserved slots are taken.
   */
  enter(socket: Socket): 'too-many-connections' | 'too-many-from-address' | undefined {
    const { connectionsMax, connectionsPerAddressMax, connectionsReserved } = this.#limits;
    const address = socket.remoteAddress ?? '';
    const count = this.#byAddress.get(address) ?? 0;
    if (this.#open.size >= connectionsMax + connectionsReserved) return 'too-many-connections';
    if (count >= connectionsPerAddressMax + connectionsReserved) return 'too-many-from-address';
    this.#open.add(socket);
    this.#byAddress.set(address, count + 1);
    socket.once('close', () => this.#leave(socket, address));
    return undefined;
  }

  /**
   * Returns the limit that an already counted connection exceeds, once it has turned out to be a
   * client and so may not use a reserved slot.
   */
  overClientCaps(socket: Socket): 'too-many-connections' | 'too-many-from-address' | undefined {
    if (this.#open.size > this.#limits.connectionsMax) return 'too-many-connections';
    const count = this.#byAddress.get(socket.remoteAddress ?? '') ?? 0;
    return count > this.#limits.connectionsPerAddressMax ? 'too-many-from-address' : undefined;
  }

  #leave(socket: Socket, address: string): void {
    this.#open.delete(socket);
    const count = this.#byAddress.get(address) ?? 0;
    if (count <= 1) this.#byAddress.delete(address);
    else this.#byAddress.set(address, count - 1);
  }
}
