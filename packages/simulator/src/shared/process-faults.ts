import type { DiskTimes, SimulatedDisk } from './simulated-disk.ts';
import { UNITS_PER_TICK } from './ticks.ts';
import { Faults, type FaultSettings, type FaultContext, type FaultyServer, type Link } from './faults.ts';

/** A simulated server with a process and a file system. */
export interface ProcessServer extends FaultyServer {
  readonly disk: SimulatedDisk;
  readonly isPaused: boolean;
  kill(): void;
  losePower(): void;
  /** Cuts the power at one of the next operations, such as in the middle of a write or a start. */
  losePowerSoon(operations: number): void;
  cancelPowerLoss(): void;
  /** Stops the server gracefully. */
  stop(): void;
  /** Makes the server's wall clock jump to this offset from the true time. */
  setWallClock(offsetMs: number): void;
  log(text: string): void;
}

/** The faults of processes, their disks and the network between them. */
export type ProcessFault =
  | 'kill'
  | 'powerLoss'
  | 'powerLossAll'
  | 'powerLossSoon'
  | 'stop'
  | 'pause'
  | 'clockJump'
  | 'partition'
  | 'isolate'
  | 'oneWay'
  | 'slowDisk'
  | 'writeError'
  | 'diskFull';

export interface ProcessFaultContext<K extends string, V extends ProcessServer> extends FaultContext<K, V> {
  readonly settings: FaultSettings<K> & { readonly disk: DiskTimes };
}

const HOUR_MS = 3_600_000;

/**
 * Injects the faults that the simulations of consensus nodes and of whole servers have in common.
 */
export abstract class ProcessFaults<
  K extends string,
  V extends ProcessServer,
  A extends ProcessFaultContext<K, V>,
> extends Faults<K, V, A> {
  protected abstract readonly slowDisk: DiskTimes;
  protected abstract readonly mildDisk: DiskTimes;

  override healAll(): void {
    super.healAll();
    for (const server of this.context.servers) {
      server.cancelPowerLoss();
      server.resume();
      server.disk.heal(this.mildDisk);
    }
  }

  /** Restarts a process that has exited by itself, as a supervisor would. */
  onExit(server: V): void {
    const { random, settings } = this.context;
    const delay =
      this.isOver && server.disk.writeErrors === 0 ? UNITS_PER_TICK : 1 + random.below(2 * settings.faultLasts);
    this.context.after(delay, () => server.start());
  }

  /** Injects a fault. Returns false if it is not possible at the moment. */
  protected injectProcessFault(kind: ProcessFault, victim: V): boolean {
    const { random, servers } = this.context;
    const { id } = victim;
    switch (kind) {
      case 'kill':
        return this.end(victim, () => victim.kill());
      case 'powerLoss':
        return this.end(victim, () => victim.losePower());
      case 'powerLossAll':
        for (const server of servers) this.end(server, () => server.losePower());
        return true;
      case 'powerLossSoon':
        return this.end(victim, () => victim.losePowerSoon(random.between(1, 30)));
      case 'stop':
        return this.end(victim, () => victim.stop());
      case 'pause':
        if (!victim.isRunning || victim.isPaused) return false;
        this.pause(victim);
        return true;
      case 'clockJump':
        victim.setWallClock(random.pick([-HOUR_MS, HOUR_MS, 365 * 24 * HOUR_MS, 0]));
        return true;
      case 'partition':
        return this.cutIfAny(...this.partition());
      case 'isolate':
        return this.cutIfAny(...this.isolation(victim));
      case 'oneWay':
        return random.chance(0.5)
          ? this.cutIfAny(
              this.links((from) => from === id),
              `nothing leaves ${id}`,
            )
          : this.cutIfAny(
              this.links((_, to) => to === id),
              `nothing reaches ${id}`,
            );
      default:
        return this.#injectDiskFault(kind, victim);
    }
  }

  protected abstract cutIfAny(links: readonly Link[], what: string): boolean;

  #injectDiskFault(kind: 'slowDisk' | 'writeError' | 'diskFull', victim: V): boolean {
    const { disk } = victim;
    switch (kind) {
      case 'slowDisk':
        disk.times = this.slowDisk;
        this.later(() => (disk.times = this.context.settings.disk));
        return true;
      case 'writeError':
        disk.writeErrors = this.context.random.between(1, 2);
        victim.log('its disk refuses to write');
        return true;
      case 'diskFull':
        victim.log('its disk is full');
        disk.full = true;
        this.later(() => (disk.full = false));
        return true;
    }
  }
}
