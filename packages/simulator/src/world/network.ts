import type { Machine, Random, VirtualProcess } from '@zkl/testing/virtual-time';
import { Bandwidths, type BandwidthSettings, type OnPart, type SendQueue } from '../shared/bandwidths.ts';
import type { Link } from '../shared/faults.ts';

/** Identifies a network endpoint. Servers start at 1, and clients at `CLIENTS_FROM`. */
export type Party = number;

export const CLIENTS_FROM = 100;

export interface WorldNetworkSettings {
  readonly latencyMin: number;
  readonly latencySpread: number;
  /** Of the links of servers and of clients. Default: unlimited. */
  readonly bandwidths?: BandwidthSettings | undefined;
  /** Replaces `bandwidths` with a limit on the links of clients alone. */
  readonly clientBytesPerTick?: number;
  /**
   * From the time `from`, each direction of a connection has up to `unitsMax` of additional latency
   * for a `share` of the time. It changes about once per `unitsMax`. At `stallRate` of the
   * changes, the connection first stalls for two or three times as long. Default: no delays.
   */
  readonly delays?: Readonly<{ from: number; share: number; stallRate: number; unitsMax: number }>;
  /** The longest time until one end of a connection notices that the other is gone. */
  readonly noticeMax: number;
  /** The probability that the bytes of one socket write arrive in several pieces. */
  readonly splitRate: number;
}

/** A process that accepts connections. */
export interface Listener {
  readonly process: VirtualProcess;
  /** A server or a ZooKeeper client has connected; runs in the listener's process. */
  onPeer(wire: Wire): void;
}

interface Path {
  isBlocked: boolean;
  held: (() => void)[];
}

/** One end of a connection. */
export interface WireEnd {
  readonly process: VirtualProcess;
  /** Called once when the connection is lost. */
  onLost(): void;
}

/** One direction of a connection. Its messages arrive in order. */
interface Direction {
  lastArrival: number;
  delay?: Readonly<{ units: number; until: number }>;
  /** Replaces the delays that the network draws. */
  fixedDelayUnits?: number;
  readonly unsent: SendQueue;
}

/**
 * A connection between two processes. Messages arrive in order, and those in flight are lost if the
 * connection breaks.
 */
export class Wire {
  readonly from: Party;
  readonly to: Party;
  /** The end that dialled, for a connection between servers. */
  opener: WireEnd | undefined;
  readonly #network: WorldNetwork;
  readonly #ends = new Map<Party, WireEnd>();
  readonly #directions = new Map<Party, Direction>();
  /** The processes that still consider this simulated connection open. */
  readonly #open = new Set<Party>();
  #isCut = false;
  #isSilent = false;

  constructor(network: WorldNetwork, from: Party, to: Party) {
    this.#network = network;
    this.from = from;
    this.to = to;
    for (const party of [from, to]) {
      this.#directions.set(party, { lastArrival: 0, unsent: [] });
      this.#open.add(party);
    }
  }

  /** Registers the process at one end of the connection. */
  join(party: Party, end: WireEnd): void {
    this.#ends.set(party, end);
  }

  /** Whether the connection has died silently, and this end has not noticed yet. */
  isSilentAt(party: Party): boolean {
    return this.#isSilent && this.#open.has(party);
  }

  get isOver(): boolean {
    return this.#open.size === 0;
  }

  other(party: Party): Party {
    return party === this.from ? this.to : this.from;
  }

  /**
   * Connects to the other party. `onAccepted` runs in the listener's process. If nobody listens,
   * `onRefused` runs in the caller's process.
   */
  dial(onAccepted: (listener: Listener) => void, onRefused: () => void): void {
    const { from, to } = this;
    this.#network.transmit(from, to, this.#directions.get(from)!, () => {
      if (this.#isCut || !this.#open.has(to)) return;
      const listener = this.#network.listenerOf(to);
      if (listener !== undefined) return listener.process.deliver('input', () => onAccepted(listener));
      this.#open.delete(to);
      this.#network.transmit(to, from, this.#directions.get(to)!, () => {
        if (this.#open.has(from)) this.#ends.get(from)?.process.deliver('input', onRefused);
      });
    });
  }

  /** Sends a message. Unless it is lost, `arrive` runs at the other end for each of its parts. */
  send(from: Party, arrive: OnPart, bytes = 0): void {
    const to = this.other(from);
    if (this.#isCut || !this.#open.has(from)) return;
    const onPart: OnPart = (start, end) => {
      if (this.#isCut || !this.#open.has(to)) return;
      this.#ends.get(to)?.process.deliver('input', () => {
        if (!this.#isCut && this.#open.has(to)) arrive(start, end);
      });
    };
    this.#network.transmit(from, to, this.#directions.get(from)!, onPart, bytes);
  }

  /** From now on, this end's messages take `units` longer, and those of the other end do not. */
  delay(sender: Party, units: number): void {
    for (const [party, direction] of this.#directions) direction.fixedDelayUnits = party === sender ? units : 0;
  }

  /** Closes one end. The other end notices that after it has received all earlier messages. */
  close(party: Party): void {
    if (!this.#open.has(party)) return;
    const to = this.other(party);
    if (!this.#isSilent) this.#network.transmit(party, to, this.#directions.get(party)!, () => this.#lose(to));
    this.#open.delete(party);
    this.#settle();
  }

  /** Breaks the connection. Messages in flight are lost, and each end notices after a delay. */
  break(): void {
    if (this.#isCut) return;
    this.#isCut = true;
    for (const party of [...this.#open]) this.#network.later(() => this.#lose(party));
  }

  /**
   * Kills the connection silently, as when a NAT gateway drops it: both ends consider it open, but
   * nothing arrives any more.
   */
  fallSilent(): void {
    this.#isCut = this.#isSilent = true;
  }

  /** Closes the end of a process that has died. The other end notices after a delay. */
  abandon(party: Party): void {
    if (!this.#open.delete(party)) return;
    const to = this.other(party);
    this.#settle();
    if (this.#isSilent) return;
    this.#network.later(() => this.#network.transmit(party, to, this.#directions.get(party)!, () => this.#lose(to)));
  }

  #lose(party: Party): void {
    if (!this.#open.has(party)) return;
    const end = this.#ends.get(party);
    const lose = (): void => {
      if (!this.#open.delete(party)) return;
      this.#settle();
      end?.onLost();
    };
    if (end === undefined) lose();
    else end.process.deliver('input', lose);
  }

  #settle(): void {
    if (this.isOver) this.#network.forget(this);
  }
}

/**
 * The simulated network between all processes, with latency, one-way and two-way partitions, and
 * broken connections.
 */
export class WorldNetwork {
  settings: WorldNetworkSettings;
  readonly bandwidths: Bandwidths;
  readonly #machine: Machine;
  readonly #random: Random;
  readonly #paths = new Map<number, Path>();
  readonly #wires = new Set<Wire>();
  readonly #listeners = new Map<Party, Listener>();

  constructor(machine: Machine, settings: WorldNetworkSettings) {
    this.#machine = machine;
    this.#random = machine.random;
    this.bandwidths = new Bandwidths(machine.queue, settings.bandwidths);
    const { clientBytesPerTick } = settings;
    if (clientBytesPerTick !== undefined)
      this.bandwidths.limit((link) => (Math.max(...link) < CLIENTS_FROM ? Infinity : clientBytesPerTick));
    this.settings = settings;
  }

  /** All open connections. */
  get wires(): readonly Wire[] {
    return [...this.#wires];
  }

  /** Whether any link between two servers is blocked. */
  get isCut(): boolean {
    return [...this.#paths].some(
      ([key, { isBlocked }]) => isBlocked && key < CLIENTS_FROM * 1_000 && key % 1_000 < CLIENTS_FROM,
    );
  }

  open(from: Party, to: Party): Wire {
    const wire = new Wire(this, from, to);
    this.#wires.add(wire);
    return wire;
  }

  /** Registers the listener of a party. Undefined stops it from accepting connections. */
  listen(party: Party, listener: Listener | undefined): void {
    if (listener === undefined) this.#listeners.delete(party);
    else this.#listeners.set(party, listener);
  }

  listenerOf(party: Party): Listener | undefined {
    return this.#listeners.get(party);
  }

  forget(wire: Wire): void {
    this.#wires.delete(wire);
  }

  /** Closes all connections of a process that has died. */
  abandonAll(party: Party): void {
    for (const wire of this.wires) if (wire.from === party || wire.to === party) wire.abandon(party);
  }

  /** Blocks these links. If `isNoticed` is true, their connections break too. */
  cut(links: readonly Link[], isNoticed: boolean): void {
    for (const [from, to] of links) this.block(from, to);
    if (!isNoticed) return;
    const isCut = (a: Party, b: Party): boolean => links.some(([from, to]) => from === a && to === b);
    for (const wire of this.wires) if (isCut(wire.from, wire.to) || isCut(wire.to, wire.from)) wire.break();
  }

  heal(links: readonly Link[]): void {
    for (const [from, to] of links) this.unblock(from, to);
  }

  block(from: Party, to: Party): void {
    this.#path(from, to).isBlocked = true;
  }

  /** Unblocks a link and sends its held messages: connections survive an unnoticed partition. */
  unblock(from: Party, to: Party): void {
    const path = this.#path(from, to);
    path.isBlocked = false;
    const { held } = path;
    path.held = [];
    for (const depart of held) depart();
  }

  healAll(settings: WorldNetworkSettings): void {
    this.settings = settings;
    this.bandwidths.limit(undefined);
    for (const path of this.#paths.values()) {
      path.isBlocked = false;
      const { held } = path;
      path.held = [];
      for (const depart of held) depart();
    }
  }

  latency(): number {
    return this.settings.latencyMin + this.#random.below(this.settings.latencySpread);
  }

  later(callback: () => void): void {
    this.#machine.after(1 + this.#random.below(this.settings.noticeMax), callback);
  }

  transmit(from: Party, to: Party, direction: Direction, arrive: OnPart, bytes = 0): void {
    this.bandwidths.send([from, to], direction.unsent, bytes, (start, end) =>
      this.#propagate(from, to, direction, () => arrive(start, end)),
    );
  }

  #propagate(from: Party, to: Party, direction: Direction, arrive: () => void): void {
    const path = this.#path(from, to);
    const depart = (): void => {
      const at = Math.max(direction.lastArrival, this.#machine.queue.now + this.latency() + this.#delayOf(direction));
      direction.lastArrival = at;
      this.#machine.after(at - this.#machine.queue.now, arrive);
    };
    if (path.isBlocked) path.held.push(depart);
    else depart();
  }

  #delayOf(direction: Direction): number {
    if (direction.fixedDelayUnits !== undefined) return direction.fixedDelayUnits;
    const { delays } = this.settings;
    const { now } = this.#machine.queue;
    if (delays === undefined || now < delays.from) return 0;
    if (direction.delay === undefined || now >= direction.delay.until) {
      const units = this.#random.chance(delays.share) ? this.#random.below(delays.unitsMax) : 0;
      direction.delay = { units, until: now + this.#random.below(2 * delays.unitsMax) };
      if (this.#random.chance(delays.stallRate)) return delays.unitsMax * (2 + this.#random.below(2));
    }
    return direction.delay.units;
  }

  #path(from: Party, to: Party): Path {
    const key = from * 1_000 + to;
    let path = this.#paths.get(key);
    if (path === undefined) this.#paths.set(key, (path = { isBlocked: false, held: [] }));
    return path;
  }
}
