import { UNITS_PER_MS } from '@zkl/testing/virtual-time';
import { ProcessFaults, type ProcessFault, type ProcessFaultContext } from '../shared/process-faults.ts';
import type { Link } from '../shared/faults.ts';
import type { SessionRecord } from './checker-records.ts';
import type { ClientProgram } from './client-process-interface.ts';
import { CLIENTS_FROM, type Party, type Wire, type WorldNetwork } from './network.ts';
import type { Machines } from './members/machines.ts';
import type { WorldServer } from './server.ts';
import type { WorldFaultWeights, WorldSettings } from './settings.ts';

type FaultKind = keyof WorldFaultWeights;

interface WorldFaultContext extends ProcessFaultContext<FaultKind, WorldServer> {
  readonly settings: WorldSettings;
  readonly network: WorldNetwork;
  readonly clients: readonly ClientProgram[];
  readonly sessions: ReadonlyMap<number, SessionRecord>;
  readonly forced: Set<number>;
  /** The machines that can run servers. Undefined if the members never change. */
  readonly machines: Machines | undefined;
  startClient(slot: number): void;
}

const MILD_NETWORK = { latencyMin: 1, latencySpread: 4, noticeMax: 40, splitRate: 0 };

/** Injects faults into a simulation of whole servers. They affect clients as well as servers. */
export class WorldFaults extends ProcessFaults<FaultKind, WorldServer, WorldFaultContext> {
  protected readonly slowDisk = { readUnits: 10, writeUnits: 80, spreadUnits: 150, stallRate: 0.03 };
  protected readonly mildDisk = { readUnits: 1, writeUnits: 1, spreadUnits: 4, stallRate: 0 };
  /** While true, no fault is injected into servers or the network between them. */
  isHeld = false;
  #hasFirstWrite = false;

  override start(): void {
    const { servers, settings } = this.context;
    for (const server of servers) server.deleteMs = settings.work?.deleteMs ?? 0;
    for (const server of servers) server.start();
    super.start();
  }

  override healAll(): void {
    super.healAll();
    const { network, servers, clients } = this.context;
    network.healAll(MILD_NETWORK);
    for (const server of servers) server.deleteMs = 0;
    for (const server of servers) server.start();
    for (const [slot, client] of [...clients.entries()]) {
      client.process.resume();
      if (!client.process.isAlive) this.context.startClient(slot);
    }
  }

  /**
   * Cuts the power of the first leader before any other server has its first write, so that the
   * others must assign a new cluster UUID.
   */
  onLogged(server: WorldServer): void {
    if (this.#hasFirstWrite) return;
    this.#hasFirstWrite = true;
    const { settings, network } = this.context;
    if (!settings.firstLeaderFails || this.isOver) return;
    this.context.after(0, () => {
      // The network switch loses power too, so the messages in flight are lost.
      for (const wire of network.wires) if (wire.from === server.id || wire.to === server.id) wire.break();
      if (this.end(server, () => server.losePower())) this.context.count('founder lost');
    });
  }

  /** The server loses power in the middle of a membership change. */
  interrupt(server: WorldServer): void {
    this.context.after(0, () => {
      if (this.isOver || this.isHeld) return;
      if (this.end(server, () => server.losePower())) this.context.count('change interrupted');
    });
  }

  protected override victim(): WorldServer {
    const { machines, random } = this.context;
    const victim = super.victim();
    return machines !== undefined && victim.isAbsent ? random.pick(machines.present) : victim;
  }

  protected inject(kind: FaultKind, index: number): void {
    this.context.trace.add(5, 0, index);
    if (this.#inject(kind)) this.context.count(kind);
  }

  /** Injects a fault. Returns false if it is not possible at the moment. */
  #inject(kind: FaultKind): boolean {
    return kind.startsWith('client') || kind === 'expire'
      ? this.#injectClientFault(kind, this.context.random.pick(this.context.clients))
      : !this.isHeld && this.#injectServerFault(kind, this.victim());
  }

  #injectServerFault(kind: FaultKind, victim: WorldServer): boolean {
    const isLink = (a: Party, b: Party): boolean => isServer(a) && isServer(b) && (a === victim.id || b === victim.id);
    switch (kind) {
      case 'wipe': {
        const { machines } = this.context;
        if (!(machines?.canLose(victim) ?? this.canLose(victim))) return false;
        if (machines === undefined) victim.loseDisk();
        else machines.loseDisk(victim);
        this.later(() => victim.start());
        return true;
      }
      case 'breakLink':
        return this.#break(isLink);
      case 'silentLink':
        return this.#silence(isLink);
      default:
        return this.injectProcessFault(kind as ProcessFault, victim);
    }
  }

  #injectClientFault(kind: FaultKind, victim: ClientProgram): boolean {
    const { random, settings, servers } = this.context;
    const { party } = victim;
    switch (kind) {
      case 'clientDies':
        if (!victim.process.isAlive) return false;
        victim.kill();
        this.later(() => this.context.startClient(party - CLIENTS_FROM));
        return true;
      case 'clientPauses':
        return this.#pauseClient(victim, random.below(2 * settings.faultLasts));
      case 'clientSleeps':
        return this.#pauseClient(
          victim,
          random.between(1, 3) * settings.sessionTimeoutMs * UNITS_PER_MS,
          random.chance(0.5),
        );
      case 'clientBreaks':
        return this.#break((a, b) => a === party || b === party);
      case 'clientSilence':
        return this.#silence((a, b) => a === party || b === party);
      case 'clientCutOff': {
        const reached = new Set(servers.filter(() => random.chance(0.4)).map(({ id }) => id));
        const isCut = (a: Party, b: Party): boolean =>
          (a === party && !reached.has(b)) || (b === party && !reached.has(a));
        return this.cutIfAny(
          this.#clientLinks(party).filter(([a, b]) => isCut(a, b)),
          `${victim.name} is cut off`,
        );
      }
      case 'clientOneWay': {
        const isOut = random.chance(0.5);
        const links = this.#clientLinks(party).filter(([from]) => (from === party) === isOut);
        return this.cutIfAny(links, `nothing ${isOut ? 'leaves' : 'reaches'} ${victim.name}`);
      }
      case 'expire':
        return this.#expire();
      default:
        return false;
    }
  }

  #pauseClient(victim: ClientProgram, units: number, isMachineAsleep = false): boolean {
    const { process } = victim;
    if (!process.isAlive || process.isPaused) return false;
    victim.log(isMachineAsleep ? 'sleeps with its machine' : 'pauses');
    if (isMachineAsleep) process.sleep();
    else process.pause();
    this.context.after(1 + units, () => {
      if (!process.isAlive || !process.isPaused) return;
      victim.log('goes on');
      process.resume();
    });
    return true;
  }

  #expire(): boolean {
    const { random, sessions, forced, servers } = this.context;
    const leader = servers.find(({ isLeading }) => isLeading);
    const open = [...sessions.keys()].filter((id) => !forced.has(id));
    if (leader === undefined || open.length === 0) return false;
    const id = random.pick(open);
    forced.add(id);
    leader.log(`is told to expire session 0x${id.toString(16)}`);
    leader.expireSession(BigInt(id));
    return true;
  }

  /** Breaks a random matching connection, which loses the messages in flight. */
  #break(isOne: (a: Party, b: Party) => boolean): boolean {
    return this.#faultConnection(isOne, 'breaks', (wire) => wire.break());
  }

  #silence(isOne: (a: Party, b: Party) => boolean): boolean {
    return this.#faultConnection(isOne, 'dies without a word', (wire) => wire.fallSilent());
  }

  #faultConnection(isOne: (a: Party, b: Party) => boolean, what: string, inject: (wire: Wire) => void): boolean {
    const { random, network, trace } = this.context;
    const wires = network.wires.filter(({ from, to }) => isOne(from, to));
    if (wires.length === 0) return false;
    const wire = random.pick(wires);
    trace.line(0, `the connection from ${wire.from} to ${wire.to} ${what}`);
    inject(wire);
    return true;
  }

  #clientLinks(party: Party): Link[] {
    return this.context.servers.flatMap(
      ({ id }) =>
        [
          [party, id],
          [id, party],
        ] as const,
    );
  }

  protected cutIfAny(links: readonly Link[], what: string): boolean {
    if (links.length > 0) this.cut(links, what, this.context.random.chance(0.4));
    return links.length > 0;
  }
}

function isServer(party: Party): boolean {
  return party < CLIENTS_FROM;
}
