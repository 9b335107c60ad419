import type { Block, PersistBatch, Ready, ServerId, Zxid } from '@zkl/consensus';
import type { EventQueue, Random } from '@zkl/testing/virtual-time';
import type { Settings } from './settings.ts';
import type { Trace } from '../shared/trace.ts';
import type { VirtualNetwork } from '../shared/virtual-network.ts';

/** The events that a server reports to the simulation. */
interface ServerEvents<S> {
  onStart(server: S): void;
  /** Called with the core's output before any of it is sent or persisted. */
  onProposed(server: S, ready: Ready): void;
  onReady(server: S, ready: Ready): void;
  onTurn(server: S): void;
  onApply(server: S, block: Block, position: number): void;
  onRestored(server: S): void;
  onDurable(server: S, batches: readonly PersistBatch[]): void;
  onRead(server: S, ticket: number, zxid: Zxid): void;
  onSendSnapshot(server: S, to: ServerId, attempt: number): void;
  onRetired(server: S): void;
  /** The server's disk is about to be wiped or damaged. */
  onDamaged(server: S): void;
  /** The server's disk was replaced with an empty one. */
  onWiped(server: S): void;
}

/** How a simulated server is started. The operator may change this before a restart. */
export interface ServerConfig {
  /** The initial members; empty for a server that joins. */
  voters: readonly ServerId[];
  joinsExisting: boolean;
  /** True before the server is added and after it is removed. It cannot be started meanwhile. */
  isAbsent: boolean;
}

/** The parts of the simulation that a server uses. `S` is the type of the server. */
export interface ServerContext<S> {
  readonly queue: EventQueue;
  readonly random: Random;
  readonly network: VirtualNetwork;
  readonly trace: Trace;
  readonly settings: Settings;
  readonly events: ServerEvents<S>;
}
