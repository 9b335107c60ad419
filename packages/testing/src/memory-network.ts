import { AsyncResource } from 'node:async_hooks';
import { NetworkGate } from './network-gate.ts';
import { MemorySocket } from './memory-socket.ts';

/** The owner of one end of a connection: a server id, or 0 or less for a client. */
export type Party = number;

/** The clients that have no party of their own. As the end of a delay, it means all clients. */
export const CLIENTS: Party = 0;

/** Selects directions of traffic. */
export type Directions = (from: Party, to: Party) => boolean;

interface Listener {
  readonly party: Party;
  readonly onConnection: (socket: MemorySocket) => void;
}

/**
 * An in-memory network. Parties listen on addresses, and each ordered pair of parties has a gate
 * that can block or delay its traffic. A closed gate behaves like packet loss: existing connections
 * stay open, and new connections wait.
 */
export class MemoryNetwork {
  readonly #listeners = new Map<string, Listener>();
  readonly #gates = new Map<string, NetworkGate>();
  readonly #sockets = new Map<Party, Set<MemorySocket>>();
  /** The owner of each address, which is remembered after the owner stops listening. */
  readonly #parties = new Map<string, Party>();
  readonly #blocks = new Set<Directions>();
  readonly #delays = new Map<string, number>();
  readonly #scope = new AsyncResource('zkl.network');
  #isCut: Directions = () => false;
  #lastClient = CLIENTS;
  #ports = 40_000;

  /** Returns a new party for a client that faults can hit alone. */
  addClient(): Party {
    return (this.#lastClient -= 1);
  }

  /** Listens on an address, which must be free. Returns a function that stops listening. */
  listen(address: string, party: Party, onConnection: (socket: MemorySocket) => void): () => void {
    if (this.#listeners.has(address)) {
      throw Object.assign(new Error(`listen EADDRINUSE: ${address}`), { code: 'EADDRINUSE', syscall: 'listen' });
    }
    const listener = { party, onConnection };
    this.#listeners.set(address, listener);
    this.#parties.set(address, party);
    return () => {
      if (this.#listeners.get(address) === listener) this.#listeners.delete(address);
    };
  }

  /** Connects. The socket emits `connect`, or `error` with ECONNREFUSED. */
  connect(from: Party, address: string): MemorySocket {
    const to = this.#partyAt(address);
    const local = { address: '127.0.0.1', port: this.#nextPort() };
    const remote = splitAddress(address);
    const there = this.gate(from, to);
    const back = this.gate(to, from);
    const socket = new MemorySocket(
      { localAddress: local.address, localPort: local.port, remoteAddress: remote.host, remotePort: remote.port },
      there,
      true,
    );
    this.#keep(from, socket);
    there.pass(() => this.#accept(socket, address, back));
    return socket;
  }

  /** The gate for traffic from one party to another. */
  gate(from: Party, to: Party): NetworkGate {
    const key = `${from} ${to}`;
    let gate = this.#gates.get(key);
    if (gate === undefined) {
      this.#gates.set(key, (gate = new NetworkGate(this.#scope)));
      gate.delay(this.#delayOf(from, to));
      if (this.#isClosed(from, to)) gate.close();
    }
    return gate;
  }

  /** Sets the latency from one party to another, in milliseconds. */
  delay(from: Party, to: Party, delayMs: number): void {
    this.#delays.set(`${from} ${to}`, delayMs);
    for (const [key, gate] of this.#gates) gate.delay(this.#delayOf(...partiesOf(key)));
  }

  /** Blocks some directions until the returned function is called. Blocks may overlap. */
  block(directions: Directions): () => void {
    this.#blocks.add(directions);
    this.#settle();
    return () => {
      this.#blocks.delete(directions);
      this.#settle();
    };
  }

  /**
   * Blocks the directions for which `isCut` returns true, and unblocks all others, which delivers
   * the traffic that they held back.
   */
  cut(isCut: Directions): void {
    this.#isCut = isCut;
    this.#settle();
  }

  /** Resets all connections of a party, as happens when its process is killed. */
  reset(party: Party): void {
    for (const socket of this.#sockets.get(party) ?? []) socket.reset();
  }

  /** Like `reset`, but the party's own code is not notified, so it cannot react to its death. */
  resetSilently(party: Party): void {
    for (const socket of this.#sockets.get(party) ?? []) socket.removeAllListeners().on('error', () => undefined);
    this.reset(party);
    this.#sockets.delete(party);
  }

  /** Shuts the network down without delivering any further traffic. */
  close(): void {
    this.#listeners.clear();
    for (const gate of this.#gates.values()) {
      gate.close();
      gate.clear();
    }
    for (const sockets of this.#sockets.values()) for (const socket of sockets) socket.destroy();
  }

  #isClosed(from: Party, to: Party): boolean {
    return [this.#isCut, ...this.#blocks].some((isBlocked) => isBlocked(from, to));
  }

  #delayOf(from: Party, to: Party): number {
    return this.#delays.get(`${Math.max(from, CLIENTS)} ${Math.max(to, CLIENTS)}`) ?? 0;
  }

  #settle(): void {
    for (const [key, gate] of this.#gates) {
      if (this.#isClosed(...partiesOf(key))) gate.close();
      else gate.open();
    }
  }

  #accept(socket: MemorySocket, address: string, back: NetworkGate): void {
    if (socket.destroyed) return;
    const listener = this.#listeners.get(address);
    if (listener === undefined) {
      const error = new Error(`connect ECONNREFUSED ${address}`);
      // The refusal travels back through the network, so it can be delayed or blocked too.
      back.pass(() => socket.destroy(Object.assign(error, { code: 'ECONNREFUSED', syscall: 'connect' })));
      return;
    }
    const { localAddress, localPort, remoteAddress, remotePort } = socket;
    const accepted = new MemorySocket(
      { localAddress: remoteAddress, localPort: remotePort, remoteAddress: localAddress, remotePort: localPort },
      back,
      false,
    );
    this.#keep(listener.party, accepted);
    accepted.join(socket);
    back.pass(() => {
      if (socket.destroyed) accepted.destroy();
      else socket.join(accepted);
    });
    listener.onConnection(accepted);
  }

  #keep(party: Party, socket: MemorySocket): void {
    const sockets = this.#sockets.getOrInsertComputed(party, () => new Set());
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  }

  #partyAt(address: string): Party {
    return this.#parties.get(address) ?? CLIENTS;
  }

  #nextPort(): number {
    this.#ports = this.#ports >= 65_535 ? 40_000 : this.#ports + 1;
    return this.#ports;
  }
}

function partiesOf(key: string): [Party, Party] {
  return key.split(' ').map(Number) as [Party, Party];
}

function splitAddress(address: string): { host: string; port: number } {
  const at = address.lastIndexOf(':');
  return { host: address.slice(0, at), port: Number(address.slice(at + 1)) };
}
