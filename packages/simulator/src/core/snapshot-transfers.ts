import type { ServerId } from '@zkl/consensus';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import { UNITS_PER_TICK } from '../shared/ticks.ts';
import type { Settings } from './settings.ts';
import type { Trace } from '../shared/trace.ts';
import type { MachineState } from './disk.ts';
import type { VirtualNetwork } from '../shared/virtual-network.ts';
import type { CoreServer } from './server.ts';

export interface TransferContext {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly network: VirtualNetwork;
  readonly trace: Trace;
  readonly settings: Settings;
  readonly server: (id: ServerId) => CoreServer;
  count(what: string): void;
}

interface Transfer {
  readonly from: CoreServer;
  readonly fromRun: number;
  readonly to: CoreServer;
  readonly toRun: number;
  readonly attempt: number;
  readonly state: MachineState;
  steps: number;
}

/**
 * Simulates snapshot transfers from leaders to learners, outside the normal message flow. A
 * transfer has several steps. Each reports progress to both sides, and each can fail.
 */
export class SnapshotTransfers {
  readonly #context: TransferContext;

  constructor(context: TransferContext) {
    this.#context = context;
  }

  begin(from: CoreServer, to: ServerId, attempt: number): void {
    const { queue, random, settings, server } = this.#context;
    from.takeSnapshot();
    const state = from.disk.snapshot;
    const { snapshotSteps, snapshotSlowness, ticks } = settings;
    const isSlow = snapshotSlowness > 0;
    const steps = isSlow ? Math.ceil(snapshotSlowness * ticks.sync) : random.between(1, snapshotSteps);
    const receiver = server(to);
    const transfer = { from, fromRun: from.run, to: receiver, toRun: receiver.run, attempt, state, steps };
    if (state.position === 0) return this.#end(transfer, false);
    queue.after(this.#stepTime(), () => this.#step(transfer));
  }

  #step(transfer: Transfer): void {
    const { from, to, attempt } = transfer;
    const { network, queue } = this.#context;
    if (from.run !== transfer.fromRun) return this.#end(transfer, false);
    const isWanted =
      to.run === transfer.toRun && !to.isInstalling && to.core?.awaitsSnapshot(from.id, attempt) === true;
    if (!isWanted || !network.isOpen(from.id, to.id) || !network.isOpen(to.id, from.id))
      return this.#end(transfer, false);
    if (!to.paused && !from.paused) {
      to.holdWrites(true);
      to.input({ kind: 'snapshotProgress', peer: from.id, attempt });
      from.input({ kind: 'snapshotProgress', peer: to.id, attempt });
      transfer.steps--;
    }
    // The store does not install a snapshot while a write is in progress.
    if (transfer.steps > 0 || to.disk.busy || to.paused)
      return queue.after(this.#stepTime(), () => this.#step(transfer));
    to.install(attempt, transfer.state);
    this.#context.count('snapshotInstalled');
    this.#end(transfer, true);
  }

  #end({ from, fromRun, to, toRun, attempt, state }: Transfer, done: boolean): void {
    const { queue, network, trace } = this.#context;
    trace.add(4, to.id, done ? 1 : 0);
    if (!done && to.run === toRun && !to.isInstalling) to.holdWrites(false);
    queue.after(UNITS_PER_TICK + network.latency(), () => {
      if (from.run !== fromRun) return;
      from.input({ kind: 'snapshotSent', to: to.id, attempt, zxid: done ? state.zxid : undefined });
    });
  }

  /** The duration of one step of a snapshot transfer: one to three ticks. */
  #stepTime(): number {
    return UNITS_PER_TICK + this.#context.random.below(2 * UNITS_PER_TICK);
  }
}
