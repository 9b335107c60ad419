import {
  ConsensusFault,
  endOf,
  formatZxid,
  type Block,
  type LogWrite,
  type Message,
  type NodeStatus,
  type RecoveredLog,
  type ServerId,
  type Zxid,
} from '@zkl/consensus';
import type { DiskOperation } from '@zkl/log-store';
import type { Result } from '@zkl/state-machine';
import type { Trace } from '../shared/trace.ts';
import { Violation } from '../shared/violation.ts';
import { DurableLog } from '../shared/durability-tracker.ts';
import { MisdirectedWrite } from './misdirected-write.ts';
import { ServerRun, type RunServer, type RunContext } from './server-process.ts';
import { SimulatedDisk, type WriteOffsets } from '../shared/simulated-disk.ts';

/** The parts of the simulation that a server uses, and the events that it reports. */
export interface ServerContext extends RunContext {
  readonly trace: Trace;
  send(from: ServerId, to: ServerId, message: Message): void;
  onOpened(server: NodeServer, recovered: RecoveredLog): void;
  onWrite(server: NodeServer, write: LogWrite): void;
  onApplied(server: NodeServer, block: Block, results: readonly Result[], digest: string): void;
  onRestored(server: NodeServer, zxid: Zxid, digest: string): void;
  onStatus(server: NodeServer): void;
  /** The server's process has exited by itself, and must be restarted. */
  onExit(server: NodeServer): void;
  count(what: string): void;
  fail(error: Error): void;
}

const EXPECTED_OF_A_BAD_DISK = new Set(['DISK_FAILED', 'DISK_FULL', 'LOG_DAMAGED', 'SNAPSHOT_DAMAGED']);

/** One simulated server. Its disk persists, while its process can be killed and restarted. */
export class NodeServer implements RunServer {
  readonly id: ServerId;
  readonly context: ServerContext;
  readonly disk: SimulatedDisk;
  readonly clockRate: number;
  /** The configured voters. Empty for a server that joins. */
  voters: readonly ServerId[];
  /** True before the server has joined, and after it was removed. It cannot be started then. */
  isAbsent = false;
  durable = new DurableLog();
  run: ServerRun | undefined;
  wallOffsetMs = 0;
  turnDelayMax: number;
  /**
   * The server's last process that may not have noticed damage to the disk. The disk counts as lost
   * until a later process serves as a voter.
   */
  damagedInRun: number | undefined;
  /** The number of disk operations and messages after which the power is cut; 0 for never. */
  #powerLossIn = 0;
  #isPaused = false;
  #held: (() => void)[] = [];
  #runs = 0;
  #misdirected: MisdirectedWrite | undefined;

  constructor(id: ServerId, voters: readonly ServerId[], context: ServerContext) {
    this.id = id;
    this.voters = voters;
    this.context = context;
    const { settings, random, queue } = context;
    this.turnDelayMax = settings.turnDelayMax;
    this.clockRate = 1 + settings.skew * (2 * random.fraction() - 1);
    this.disk = new SimulatedDisk(
      {
        queue,
        random,
        plantedBugs: settings.plantedBugs,
        onOperation: (operation) => this.#onOperation(operation),
        whenAwake: (callback) => this.whenAwake(callback),
        onMisdirected: (path, write) => this.#onMisdirected(path, write),
      },
      settings.disk,
    );
  }

  get isRunning(): boolean {
    return this.run !== undefined;
  }

  get runNumber(): number {
    return this.#runs;
  }

  get isPaused(): boolean {
    return this.#isPaused;
  }

  get isLeading(): boolean {
    return this.run?.node.status.role === 'leading';
  }

  /** Whether the disk has an intact log and epochs, so that the server counts towards quorums. */
  get counts(): boolean {
    return this.damagedInRun === undefined && this.durable.hardState.currentEpoch > 0;
  }

  /**
   * Where members change, initial members that have lost their data could be a majority of the
   * configured voters. They are therefore restarted as members of an existing cluster.
   */
  get joinsExisting(): boolean {
    return this.context.settings.changeEvery > 0 && this.damagedInRun !== undefined;
  }

  start(): void {
    if (this.run !== undefined || this.isAbsent) return;
    this.log('starts');
    this.#isPaused = false;
    this.#held = [];
    this.#powerLossIn = 0;
    this.#misdirected = undefined;
    this.disk.errorsGiven = this.disk.isFull ? 1 : 0;
    this.run = new ServerRun(this, ++this.#runs);
    this.run.begin();
  }

  /** Kills the process. Its writes survive, even those that are not synced. */
  kill(): void {
    if (this.run === undefined) return;
    this.log('is killed');
    this.#endRun();
    this.disk.device.kill(this.context.random.fraction);
  }

  /** Cuts the power. Writes that are not synced may be lost, completely or in part. */
  losePower(): void {
    if (this.run === undefined) return;
    this.log('loses power');
    this.#endRun();
    this.disk.device.crash(this.context.random.fraction);
    const floor = this.#misdirected?.floorOn(this.disk.device);
    if (floor === undefined) return;
    this.context.count('misdirected write hidden');
    this.durable.mayEndAt(floor);
  }

  /** Damages the disk. The server does not count towards quorums until it has recovered. */
  damage(destroy: () => void, what: string): void {
    this.log(what);
    this.damagedInRun = this.runNumber;
    destroy();
  }

  setWallClock(offsetMs: number): void {
    this.wallOffsetMs = offsetMs;
  }

  losePowerSoon(operations: number): void {
    if (this.run !== undefined) this.#powerLossIn = operations;
  }

  cancelPowerLoss(): void {
    this.#powerLossIn = 0;
  }

  /** Stops the server gracefully. */
  stop(): void {
    const { run } = this;
    if (run === undefined) return;
    this.log('is told to stop');
    run.node.stop().then(
      () => this.onEnded(run, undefined),
      (error: unknown) => this.onEnded(run, error as Error),
    );
  }

  pause(): void {
    if (this.run === undefined) return;
    this.log('pauses');
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.log('goes on');
    this.#isPaused = false;
    const held = this.#held;
    this.#held = [];
    // Run the callbacks that were held while the process was paused, in order, each in its own
    // event.
    for (const callback of held) this.context.queue.after(0, () => this.whenAwake(callback));
  }

  /**
   * Calls back now if the process runs, after the pause if it is paused, and never if it is dead.
   */
  whenAwake(callback: () => void): void {
    if (this.run === undefined) return;
    if (this.#isPaused) this.#held.push(callback);
    else callback();
  }

  /** Called when the process has exited by itself, after a stop or a failure. */
  onEnded(run: ServerRun, error: Error | undefined): void {
    if (this.run !== run) return;
    this.log(error === undefined ? 'has stopped' : `ends: ${error.message}`);
    if (error !== undefined) this.#judge(error);
    this.#endRun();
    this.disk.device.kill(this.context.random.fraction);
    this.context.onExit(this);
  }

  onOpened(recovered: RecoveredLog): void {
    const { lastZxid, hardState, damage } = recovered;
    this.log(
      `finds its log up to ${formatZxid(lastZxid)}, accepted ${hardState.acceptedEpoch}, current ${hardState.currentEpoch}` +
        (damage === undefined ? '' : `; damaged: ${damage}`),
    );
    if (damage !== undefined) this.context.count('damage found');
    if (damage !== undefined && this.damagedInRun === undefined) this.context.count('damage found where none was done');
    this.context.onOpened(this, recovered);
    this.durable.found(lastZxid, hardState);
  }

  onWrite(write: LogWrite): void {
    this.durable.begin(write);
    this.context.onWrite(this, write);
  }

  onWritten(write: LogWrite): void {
    this.durable.end(write);
    this.#misdirected?.onWritten();
    this.context.trace.add(2, this.id, write.blocks.length);
    if (this.context.trace.isPrinted) this.log(describeWrite(write));
  }

  onInstalled(zxid: Zxid): void {
    this.log(`has installed a snapshot at ${formatZxid(zxid)}`);
    this.durable.installed(zxid);
    this.context.count('snapshot installed');
  }

  onSnapshotSaved(zxid: Zxid): void {
    this.log(`has saved a snapshot at ${formatZxid(zxid)}`);
    this.context.count('snapshot saved');
  }

  onApplied(block: Block, results: readonly Result[], digest: string): void {
    this.context.trace.add(3, this.id, endOf(block).counter);
    this.context.onApplied(this, block, results, digest);
  }

  onRestored(zxid: Zxid, digest: string): void {
    this.log(`restores its state at ${formatZxid(zxid)}`);
    this.context.onRestored(this, zxid, digest);
  }

  onStatus(): void {
    const status = this.run?.node.status;
    if (status === undefined) return;
    const { role, serving, epoch, standing, leader, lookingBecause } = status;
    const why = role === 'looking' ? ` (${lookingBecause})` : '';
    this.context.trace.add(4, this.id, epoch * 8 + (serving ? 4 : 0) + role.length);
    if (this.context.trace.isPrinted)
      this.log(
        `is ${role}${serving ? `, serving under ${leader ?? 0}` : ''}${why}: ${standing}, epoch ${epoch}, log ${formatZxid(status.lastLogged)}${describeVoters(status)}`,
      );
    if (this.damagedInRun !== undefined && this.runNumber > this.damagedInRun && serving && standing === 'voter')
      this.#markRecovered();
    this.context.onStatus(this);
  }

  /** Checks whether a damaged server has recovered, which can happen without a status change. */
  checkHealth(): void {
    const status = this.run?.node.status;
    if (status?.serving === true && status.standing === 'voter' && this.damagedInRun !== undefined) {
      if (this.runNumber > this.damagedInRun) this.#markRecovered();
    }
  }

  send(run: ServerRun, to: ServerId, message: Message): void {
    this.#countDown();
    if (this.run === run) this.context.send(this.id, to, message);
  }

  log(text: string): void {
    this.context.trace.line(this.id, text);
  }

  /** Marks a damaged server as recovered, but only once its current epoch is durable. */
  #markRecovered(): void {
    if (this.durable.hardState.currentEpoch === 0) return;
    if (this.durable.hardState.currentEpoch !== this.run?.node.status.epoch) return;
    this.damagedInRun = undefined;
    // Cancel pending disk faults, which could otherwise damage a second server at the same time.
    this.disk.misreads = this.disk.misdirects = 0;
    this.log('counts again');
  }

  #endRun(): void {
    this.run = undefined;
    this.#isPaused = false;
    this.#held = [];
    this.#powerLossIn = 0;
    this.context.detach(this.id);
  }

  #onOperation(operation: DiskOperation): void {
    this.context.trace.add(1, this.id, operation.kind.length * 1_000 + (operation.bytes ?? 0));
    this.#countDown();
  }

  #countDown(): void {
    if (this.#powerLossIn > 0 && --this.#powerLossIn === 0) {
      this.context.count('power lost in the middle');
      this.losePower();
    }
  }

  #onMisdirected(path: string, write: WriteOffsets | undefined): void {
    this.damagedInRun = this.runNumber;
    this.log(`a write to ${path} goes elsewhere, or a read comes from there`);
    if (write === undefined) return;
    const { floor, last } = this.durable;
    this.#misdirected = new MisdirectedWrite(path, Math.min(write.intended, write.actual), floor ?? last);
  }

  /** A process may exit only because its disk failed or was corrupted. Anything else is a bug. */
  #judge(error: Error): void {
    const code = 'code' in error ? String(error.code) : '';
    const isDiskBad = this.disk.errorsGiven > 0 || this.damagedInRun !== undefined || this.disk.isFull;
    if (error instanceof Violation) this.context.fail(error);
    else if (error instanceof ConsensusFault || !EXPECTED_OF_A_BAD_DISK.has(code) || !isDiskBad) {
      this.context.fail(
        new Violation('no-unexplained-end', `server ${this.id} ended: ${error.stack ?? error.message}`),
      );
    } else this.context.count(`ended: ${code}`);
  }
}

export function describeVoters({ members }: NodeStatus): string {
  return members === undefined ? '' : `, voters ${JSON.stringify(members.list.voters)} of ${formatZxid(members.zxid)}`;
}

function describeWrite({ truncateTo, blocks, hardState, repaired }: LogWrite): string {
  const parts: string[] = [];
  if (truncateTo !== undefined) parts.push(`cut at ${formatZxid(truncateTo)}`);
  if (blocks.length > 0) parts.push(`blocks up to ${formatZxid(endOf(blocks[blocks.length - 1]!))}`);
  if (hardState !== undefined) parts.push(`accepted ${hardState.acceptedEpoch}, current ${hardState.currentEpoch}`);
  if (repaired === true) parts.push('repaired');
  return `durable: ${parts.join(', ') || 'nothing new'}`;
}
