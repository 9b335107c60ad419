import { UNITS_PER_TICK } from '../shared/event-queue.js';
import { spoilHardState, spoilSomeFile } from './disk-faults.js';
import type { Operator } from './operator.js';
import type { NodeFaultWeights, NodeSettings } from './settings.js';
import type { NodeServer } from './server.js';
import type { Way } from '../shared/faults.js';
import { ProcessFaults, type ProcessFaultSurroundings } from '../shared/process-faults.js';
import { MILD_NETWORK, type VirtualNetwork } from '../shared/virtual-network.js';

type FaultKind = keyof NodeFaultWeights;

interface NodeFaultSurroundings extends ProcessFaultSurroundings<FaultKind, NodeServer> {
  readonly settings: NodeSettings;
  readonly network: VirtualNetwork;
  readonly operator: Operator;
}

/** What goes wrong at the level of nodes. */
export class NodeFaults extends ProcessFaults<FaultKind, NodeServer, NodeFaultSurroundings> {
  protected readonly slowDisk = { readUnits: 20, writeUnits: 150, spreadUnits: 300, stallRate: 0.05 };
  protected readonly mildDisk = { readUnits: 1, writeUnits: 1, spreadUnits: 10, stallRate: 0 };

  override start(): void {
    const { servers, settings, random } = this.around;
    const late = settings.lateServers === 0 ? [] : random.shuffled(servers).slice(0, settings.lateServers);
    for (const server of servers) {
      if (!late.includes(server)) server.start();
      else
        this.around.after(random.below(settings.safetyTicks * UNITS_PER_TICK), () => {
          if (!this.isOver) server.start();
        });
    }
    super.start();
  }

  override healAll(): void {
    super.healAll();
    const { network, servers } = this.around;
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
    return this.around.operator.canLose(victim);
  }

  protected strike(kind: FaultKind, index: number): void {
    this.around.trace.add(5, 0, index);
    if (this.#strike(kind, this.victim())) this.around.count(kind);
  }

  /** False when it cannot strike there and now. */
  #strike(kind: FaultKind, victim: NodeServer): boolean {
    const { random } = this.around;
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
        victim.tell('its disk refuses to read');
        return true;
      case 'wipe':
        return this.#harm(victim, () => disk.wipe(), 'its disk is lost');
      case 'rot':
        return this.#rot(victim, (server) => spoilSomeFile(server, random));
      case 'rotHardState':
        return this.#rot(victim, (server) => spoilHardState(server, random));
      case 'misread':
        if (!this.canLose(victim) || !this.end(victim, () => victim.kill())) return false;
        victim.harmedInRun = victim.runNumber;
        disk.misreads = random.between(1, 2);
        this.later(() => (disk.misreads = 0), 4);
        return true;
      case 'misdirect':
        if (!this.canLose(victim) || !victim.isRunning) return false;
        victim.harmedInRun = victim.runNumber;
        disk.misdirects = 1;
        this.later(() => {
          disk.misdirects = 0;
          this.end(victim, () => victim.losePower());
        });
        return true;
      default:
        return this.strikeProcess(kind, victim);
    }
  }

  /** What it destroys is gone while the process is down. */
  #harm(victim: NodeServer, destroy: () => void, what: string): boolean {
    if (!this.canLose(victim)) return false;
    if (this.around.random.chance(0.5)) victim.kill();
    else victim.losePower();
    victim.harm(destroy, what);
    this.around.network.forget(victim.id);
    this.later(() => victim.start());
    return true;
  }

  /** Rot comes while the process is down, or beneath it while it runs: then the process is ended later, so that it looks at its disk again. */
  #rot(victim: NodeServer, spoil: (server: NodeServer) => void): boolean {
    if (!victim.isRunning || this.around.random.chance(0.6)) {
      return this.#harm(victim, () => spoil(victim), 'its disk rots');
    }
    if (!this.canLose(victim)) return false;
    victim.harm(() => spoil(victim), 'its disk rots beneath it');
    this.later(() => this.end(victim, () => victim.kill()));
    return true;
  }

  #breakLink(victim: NodeServer): boolean {
    const others = this.around.servers.filter((server) => server !== victim);
    if (others.length === 0) return false;
    this.around.network.breakLink(victim.id, this.around.random.pick(others).id);
    return true;
  }

  protected cutIfAny(ways: readonly Way[], what: string): boolean {
    const isNoticed = this.around.random.chance(0.5);
    if (ways.length > 0) this.cut(ways, what, isNoticed);
    return ways.length > 0;
  }

  /**
   * Ways are clogged one after the other, and come free one after the other, each in its own time.
   */
  #swizzle(): boolean {
    const { network, random, trace } = this.around;
    for (const way of this.ways(() => true)) {
      if (random.chance(0.5)) continue;
      this.later(() => {
        trace.line(0, `clogged: ${way[0]} -> ${way[1]}`);
        network.cut([way], false);
        this.later(() => network.mend([way]));
      });
    }
    return this.around.servers.length > 1;
  }

  /** The next one is stopped when the one before it is most likely back. */
  #restartAll(): boolean {
    const { random, servers, settings } = this.around;
    for (const [turn, server] of random.shuffled(servers).entries()) {
      this.around.after(1 + turn * 2 * settings.faultLasts, () => {
        if (!this.isOver) this.end(server, () => server.stop());
      });
    }
    return true;
  }
}
