import type { FaultContext, FaultyServer, Link } from '../faults.ts';
import type { Events } from '../drive-event-loop.ts';
import type { LivenessSettings, PermanentFault } from './settings.ts';

/** A hung disk never responds, a full one rejects writes, and a failing one ends the process. */
export type DiskFault = 'hungDisk' | 'fullDisk' | 'failingDisk';

/** How one level of the simulator injects the faults. Times are in units of virtual time. */
export interface PermanentFaultContext<V extends FaultyServer> extends Omit<FaultContext<never, V>, 'settings'> {
  readonly liveness: LivenessSettings;
  readonly electionTimeout: number;
  isQuorum(servers: readonly V[]): boolean;
  runFor(units: number): Events;
  crash(server: V): void;
  /** Stops the server gracefully, and starts it again. */
  restart(server: V): void;
  slowDownDisk(server: V, syncUnits: number): void;
  breakDisk(server: V, fault: DiskFault): void;
}

/** Picks a healthy, connected quorum, and gives the other servers faults that do not heal. */
export class PermanentFaults<V extends FaultyServer> {
  readonly #context: PermanentFaultContext<V>;
  readonly #victims = new Map<V, readonly PermanentFault[]>();
  #isOver = false;

  constructor(context: PermanentFaultContext<V>) {
    this.#context = context;
  }

  isHealthy(server: V): boolean {
    return !this.#victims.has(server);
  }

  has(server: V, fault: PermanentFault): boolean {
    return this.#victims.get(server)?.includes(fault) === true;
  }

  /** Starts the faults. Once this returns, nothing more happens to the healthy servers. */
  *start(): Events {
    const context = this.#context;
    const { servers, liveness, trace } = context;
    if (liveness.movesLeader) yield* this.#moveLeader();
    this.#pickVictims();
    trace.line(0, `permanent faults begin: ${this.describe()}`);
    if (liveness.healthySync > 0) {
      context.count('permanent allDisksSlow');
      for (const server of servers) context.slowDownDisk(server, this.#units(liveness.healthySync));
    }
    for (const [victim, faults] of this.#victims) for (const fault of faults) this.#inject(fault, victim);
    if (liveness.interruption !== undefined) yield* this.#interruptLeader();
  }

  /** Stops repeating faults. The caller repairs the servers and the network. */
  stop(): void {
    this.#isOver = true;
  }

  describe(): string {
    const victims = [...this.#victims].map(([{ id }, faults]) => `${id} has ${faults.join(' and ')}`);
    return [...victims, ...(this.#context.liveness.healthySync > 0 ? ['all disks are slow'] : [])].join(', ');
  }

  *#moveLeader(): Events {
    const leader = this.#context.servers.find(({ isLeading }) => isLeading);
    if (leader === undefined) return;
    leader.pause();
    yield* this.#context.runFor(this.#units(2));
    leader.resume();
    yield* this.#context.runFor(this.#units(1));
  }

  #pickVictims(): void {
    const { servers, random, liveness } = this.#context;
    const first = { leader: servers.filter(({ isLeading }) => isLeading), highestId: servers.slice(-1), any: [] };
    for (const server of new Set([...first[liveness.firstVictim], ...random.shuffled(servers)])) {
      const faults = liveness.faults[this.#victims.size];
      const others = servers.filter((other) => other !== server && other.counts && this.isHealthy(other));
      if (faults !== undefined && this.#context.isQuorum(others)) this.#victims.set(server, faults);
    }
  }

  #inject(fault: PermanentFault, victim: V): void {
    const context = this.#context;
    const { network, random, liveness } = context;
    context.count(`permanent ${fault}`);
    switch (fault) {
      case 'slowDisk':
        return context.slowDownDisk(victim, this.#units(liveness.healthySync + liveness.slowSync));
      case 'hungDisk':
      case 'fullDisk':
      case 'failingDisk':
        return context.breakDisk(victim, fault);
      case 'oneWay': {
        const end = random.below(2);
        return this.#cut(this.#linksOf(victim).filter((link) => link[end] === victim.id));
      }
      case 'someLinks':
        return this.#cut(this.#someLinksOf(victim));
      case 'flappingLinks': {
        const links = this.#someLinksOf(victim);
        return this.#repeat(
          () => this.#cut(links),
          () => network.heal(links),
        );
      }
      case 'pauses':
        return this.#repeat(
          () => victim.pause(),
          () => victim.resume(),
        );
      case 'crashLoop':
        return this.#repeat(
          () => context.crash(victim),
          () => victim.start(),
        );
      case 'down':
        return context.crash(victim);
    }
  }

  *#interruptLeader(): Events {
    const context = this.#context;
    const { servers, liveness, random } = context;
    yield* context.runFor(this.#units(liveness.interruptionAfter));
    const leader = servers.find((server) => server.isLeading && this.isHealthy(server));
    if (leader === undefined) return;
    context.count('healthy leader interrupted');
    if (liveness.interruption === 'stop') return context.restart(leader);
    if (liveness.interruption === 'crash') context.crash(leader);
    else leader.pause();
    yield* context.runFor(this.#units(3 * random.fraction()));
    leader.resume();
    leader.start();
  }

  #repeat(begin: () => void, end: () => void): void {
    const { faultLasts, faultReturns } = this.#context.liveness;
    begin();
    this.#within(faultLasts, () => {
      end();
      this.#within(faultReturns, () => this.#repeat(begin, end));
    });
  }

  /** Calls back after at least half of this time. A regular fault can hit every new attempt. */
  #within(timeouts: number, action: () => void): void {
    const share = (1 + this.#context.random.fraction()) / 2;
    this.#context.after(this.#units(share * timeouts), () => {
      if (!this.#isOver) action();
    });
  }

  #cut(links: readonly Link[]): void {
    const { network, random, trace } = this.#context;
    if (trace.isPrinted) trace.line(0, `nothing gets from ${links.map((link) => link.join(' to ')).join(', ')}`);
    network.cut(links, random.chance(0.5));
  }

  #linksOf(victim: V): Link[] {
    const others = this.#context.servers.filter((server) => server !== victim);
    return others.flatMap(({ id }): Link[] => [
      [victim.id, id],
      [id, victim.id],
    ]);
  }

  #someLinksOf(victim: V): Link[] {
    const { random } = this.#context;
    const links = random.shuffled(this.#linksOf(victim));
    return links.slice(0, random.between(1, links.length));
  }

  #units(timeouts: number): number {
    return Math.ceil(timeouts * this.#context.electionTimeout);
  }
}
