import type { Socket } from 'node:net';
import { reserveOf } from '@zkl/wire';
import { ConnectionCharges, CHARGES, type ChargedSocket } from '../../coordination/client-limits/connection-usage.ts';
import type { Owners } from '../../coordination/client-limits/per-owner-accounting.ts';
import type { ResolvedPortLimits } from '../../options/port-limits.ts';
import type { DescriptorReserve } from './descriptor-reserve.ts';
import type { Capacity } from './tls-memory-limit.ts';

/** An owner with fewer connections may use the reserve of descriptors. The SDK opens two. */
const SMALL_OWNER_CONNECTIONS = 4;

/**
 * Enforces a port's connection limits, in total and per remote address. Some slots above the limits
 * are reserved for peers, and for connections whose protocol is not known yet, so that clients
 * cannot lock other servers out.
 */
export class ConnectionCaps {
  readonly #limits: ResolvedPortLimits;
  readonly #owners: Owners;
  readonly #descriptors: DescriptorReserve;
  readonly #open = new Set<Socket>();
  readonly #byAddress = new Map<string, number>();

  constructor(limits: ResolvedPortLimits, owners: Owners, descriptors: DescriptorReserve) {
    this.#descriptors = descriptors;
    this.#owners = owners;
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
    const extra = connectionsReserved + reserveOf(connectionsMax);
    if (this.#open.size >= connectionsMax + extra) return 'too-many-connections';
    const over = count - connectionsPerAddressMax;
    if (over >= extra || (over >= connectionsReserved && !this.#mayUseReserve(socket))) return 'too-many-from-address';
    this.#open.add(socket);
    this.#byAddress.set(address, count + 1);
    socket.once('close', () => this.#leave(socket, address));
    return undefined;
  }

  /**
   * Charges a counted connection to its address, once it has turned out to be a client and so may
   * not use a slot of the peers. Returns the limit that it exceeds instead.
   *
   * @param memory - What the server's memory allows, whatever the limits.
   */
  admitClient(
    socket: Socket & ChargedSocket,
    memory: Capacity,
  ): 'too-many-connections' | 'too-many-from-address' | 'too-many-open-files' | undefined {
    const { connectionsMax, connectionsPerAddressMax } = this.#limits;
    const overAll = this.#open.size - connectionsMax;
    const over = Math.max(overAll, (this.#byAddress.get(socket.remoteAddress ?? '') ?? 0) - connectionsPerAddressMax);
    const owner = this.#owners.of(undefined, socket.remoteAddress);
    const isInReserve = over > 0 || memory === 'reserve';
    if (memory === 'none' || over > reserveOf(connectionsMax) || (isInReserve && !this.#mayUseReserve(socket))) {
      owner.refuse('connections', undefined);
      return overAll > 0 || memory !== 'free' ? 'too-many-connections' : 'too-many-from-address';
    }
    const use = this.#descriptors.useOf(socket);
    if (use === 'noClient' || (use === 'smallOwner' && owner.held.connections >= SMALL_OWNER_CONNECTIONS)) {
      owner.refuse('connections', undefined, this.#descriptors.limitName);
      return 'too-many-open-files';
    }
    const holding = (socket[CHARGES] = new ConnectionCharges(owner, () => socket.destroy()));
    holding.isInReserve = isInReserve || use === 'smallOwner';
    if (use === 'smallOwner') holding.reservedLimitName = this.#descriptors.limitName;
    holding.add('connections', 1);
    return void socket.once('close', () => holding.end());
  }

  #mayUseReserve({ remoteAddress }: Socket): boolean {
    const owner = this.#owners.of(undefined, remoteAddress);
    return owner.mayUseReserve('connections', 1) && owner.held.connections < this.#limits.connectionsPerAddressMax;
  }

  #leave(socket: Socket, address: string): void {
    this.#open.delete(socket);
    const count = this.#byAddress.get(address) ?? 0;
    if (count <= 1) this.#byAddress.delete(address);
    else this.#byAddress.set(address, count - 1);
  }
}
