import type { Envelope, Message, ServerId } from '@zkl/consensus';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import { Bandwidths, type BandwidthSettings, type SendQueue } from './bandwidths.ts';
import type { Link } from './faults.ts';

/** How the network behaves. Times are in units of virtual time. */
export interface NetworkSettings {
  readonly latencyMin: number;
  readonly latencySpread: number;
  /** Default: unlimited. */
  readonly bandwidths?: BandwidthSettings | undefined;
  /** The longest time until a server notices that its connection has ended. */
  readonly noticeMax: number;
  readonly reconnectMax: number;
  /** Message faults that the real transport excludes. The core must be safe despite them. */
  readonly dropRate: number;
  readonly duplicateRate: number;
  readonly reorderRate: number;
}

/**
 * The network after all faults have ended. It is fast and reliable, so that only a bug in the
 * protocol can keep the servers from converging.
 */
export const MILD_NETWORK: NetworkSettings = {
  latencyMin: 1,
  latencySpread: 20,
  noticeMax: 20,
  reconnectMax: 100,
  dropRate: 0,
  duplicateRate: 0,
  reorderRate: 0,
};

export interface NetworkEvents {
  onMessage(to: ServerId, from: ServerId, message: Message): void;
  /** A part of a message has arrived. */
  onReceiving(to: ServerId, from: ServerId): void;
  onPeerUp(at: ServerId, peer: ServerId): void;
  onPeerLost(at: ServerId, peer: ServerId): void;
}

/** Observes the network without affecting the simulation. */
export interface NetworkObserver {
  /** A message is sent. `arrivesAt` is undefined if its link is blocked. */
  onSent(link: Link, message: Message, arrivesAt: number | undefined): void;
  onLinkChanged(link: Link, isBlocked: boolean): void;
}

/** One direction of the network between two servers. */
interface Path {
  /** The id of the connection that the receiver considers open in this direction; 0 for none. */
  connection: number;
  /** The arrival time of the last message. Later messages do not arrive before it. */
  lastArrival: number;
  /** Messages are held, as if routers lost every packet, until the path is open again. */
  blocked: boolean;
  held: (() => void)[];
  readonly unsent: SendQueue;
}

/** About the size of a frame without blocks, and of a block without its payload. */
const HEADER_BYTES = 32;
const HELD_MAX = 10_000;
/** The longest delay of a duplicated message, in units of virtual time. */
const DUPLICATE_DELAY_MAX = 4_000;

/**
 * The simulated connections between servers. On each, messages arrive in order and at most once.
 * When one ends, messages in flight may be lost, and each end notices after its own delay. Some
 * runs also drop, duplicate and reorder messages on a live connection.
 */
export class VirtualNetwork {
  settings: NetworkSettings;
  readonly bandwidths: Bandwidths;
  observer: NetworkObserver | undefined;
  /** A connection breaks once it has been blocked for this long. By default it never does. */
  silenceMax: number | undefined;
  readonly #queue: EventQueue;
  readonly #random: Random;
  readonly #events: NetworkEvents;
  /** The network path between each pair of servers, indexed by sender and then receiver. */
  readonly #paths: Path[][] = [];
  readonly #alive = new Set<ServerId>();
  readonly #ids: readonly ServerId[];
  /** How often each server has lost its disk. */
  readonly #lives = new Map<ServerId, number>();
  #connections = 0;

  constructor(
    ids: readonly ServerId[],
    queue: EventQueue,
    random: Random,
    settings: NetworkSettings,
    events: NetworkEvents,
  ) {
    this.#ids = ids;
    this.#queue = queue;
    this.#random = random;
    this.settings = settings;
    this.#events = events;
    this.bandwidths = new Bandwidths(queue, settings.bandwidths);
    for (const from of ids) {
      const paths: Path[] = (this.#paths[from] = []);
      for (const to of ids) paths[to] = { connection: 0, lastArrival: 0, blocked: false, held: [], unsent: [] };
    }
  }

  /** Connects a starting server to all running ones. */
  attach(id: ServerId): void {
    this.#alive.add(id);
    for (const other of this.#ids) if (other !== id && this.#alive.has(other)) this.#connectSoon(id, other);
  }

  /** Disconnects a server that has died. The others notice after a delay. */
  detach(id: ServerId): void {
    this.#alive.delete(id);
    for (const other of this.#ids) {
      if (other === id) continue;
      this.#path(other, id).connection = 0;
      this.#loseSoon(id, other);
    }
  }

  /**
   * Drops the pending duplicates for a server that has lost its disk, because it can no longer tell
   * old messages from new ones. A real connection does not outlive its process either.
   */
  forget(id: ServerId): void {
    this.#lives.set(id, this.#livesOf(id) + 1);
  }

  /** Breaks the connection between two servers. They reconnect after a delay. */
  breakLink(a: ServerId, b: ServerId): void {
    this.#loseSoon(a, b);
    this.#loseSoon(b, a);
  }

  /** Blocks these links. If `isNoticed` is true, their connections break too. */
  cut(links: readonly Link[], isNoticed: boolean): void {
    for (const [from, to] of links) {
      this.block(from, to);
      if (isNoticed) this.breakLink(from, to);
    }
  }

  heal(links: readonly Link[]): void {
    for (const [from, to] of links) this.unblock(from, to);
  }

  /** Blocks one direction between two servers, without either of them noticing. */
  block(from: ServerId, to: ServerId): void {
    const path = this.#path(from, to);
    path.blocked = true;
    this.observer?.onLinkChanged([from, to], true);
    if (this.silenceMax === undefined) return;
    const { held } = path;
    this.#queue.after(this.silenceMax, () => {
      // Unblocking replaces the list.
      if (path.held === held) this.breakLink(from, to);
    });
  }

  /** Unblocks a link. Its held messages arrive late, unless the connection has ended meanwhile. */
  unblock(from: ServerId, to: ServerId): void {
    const path = this.#path(from, to);
    if (!path.blocked) return;
    path.blocked = false;
    this.observer?.onLinkChanged([from, to], false);
    const held = path.held;
    path.held = [];
    for (const send of held) send();
    if (path.connection === 0) this.#connectSoon(from, to);
  }

  /** Unblocks all links, and replaces the connections that may have lost messages. */
  healAll(settings: NetworkSettings): void {
    const { dropRate, reorderRate } = this.settings;
    const isHarsh = dropRate > 0 || reorderRate > 0;
    this.bandwidths.limit(undefined);
    this.settings = settings;
    for (const from of this.#ids) {
      for (const to of this.#ids) {
        if (from === to) continue;
        this.unblock(from, to);
        if (from < to && (isHarsh || !this.#isConnected(from, to))) this.#reconnect(from, to);
      }
    }
  }

  send(from: ServerId, envelopes: readonly Envelope[]): void {
    for (const { to, message } of envelopes) this.sendOne(from, to, message);
  }

  sendOne(from: ServerId, to: ServerId, message: Message): void {
    const path = this.#paths[from]![to];
    // The message belongs to the connection that the sender believes it has, which may be closed.
    const connection = this.#paths[to]?.[from]!.connection ?? 0;
    if (path === undefined || connection === 0) return;
    const { dropRate, duplicateRate } = this.settings;
    if (this.#random.chance(dropRate)) return;
    const bytes = sizeOf(message);
    this.bandwidths.send([from, to], path.unsent, bytes, (_start, end) => {
      if (end < bytes) this.#transmitPart(from, to, path, connection);
      else this.#transmit(from, to, path, connection, message);
    });
    if (this.#random.chance(duplicateRate)) this.#sendDuplicate(from, to, message);
  }

  /** True while messages from `from` arrive at `to`. */
  isOpen(from: ServerId, to: ServerId): boolean {
    const path = this.#path(from, to);
    return path.connection !== 0 && !path.blocked && this.#alive.has(from) && this.#alive.has(to);
  }

  /** Draws the latency of a message. */
  latency(): number {
    return this.settings.latencyMin + this.#random.below(this.settings.latencySpread);
  }

  #transmitPart(from: ServerId, to: ServerId, path: Path, connection: number): void {
    if (path.blocked) return;
    this.#queue.after(this.latency(), () => {
      if (path.connection === connection && this.#alive.has(to)) this.#events.onReceiving(to, from);
    });
  }

  #transmit(from: ServerId, to: ServerId, path: Path, connection: number, message: Message): void {
    const deliver = (): void => {
      if (path.connection === connection && this.#alive.has(to)) this.#events.onMessage(to, from, message);
    };
    const depart = (): void => {
      let arrival = this.#queue.now + this.latency();
      if (!this.#random.chance(this.settings.reorderRate)) {
        arrival = Math.max(arrival, path.lastArrival);
        path.lastArrival = arrival;
      }
      this.#queue.after(arrival - this.#queue.now, deliver);
      this.observer?.onSent([from, to], message, arrival);
    };
    if (!path.blocked) return depart();
    this.observer?.onSent([from, to], message, undefined);
    if (path.held.length < HELD_MAX) path.held.push(depart);
  }

  /**
   * Delivers a duplicate much later, even on a new connection. The receiver must recognize a
   * message of an earlier attempt by its number.
   */
  #sendDuplicate(from: ServerId, to: ServerId, message: Message): void {
    const lives = this.#livesOf(to);
    this.#queue.after(this.#random.below(DUPLICATE_DELAY_MAX), () => {
      if (this.#livesOf(to) === lives && this.#alive.has(to) && !this.#path(from, to).blocked)
        this.#events.onMessage(to, from, message);
    });
  }

  /**
   * After a delay, `to` notices that its connection with `from` has ended. Messages that arrive
   * before that are still delivered.
   */
  #loseSoon(from: ServerId, to: ServerId): void {
    const path = this.#path(from, to);
    const { connection } = path;
    if (connection === 0) return;
    this.#queue.after(this.#random.below(this.settings.noticeMax), () => {
      if (path.connection === connection) this.#lose(from, to, path);
    });
  }

  #lose(from: ServerId, to: ServerId, path: Path): void {
    path.connection = 0;
    if (this.#alive.has(to)) this.#events.onPeerLost(to, from);
    this.#connectSoon(from, to);
  }

  #connectSoon(a: ServerId, b: ServerId): void {
    this.#queue.after(this.#random.below(this.settings.reconnectMax), () => this.#connect(a, b));
  }

  #reconnect(a: ServerId, b: ServerId): void {
    this.breakLink(a, b);
    this.#connectSoon(a, b);
  }

  /**
   * Connects two servers if both directions are open. That ends any old connection at either end.
   */
  #connect(a: ServerId, b: ServerId): void {
    if (!this.#alive.has(a) || !this.#alive.has(b)) return;
    const there = this.#path(a, b);
    const back = this.#path(b, a);
    if (there.connection !== 0 && there.connection === back.connection) return;
    if (there.blocked || back.blocked) return;
    if (there.connection !== 0) this.#lose(a, b, there);
    if (back.connection !== 0) this.#lose(b, a, back);
    const connection = ++this.#connections;
    for (const [from, to, path] of this.#random.shuffled([
      [a, b, there],
      [b, a, back],
    ] as const)) {
      path.connection = connection;
      path.lastArrival = 0;
      path.unsent.length = 0;
      this.#events.onPeerUp(to, from);
    }
  }

  #isConnected(a: ServerId, b: ServerId): boolean {
    const { connection } = this.#path(a, b);
    return connection !== 0 && connection === this.#path(b, a).connection;
  }

  #livesOf(id: ServerId): number {
    return this.#lives.get(id) ?? 0;
  }

  #path(from: ServerId, to: ServerId): Path {
    return this.#paths[from]![to]!;
  }
}

function sizeOf(message: Message): number {
  if (message.kind !== 'append') return HEADER_BYTES;
  return message.blocks.reduce((bytes, { payload }) => bytes + HEADER_BYTES + payload.byteLength, HEADER_BYTES);
}
