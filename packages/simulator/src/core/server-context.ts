import type { Block, PersistBatch, Ready, ServerId, Zxid } from '@zkl/consensus';
import type { EventQueue } from '../shared/event-queue.js';
import type { Random } from '../shared/random.js';
import type { Settings } from './settings.js';
import type { Trace } from '../shared/trace.js';
import type { VirtualNetwork } from '../shared/virtual-network.js';

/** What a server tells the world of. */
interface ServerEvents<S> {
  onStart(server: S): void;
  /** Before anything of it is carried out. */
  onProposed(server: S, ready: Ready): void;
  onReady(server: S, ready: Ready): void;
  onTurn(server: S): void;
  onApply(server: S, block: Block, position: number): void;
  onRestored(server: S): void;
  onDurable(server: S, batches: readonly PersistBatch[]): void;
  onRead(server: S, ticket: number, zxid: Zxid): void;
  onSendSnapshot(server: S, to: ServerId, attempt: number): void;
  onRetired(server: S): void;
  /** Its disk is about to be lost, or part of it. */
  onDamaged(server: S): void;
  /** Its disk was replaced with an empty one. */
  onWiped(server: S): void;
}

/** How a server is started. The operator may change it between runs. */
export interface ServerConfig {
  /** The initial members; empty for a server that joins. */
  voters: readonly ServerId[];
  joinsExisting: boolean;
  /** True before the server is added and after it is removed. It cannot be started meanwhile. */
  isAbsent: boolean;
}

/** `S`: the server. */
export interface ServerContext<S> {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly network: VirtualNetwork;
  readonly trace: Trace;
  readonly settings: Settings;
  readonly events: ServerEvents<S>;
}
