import { UNITS_PER_TICK } from '../shared/ticks.ts';
import { corruptHardState, corruptSomeFile } from './disk-faults.ts';
import type { Operator } from './membership-operator.ts';
import type { NodeFaultWeights, NodeSettings } from './settings.ts';
import type { NodeServer } from './server.ts';
import type { Link } from '../shared/faults.ts';
import { ProcessFaults, type ProcessFaultContext } from '../shared/process-faults.ts';
import { MILD_NETWORK, type VirtualNetwork } from '../shared/virtual-network.ts';

type FaultKind = keyof NodeFaultWeights;

interface NodeFaultContext extends ProcessFaultContext<FaultKind, NodeServer> {
  readonly settings: NodeSettings;
  readonly network: VirtualNetwork;
  readonly operator: Operator;
}

/** Injects faults into a simulation of consensus nodes with their log stores. */
export class NodeFaults extends ProcessFaults<FaultKind, NodeServer, NodeFaultContext> {
  protected readonly slowDisk = { readUnits: 20, writeUnits: 150, spreadUnits: 300, stallRate: 0.05 };
  protected readonly mildDisk = { readUnits: 1, writeUnits: 1, spreadUnits: 10, stallRate: 0 };

  override start(): void {
    const { servers, settings, random } = this.context;
    const late = settings.lateServers === 0 ? [] : random.shuffled(servers).slice(0, settings.lateServers);
    for (const server of servers) {
      if (!late.includes(server)) server.start();
      else
        this.context.after(random.below(settings.safetyTicks * UNITS_PER_TICK), () => {
          if (!this.isOver) server.start();
        });
    }
    super.start();
  }

  override healAll(): void {
    super.healAll();
    const { network, servers } = this.context;
    for (const server of servers) server.turnDelayMax = Math.min(server.turnDelayMax, 8);
    network.healAll(MILD_NETWORK);
    for (const server of servers) server.start();
  }

  protected override victim(): NodeServer {
    for (;;) {
      const victim = super.victim();
      if (!victim.isAbsent) return victim;
    }
  }

  protected override canLose(victim: NodeServer): boolean {
    return this.context.operator.canLose(victim);
  }

  protected inject(kind: FaultKind, index: number): void {
    this.context.trace.add(5, 0, index);
    if (this.#inject(kind, this.victim())) this.context.count(kind);
  }

  /** Injects a fault. Returns false if it is not possible at the moment. */
  #inject(kind: FaultKind, victim: NodeServer): boolean {
    const { random } = this.context;
    const { disk } = victim;
    switch (kind) {
      case 'breakLink':
        return this.#breakLink(victim);
      case 'swizzle':
        return this.#swizzle();
      case 'rollingRestart':
        return this.#restartAll();
      case 'readError':
        disk.readErrors = random.between(1, 2);
        victim.log('its disk refuses to read');
        return true;
      case 'wipe':
        return this.#damage(victim, () => disk.wipe(), 'its disk is lost');
      case 'rot':
        return this.#rot(victim, (server) => corruptSomeFile(server, random));
      case 'rotHardState':
        return this.#rot(victim, (server) => corruptHardState(server, random));
      case 'misread':
        if (!this.canLose(victim) || !this.end(victim, () => victim.kill())) return false;
        victim.damagedInRun = victim.runNumber;
        disk.misreads = random.between(1, 2);
        this.later(() => (disk.misreads = 0), 4);
        return true;
      case 'misdirect':
        if (!this.canLose(victim) || !victim.isRunning) return false;
        victim.damagedInRun = victim.runNumber;
        disk.misdirects = 1;
        this.later(() => {
          disk.misdirects = 0;
          this.end(victim, () => victim.losePower());
        });
        return true;
      default:
        return this.injectProcessFault(kind, victim);
    }
  }

  /** Stops the server's process, damages its disk, and restarts it later. */
  #damage(victim: NodeServer, destroy: () => void, what: string): boolean {
    if (!this.canLose(victim)) return false;
    if (this.context.random.chance(0.5)) victim.kill();
    else victim.losePower();
    victim.damage(destroy, what);
    this.context.network.forget(victim.id);
    this.later(() => victim.start());
    return true;
  }

  /**
   * Corrupts the disk of a stopped or a running server. A running one is restarted later, so that
   * it reads the corrupted data.
   */
  #rot(victim: NodeServer, corrupt: (server: NodeServer) => void): boolean {
    if (!victim.isRunning || this.context.random.chance(0.6)) {
      return this.#damage(victim, () => corrupt(victim), 'its disk rots');
    }
    if (!this.canLose(victim)) return false;
    victim.damage(() => corrupt(victim), 'its disk rots beneath it');
    this.later(() => this.end(victim, () => victim.kill()));
    return true;
  }

  #breakLink(victim: NodeServer): boolean {
    const others = this.context.servers.filter((server) => server !== victim);
    if (others.length === 0) return false;
    this.context.network.breakLink(victim.id, this.context.random.pick(others).id);
    return true;
  }

  protected cutIfAny(links: readonly Link[], what: string): boolean {
    const isNoticed = this.context.random.chance(0.5);
    if (links.length > 0) this.cut(links, what, isNoticed);
    return links.length > 0;
  }

  /** Blocks random links one after the other, and unblocks each after a delay of its own. */
  #swizzle(): boolean {
    const { network, random, trace } = this.context;
    for (const link of this.links(() => true)) {
      if (random.chance(0.5)) continue;
      this.later(() => {
        trace.line(0, `clogged: ${link[0]} -> ${link[1]}`);
        network.cut([link], false);
        this.later(() => network.heal([link]));
      });
    }
    return this.context.servers.length > 1;
  }

  /** A rolling restart: each server is stopped when the previous one is probably back. */
  #restartAll(): boolean {
    const { random, servers, settings } = this.context;
    for (const [turn, server] of random.shuffled(servers).entries()) {
      this.context.after(1 + turn * 2 * settings.faultLasts, () => {
        if (!this.isOver) this.end(server, () => server.stop());
      });
    }
    return true;
  }
}
