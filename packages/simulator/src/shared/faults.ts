import type { ServerId } from '@zkl/consensus';
import type { Random } from './random.js';
import type { Trace } from './trace.js';

/** One direction between two of those who talk to each other. */
export type Link = readonly [from: number, to: number];

/** What every level's servers can be asked and told. */
export interface FaultyServer {
  readonly id: ServerId;
  readonly isRunning: boolean;
  readonly isLeading: boolean;
  /** Its disk holds a history, whole: it counts for a quorum, now or after its next start. */
  readonly counts: boolean;
  /** Does nothing when it runs. */
  start(): void;
  pause(): void;
  resume(): void;
  /** It was to lose its power soon, and is not any more. */
  cancelPowerLoss?(): void;
}

/** Faults of each kind are drawn as often as its weight says. */
export interface FaultSettings<K extends string> {
  readonly faults: Readonly<Record<K, number>>;
  /** Mean units between two faults; 0 for none. */
  readonly faultEvery: number;
  /** Mean units that a fault lasts. */
  readonly faultLasts: number;
  /** Faults prefer the leader with this probability. */
  readonly aimAtLeader: number;
}

export interface FaultContext<K extends string, V extends FaultyServer> {
  readonly settings: FaultSettings<K>;
  readonly random: Random;
  readonly trace: Trace;
  readonly servers: readonly V[];
  readonly network: {
    /** From now on nothing goes these ways. `isNoticed`: connections end too. */
    cut(links: readonly Link[], isNoticed: boolean): void;
    heal(links: readonly Link[]): void;
  };
  after(units: number, action: () => void): void;
  count(what: string): void;
}

/**
 * The schedule of faults: chance decides when something breaks, what, where, and when it is mended.
 * What breaks are plain methods of servers, disks and networks. So whoever steps a run can break
 * the same things by hand.
 *
 * What destroys what a disk held durably strikes a server only while a quorum of the others counts:
 * no protocol could stand the loss of more copies. Power may be lost everywhere at once.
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

  /** All that was broken is mended, and nothing breaks any more. */
  get isOver(): boolean {
    return this.#isOver;
  }

  start(): void {
    if (this.context.settings.faultEvery > 0 && this.#kinds.length > 0) this.#nextLater();
  }

  /** Nothing breaks any more. A level mends what is broken, as far as an operator would. */
  healAll(): void {
    this.#isOver = true;
  }

  /** @param index - Goes into the trace. */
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

  /** Whether a quorum of the other servers counts. */
  protected canLose(victim: V): boolean {
    const { servers } = this.context;
    const quorum = Math.floor(servers.length / 2) + 1;
    return servers.filter((server) => server !== victim && server.counts).length >= quorum;
  }

  /** Ends its process, and starts it again later. False when it does not run. */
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

  /** Often long enough for the others to elect another leader meanwhile. */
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

  /** All ways between servers that are to be cut. */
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
