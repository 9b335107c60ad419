import {
  ConsensusNode,
  type Block,
  type LogWrite,
  type Message,
  type PeerEvents,
  type RecoveredLog,
  type ServerId,
  type SnapshotReader,
  type Zxid,
} from '@zkl/consensus';
import { FileLogStore } from '@zkl/log-store';
import { ZnodeStateMachine, type Result } from '@zkl/state-machine';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import { TICK_MS } from '../shared/ticks.ts';
import type { DurableLog } from '../shared/durability-tracker.ts';
import type { SimulatedDisk } from '../shared/simulated-disk.ts';
import { SimulatedClock } from './clock.ts';
import type { NodeSettings } from './settings.ts';
import { NodeTransport } from './transport.ts';
import type { StreamEnd } from './snapshot-stream.ts';
import { WatchedLogStore } from '../shared/observed-log-store.ts';
import { WatchedStateMachine } from './observed-state-machine.ts';

/** The parts of the simulation that a server's process uses. */
export interface RunContext {
  readonly settings: NodeSettings;
  readonly queue: EventQueue;
  readonly random: Random;
  attach(id: ServerId): void;
  detach(id: ServerId): void;
  sendSnapshot(
    run: ServerRun,
    from: ServerId,
    to: ServerId,
    attempt: number,
    snapshot: SnapshotReader,
    signal: AbortSignal,
  ): Promise<void>;
}

/** The simulated server as its process sees it, and the events that the process reports. */
export interface RunServer {
  readonly id: ServerId;
  readonly context: RunContext;
  readonly disk: SimulatedDisk;
  readonly durable: DurableLog;
  /** The server's current process. All earlier ones are dead. */
  readonly run: ServerRun | undefined;
  readonly voters: readonly ServerId[];
  readonly joinsExisting: boolean;
  readonly clockRate: number;
  readonly wallOffsetMs: number;
  readonly turnDelayMax: number;
  whenAwake(callback: () => void): void;
  send(run: ServerRun, to: ServerId, message: Message): void;
  log(text: string): void;
  onOpened(recovered: RecoveredLog): void;
  onWrite(write: LogWrite): void;
  onWritten(write: LogWrite): void;
  onInstalled(zxid: Zxid): void;
  onSnapshotSaved(zxid: Zxid): void;
  onApplied(block: Block, results: readonly Result[], digest: string): void;
  onRestored(zxid: Zxid, digest: string): void;
  onStatus(): void;
  onEnded(run: ServerRun, error: Error | undefined): void;
}

/** One process of a server: the production consensus node, log store and state machine. */
export class ServerRun implements StreamEnd {
  readonly number: number;
  readonly node: ConsensusNode<Result>;
  readonly machine: WatchedStateMachine;
  readonly store: WatchedLogStore;
  readonly #server: RunServer;
  readonly #transport: NodeTransport;

  constructor(server: RunServer, number: number) {
    this.#server = server;
    this.number = number;
    const { context } = server;
    const { settings, random, queue } = context;
    const random32 = (): number => random.below(0x1_0000_0000);
    const machine = new ZnodeStateMachine({
      hashSeed: random32(),
      snapshotSlotsPerStep: random.pick([1, 4, 1_000]),
    });
    this.machine = new WatchedStateMachine(
      machine,
      {
        onApplied: (block, results, digest) => {
          if (this.isAlive) server.onApplied(block, results, digest);
        },
        onRestored: (zxid, digest) => {
          if (this.isAlive) server.onRestored(zxid, digest);
        },
      },
      settings.plantedBugs,
    );
    this.store = this.#makeStore(random32);
    this.#transport = new NodeTransport({
      isRunning: () => this.isAlive,
      attach: () => context.attach(server.id),
      detach: () => context.detach(server.id),
      send: (to, message) => server.send(this, to, message),
      sendSnapshot: (to, attempt, snapshot, signal) => this.#sendSnapshot(to, attempt, snapshot, signal),
    });
    const clock = new SimulatedClock(queue, random, this, server.clockRate, () => server.turnDelayMax);
    this.node = new ConsensusNode<Result>({
      id: server.id,
      voters: server.voters,
      joinsExisting: server.joinsExisting,
      logStore: this.store,
      transport: this.#transport,
      stateMachine: this.machine,
      reuseBuffers: true,
      clock,
      random: random.fraction,
      timing: {
        tickMs: TICK_MS,
        heartbeatMs: settings.heartbeatMs,
        electionTimeoutMs: settings.electionTimeoutMs,
        syncTimeoutMs: settings.syncTimeoutMs,
        settleMs: settings.settleMs,
      },
      limits: {
        blockBytesMax: settings.blockBytesMax,
        snapshotEveryBytes: settings.snapshotEveryBytes,
        // Frequent snapshots are also slow, so that more writes happen while one is taken.
        snapshotBytesPerSecond: settings.snapshotEveryBytes * 100,
        windowBytes: settings.windowBytes,
        recentBytes: settings.recentBytes,
        inflightBytes: settings.inflightBytes,
      },
      onFatal: (error) => server.onEnded(this, error),
    });
    this.node.onStatus(() => {
      if (this.isAlive) server.onStatus();
    });
  }

  get isAlive(): boolean {
    return this.#server.run === this;
  }

  get wallOffsetMs(): number {
    return this.#server.wallOffsetMs;
  }

  get peerEvents(): PeerEvents | undefined {
    return this.#transport.events;
  }

  whenAwake(callback: () => void): void {
    if (this.isAlive) this.#server.whenAwake(callback);
  }

  onSnapshot(
    from: ServerId,
    attempt: number,
    zxid: Zxid,
    chunks: AsyncIterable<Uint8Array>,
  ): Promise<void> | undefined {
    return this.peerEvents?.onSnapshot(from, attempt, zxid, chunks);
  }

  /** Starts the consensus node. A failure ends the process. */
  begin(): void {
    this.node.start().catch((error: unknown) => this.#server.onEnded(this, error as Error));
  }

  #makeStore(random: () => number): WatchedLogStore {
    const { settings } = this.#server.context;
    const store = new FileLogStore({
      reuseBuffers: true,
      folder: 'data',
      disk: this.#server.disk.attach(),
      random,
      segmentBytes: settings.segmentBytes,
      cacheBytes: settings.cacheBytes,
      snapshotsKept: settings.snapshotsKept,
      logRetainedBytes: settings.logRetainedBytes,
      indexEveryBytes: 1_000,
      onNotice: (notice) => {
        if (this.isAlive) this.#server.log(`notices: ${notice}`);
      },
    });
    const whenAlive = (event: () => void): void => {
      if (this.isAlive) event();
    };
    const server = this.#server;
    const events = {
      onOpened: (recovered: RecoveredLog) => whenAlive(() => server.onOpened(recovered)),
      onWrite: (write: LogWrite) => whenAlive(() => server.onWrite(write)),
      onWritten: (write: LogWrite) => whenAlive(() => server.onWritten(write)),
      onInstalling: (zxid: Zxid) => whenAlive(() => server.durable.installing(zxid)),
      onInstalled: (zxid: Zxid) => whenAlive(() => server.onInstalled(zxid)),
      onSnapshotSaved: (zxid: Zxid) => whenAlive(() => server.onSnapshotSaved(zxid)),
    };
    return new WatchedLogStore(store, events, settings.plantedBugs);
  }

  #sendSnapshot(to: ServerId, attempt: number, snapshot: SnapshotReader, signal: AbortSignal): Promise<void> {
    return this.#server.context.sendSnapshot(this, this.#server.id, to, attempt, snapshot, signal);
  }
}
