import { endOf, formatZxid, type RecoveredLog, type ServerId, type StateMachine, type Zxid } from '@zkl/consensus';
import type { DiskOperation } from '@zkl/log-store';
import { createServerIn, type ServerDependencies, type ZklServer } from '@zkl/server/testing';
import type { Result, ZnodeStateMachine } from '@zkl/state-machine';
import { VirtualProcess } from '@zkl/testing/virtual-time';
import * as zookeeper from '@zkl/zookeeper';
import { DurableLog } from '../shared/durability-tracker.ts';
import { SimulatedDisk } from '../shared/simulated-disk.ts';
import type { WatchedLogStore } from '../shared/observed-log-store.ts';
import type { Placement } from './member-options.ts';
import { ObservedState } from './observed-state-machine.ts';
import { PRESENT_RELEASE, PREVIOUS_RELEASE } from './simulated-releases.ts';
import { makeServerStore } from './server-store.ts';
import { withSmallLimits, ServerProcess } from './server-process.ts';
import { networkOf } from './server-network.ts';
import { checkExit } from './check-server-exit.ts';
import { optionsOf } from './server-options.ts';
import type { Misconfiguration } from './common-server-options.ts';
import { plantInEndpoint } from './planted-endpoint.ts';
import { plantInWitness } from './planted-identity.ts';
import type { WorldServerContext } from './server-context.ts';

/** One simulated server. Its disk persists, while its process can be killed and restarted. */
export class WorldServer {
  /** The machine's number, which determines the address. It is also an initial member's id. */
  readonly id: ServerId;
  readonly context: WorldServerContext<WorldServer>;
  readonly disk: SimulatedDisk;
  readonly clockRate: number;
  durable = new DurableLog();
  run: ServerProcess | undefined;
  wallOffsetMs = 0;
  /** The virtual time for each znode of a block that deletes several. */
  deleteMs = 0;
  /** The running release, and the one that starts next. */
  release: number;
  installed: number;
  /**
   * The server's last process before its disk was lost. Cleared once it serves as a voter again.
   */
  damagedInRun: number | undefined;
  operatorError: Misconfiguration | undefined;
  /** The server's member options. Undefined if the members never change. */
  placement: Placement | undefined;
  /** While true, nothing starts a server on this machine. */
  isAbsent = false;
  /** The server id in the data directory. */
  storedId: ServerId | undefined;
  /** The log store that the server's last process opened on its current disk. */
  #store: WatchedLogStore | undefined;
  /** The log that the server's current process recovered when it started. */
  found: RecoveredLog | undefined;
  /** How often a leader has repaired this server's log. */
  repairs = 0;
  /** True from when the server's state diverges until it has resynced. */
  differs = false;
  /** The server process that was made to apply writes wrongly, so that its state diverges. */
  #divergingRun: ServerProcess | undefined;
  #powerLossIn = 0;
  #runs = 0;

  constructor(id: ServerId, context: WorldServerContext<WorldServer>) {
    this.id = id;
    this.context = context;
    const { settings, machine } = context;
    this.installed = this.release = settings.upgrades ? PREVIOUS_RELEASE : PRESENT_RELEASE;
    this.clockRate = 1 + settings.skew * (2 * machine.random.fraction() - 1);
    this.disk = new SimulatedDisk(
      {
        queue: machine.queue,
        random: machine.random,
        plantedBugs: settings.plantedBugs,
        onOperation: (operation) => this.#onOperation(operation),
        whenAwake: (callback) => this.run?.process.deliver('input', callback),
        onMisdirected: () => undefined,
      },
      settings.disk,
    );
  }

  get isRunning(): boolean {
    return this.run !== undefined;
  }

  /** The id that the server has from its data directory or its options. */
  get claimedId(): ServerId | undefined {
    return this.storedId ?? this.placement?.initialId;
  }

  get isPaused(): boolean {
    return this.run?.process.isPaused === true;
  }

  /** The server's status. Undefined while it is down or starting. */
  get status(): ReturnType<ZklServer['status']> | undefined {
    const { run } = this;
    if (run?.server === undefined) return undefined;
    return this.#within(run, () => run.server!.status());
  }

  get isReady(): boolean {
    const { run } = this;
    return run?.server !== undefined && !this.isPaused && !this.#within(run, () => run.admin?.whyNotReady());
  }

  get isLeading(): boolean {
    const { status } = this;
    return status?.role === 'leading' && status.serving;
  }

  get counts(): boolean {
    return this.damagedInRun === undefined && this.durable.hardState.currentEpoch > 0;
  }

  /** Whether the data directory has a cluster UUID. Without one, peers treat it as empty. */
  get hasClusterUuid(): boolean {
    return this.#store?.notes.has('history') === true;
  }

  /** Whether the server has another cluster's data, which it must not serve. */
  get isForeign(): boolean {
    return this.operatorError?.isEmptied === true;
  }

  /** Whether the server is a serving voter with intact data and no pending fault. */
  get isHealthy(): boolean {
    const { run, status, disk } = this;
    if (run === undefined || run.process.isPaused || this.#powerLossIn > 0 || !this.counts) return false;
    return status?.serving === true && status.standing === 'voter' && !disk.isFull && disk.writeErrors === 0;
  }

  start(): void {
    if (this.run !== undefined || this.isAbsent) return;
    this.log('starts');
    this.#powerLossIn = 0;
    this.disk.errorsGiven = this.disk.isFull ? 1 : 0;
    const { machine, settings } = this.context;
    this.#changeRelease();
    const process = new VirtualProcess(`server ${this.id}`, machine, this.clockRate, settings.lateMax);
    process.wallOffsetMs = this.wallOffsetMs;
    const run = new ServerProcess(process, ++this.#runs, settings);
    this.run = run;
    process.soon(() => void this.#begin(run));
  }

  #changeRelease(): void {
    if (this.installed === this.release) return;
    this.context.count(this.installed > this.release ? 'upgrade' : 'return');
    this.release = this.installed;
    this.log(`is release ${this.release} now`);
  }

  /** Kills the process. Its writes survive, even those that are not synced. */
  kill(): void {
    if (this.run === undefined) return;
    this.log('is killed');
    this.#endRun();
    this.disk.device.kill(this.context.machine.random.fraction);
  }

  /** Cuts the power. Writes that are not synced may be lost, completely or in part. */
  losePower(): void {
    if (this.run === undefined) return;
    this.log('loses power');
    this.#endRun();
    this.disk.device.crash(this.context.machine.random.fraction);
  }

  /** Cuts the power, and replaces the disk with an empty one. */
  loseDisk(): void {
    this.losePower();
    this.log('its disk is lost');
    this.damagedInRun = this.runNumber;
    this.storedId = this.#store = undefined;
    this.disk.wipe();
  }

  setWallClock(offsetMs: number): void {
    this.wallOffsetMs = offsetMs;
    if (this.run !== undefined) this.run.process.wallOffsetMs = offsetMs;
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
    if (run?.server === undefined) return;
    this.log('is told to stop');
    this.context.onStop(this);
    const onEnded = (error: unknown): void => this.#onEnded(run, error as Error | undefined);
    run.process.soon(() => void run.server!.stop().then(onEnded, onEnded));
  }

  pause(): void {
    this.log('pauses');
    this.run?.process.pause();
  }

  resume(): void {
    if (this.run?.process.isPaused !== true) return;
    this.log('goes on');
    this.run.process.resume();
  }

  /** Expires a session immediately, as an operator can. Only works on the leader. */
  expireSession(id: bigint): void {
    const server = this.run?.server;
    if (server !== undefined) this.run!.process.soon(() => void server.expireSession(id));
  }

  /** Starts or stops applying writes differently, so that this server's state diverges. */
  diverge(isDiverging = true): void {
    this.log(isDiverging ? 'applies writes in its own way' : 'applies writes like the others');
    this.#divergingRun = isDiverging ? this.run : undefined;
  }

  get isDiverging(): boolean {
    return this.#divergingRun !== undefined && this.#divergingRun === this.run;
  }

  /** Marks a server that lost its disk as recovered, once it serves as a voter again. */
  checkHealth(): void {
    const { status, run } = this;
    if (this.damagedInRun === undefined || run === undefined || run.number <= this.damagedInRun) return;
    if (status?.serving !== true || status.standing !== 'voter') return;
    if (this.durable.hardState.currentEpoch === 0 || this.durable.hardState.currentEpoch !== status.epoch) return;
    this.damagedInRun = undefined;
    this.log('counts again');
  }

  get runNumber(): number {
    return this.#runs;
  }

  log(text: string): void {
    this.context.trace.line(this.id, text);
  }

  async #begin(run: ServerProcess): Promise<void> {
    try {
      const server = await createServerIn(this.#dependencies(run), optionsOf(this));
      if (this.run !== run) return;
      run.server = server;
      void server.failed.then((error) => this.#onEnded(run, error));
    } catch (error) {
      this.#onEnded(run, error as Error);
    }
  }

  #dependencies(run: ServerProcess): ServerDependencies {
    const { network, settings } = this.context;
    return {
      storedServerId: async () => this.storedId,
      openStore: async (serverId) => {
        const store = this.#makeStore(run);
        if (this.run === run) [this.storedId, this.#store] = [serverId, store];
        return store;
      },
      settle: (options) => withSmallLimits(options, settings),
      bounds: { ...settings.bounds.server, ...settings.work },
      zookeeper,
      // See `Machines.onListStored`.
      restartsAsExisting: true,
      levelMax: settings.levels ? this.release : 0,
      onCalls: (rpcCalls) => (run.rpcCalls = plantInEndpoint(settings.plantedBugs, rpcCalls)),
      onAdmin: (admin) => (run.admin = admin),
      onDeadlines: (expiresInMs) => (run.expiresInMs = expiresInMs),
      aroundWitness: (witness) => (run.witness = plantInWitness(settings.plantedBugs, witness)),
      aroundState: (machine, state) => this.#observe(run, machine, (run.state = state)),
      ...networkOf({ id: this.id, process: run.process, network, bounds: settings.bounds }, () => {
        if (this.run === run) network.listen(this.id, undefined);
      }),
    };
  }

  #observe(run: ServerProcess, machine: StateMachine<Result>, state: ZnodeStateMachine): StateMachine<Result> {
    return new ObservedState(
      machine,
      {
        onApplied: (block) => {
          if (this.run !== run) return;
          this.context.trace.add(3, this.id, endOf(block).counter);
          this.context.onApplied(this, block, state);
        },
        znodeCount: () => state.znodeCount,
        onDeleted: (count) => {
          if (count > 1 && this.deleteMs > 0) run.process.work(count * this.deleteMs);
        },
        loadMs: () => (state.appliedZxid.epoch === 0 ? 0 : (this.context.settings.bounds.loadMs ?? 0)),
        onRestored: () => {
          if (this.run !== run) return;
          this.log(`restores its state at ${formatZxid(state.appliedZxid)}`);
          this.context.count('state restored');
          this.context.onRestored(this, state);
        },
        isDiverging: () => this.isDiverging && this.run === run,
      },
      this.context.settings.plantedBugs,
    );
  }

  #makeStore(run: ServerProcess): WatchedLogStore {
    const whenAlive = (event: () => void): void => {
      if (this.run === run) event();
    };
    return makeServerStore(
      { disk: this.disk, settings: this.context.settings, random: this.context.machine.random, release: this.release },
      {
        onOpened: (recovered) => whenAlive(() => this.#onOpened(recovered)),
        onWrite: (write) => whenAlive(() => this.durable.begin(write)),
        onWritten: (write) =>
          whenAlive(() => {
            this.durable.end(write);
            if (write.repaired === true) this.repairs++;
            this.context.trace.add(2, this.id, write.blocks.length);
            if (write.blocks.length > 0) this.context.onLogged(this, write);
          }),
        onInstalling: (zxid: Zxid) => whenAlive(() => this.durable.installing(zxid)),
        onInstalled: (zxid: Zxid) =>
          whenAlive(() => {
            this.durable.installed(zxid);
            this.context.count('snapshot installed');
          }),
        onSnapshotSaved: () => whenAlive(() => this.context.count('snapshot saved')),
        onSetAside: () => whenAlive(() => this.#onSetAside()),
        onFormatRaised: (format) =>
          whenAlive(() => {
            this.context.count('prepared for a level');
            this.context.onPrepared(format);
          }),
      },
    );
  }

  /** Treats the disk as lost until the server has resynced, in this process or the next. */
  #onSetAside(): void {
    this.log('sets its data aside');
    this.context.count('set aside');
    if (this.differs) this.context.onResync(this);
    this.damagedInRun = Number.POSITIVE_INFINITY;
    this.#divergingRun = undefined;
    if (this.isForeign && this.operatorError?.what !== 'finalScenario') this.operatorError = undefined;
  }

  #onOpened(found: RecoveredLog): void {
    const { lastZxid, hardState } = found;
    this.found = found;
    if (this.damagedInRun === Number.POSITIVE_INFINITY) {
      this.damagedInRun = this.#runs - 1;
      this.differs = false;
    }
    this.log(`finds its log up to ${formatZxid(lastZxid)}`);
    this.durable.found(lastZxid, hardState);
    this.context.onOpened(this);
  }

  /** Called when the process has exited by itself, after a stop or a failure. */
  #onEnded(run: ServerProcess, error: Error | undefined): void {
    if (this.run !== run) return;
    this.log(error === undefined ? 'has stopped' : `ends: ${error.message}`);
    if (error !== undefined) checkExit(this, error);
    this.#endRun();
    this.disk.device.kill(this.context.machine.random.fraction);
    this.context.onExit(this);
  }

  #endRun(): void {
    const { run } = this;
    this.run = undefined;
    run?.process.kill();
    this.#powerLossIn = 0;
    this.context.network.listen(this.id, undefined);
    this.context.network.abandonAll(this.id);
  }

  #onOperation(operation: DiskOperation): void {
    this.context.trace.add(1, this.id, operation.kind.length * 1_000 + (operation.bytes ?? 0));
    if (this.#powerLossIn > 0 && --this.#powerLossIn === 0) {
      this.context.count('power lost in the middle');
      this.losePower();
    }
  }

  /** Runs an action as part of the server's process, so that it reads that process's clocks. */
  #within<T>(run: ServerProcess, action: () => T): T {
    const { machine } = this.context;
    const before = machine.running;
    machine.running = run.process;
    try {
      return action();
    } finally {
      machine.running = before;
    }
  }
}
