import type { ServerId } from '@zkl/consensus';
import type { Random } from '@zkl/testing/virtual-time';
import type { Trace } from './trace.ts';

/** One direction of the simulated network between two servers or clients. */
export type Link = readonly [from: number, to: number];

/** What fault injection needs from a simulated server, in every kind of simulation. */
export interface FaultyServer {
  readonly id: ServerId;
  readonly isRunning: boolean;
  readonly isLeading: boolean;
  /** Whether the disk has an intact log, so that the server counts towards quorums. */
  readonly counts: boolean;
  /** Starts the server, unless it is already running. */
  start(): void;
  pause(): void;
  resume(): void;
  /** Cancels a power loss that was scheduled for one of the next operations. */
  cancelPowerLoss?(): void;
}

/** The settings of fault injection. Each kind of fault is drawn in proportion to its weight. */
export interface FaultSettings<K extends string> {
  readonly faults: Readonly<Record<K, number>>;
  /** The mean time between two faults, in units of virtual time; 0 for no faults. */
  readonly faultEvery: number;
  /** The mean duration of a fault, in units of virtual time. */
  readonly faultLasts: number;
  /** The probability that a fault targets the leader. */
  readonly aimAtLeader: number;
}

export interface FaultContext<K extends string, V extends FaultyServer> {
  readonly settings: FaultSettings<K>;
  readonly random: Random;
  readonly trace: Trace;
  readonly servers: readonly V[];
  readonly network: {
    /** Blocks these links. If `isNoticed` is true, their connections break too. */
    cut(links: readonly Link[], isNoticed: boolean): void;
    heal(links: readonly Link[]): void;
  };
  after(units: number, action: () => void): void;
  count(what: string): void;
}

/**
 * Schedules random faults: when they happen, their kind, their victim, and when they are healed.
 * The faults themselves are plain methods of servers, disks and networks, so code that steps
 * through a run can inject them too.
 *
 * A fault destroys a server's durable data only while the other servers with intact data are a
 * quorum, because no protocol survives the loss of more copies. All servers may lose power at once.
 */
export abstract class Faults<K extends string, V extends FaultyServer, A extends FaultContext<K, V>> {
  protected readonly context: A;
  readonly #kinds: readonly K[];
  #isOver = false;

  constructor(context: A) {
    this.context = context;
    const weights = Object.entries(context.settings.faults) as [K, number][];
    this.#kinds = weights.flatMap(([kind, weight]) => Array<K>(weight).fill(kind));
  }

  /** True once all faults have been healed, and no more are injected. */
  get isOver(): boolean {
    return this.#isOver;
  }

  start(): void {
    if (this.context.settings.faultEvery > 0 && this.#kinds.length > 0) this.#nextLater();
  }

  /** Stops injecting faults. Subclasses override this to repair what an operator would repair. */
  healAll(): void {
    this.#isOver = true;
  }

  /** @param index - Identifies the kind of fault in the trace hash. */
  protected abstract inject(kind: K, index: number): void;

  #nextLater(): void {
    const { random, settings } = this.context;
    this.context.after(1 + random.below(2 * settings.faultEvery), () => {
      if (this.#isOver) return;
      const kind = random.pick(this.#kinds);
      this.inject(kind, this.#kinds.indexOf(kind));
      this.#nextLater();
    });
  }

  /** Calls back when a fault has lasted long enough, unless all faults have ended by then. */
  protected later(action: () => void, factor = 1): void {
    const { random, settings } = this.context;
    this.context.after(1 + random.below(2 * factor * settings.faultLasts), () => {
      if (!this.#isOver) action();
    });
  }

  protected victim(): V {
    const { random, servers, settings } = this.context;
    const leader = servers.find(({ isLeading }) => isLeading);
    return leader !== undefined && random.chance(settings.aimAtLeader) ? leader : random.pick(servers);
  }

  /** Whether this server may lose its data, because the others with intact data are a quorum. */
  protected canLose(victim: V): boolean {
    const { servers } = this.context;
    const quorum = Math.floor(servers.length / 2) + 1;
    return servers.filter((server) => server !== victim && server.counts).length >= quorum;
  }

  /** Ends a server's process, and restarts it later. Returns false if it is not running. */
  protected end(victim: V, how: () => void): boolean {
    if (!victim.isRunning) return false;
    how();
    this.startLater(victim);
    return true;
  }

  protected startLater(server: V): void {
    this.later(() => {
      server.cancelPowerLoss?.();
      server.start();
    });
  }

  /** Pauses a server, often for long enough that the others elect a new leader. */
  protected pause(victim: V): void {
    victim.pause();
    this.later(() => victim.resume(), this.context.random.pick([1, 4]));
  }

  protected partition(): readonly [links: readonly Link[], what: string] {
    const { random, servers } = this.context;
    const side = new Set(servers.filter(() => random.chance(0.5)).map(({ id }) => id));
    return [this.links((from, to) => side.has(from) !== side.has(to)), `partition {${[...side].join(' ')}} | rest`];
  }

  protected isolation({ id }: V): readonly [links: readonly Link[], what: string] {
    return [this.links((from, to) => from === id || to === id), `${id} is cut off`];
  }

  /** The links between servers for which `isCut` returns true. */
  protected links(isCut: (from: ServerId, to: ServerId) => boolean): readonly Link[] {
    const ids = this.context.servers.map(({ id }) => id);
    return ids.flatMap((from) => ids.filter((to) => from !== to && isCut(from, to)).map((to) => [from, to] as const));
  }

  protected cut(links: readonly Link[], what: string, isNoticed: boolean): void {
    const { network, trace } = this.context;
    trace.line(0, what);
    network.cut(links, isNoticed);
    this.later(() => {
      trace.line(0, `end of: ${what}`);
      network.heal(links);
    });
  }
}
