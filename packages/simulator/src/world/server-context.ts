import type { Block, LogWrite } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Machine } from '@zkl/testing/virtual-time';
import type { Trace } from '../shared/trace.ts';
import type { WorldNetwork } from './network.ts';
import type { WorldSettings } from './settings.ts';

/** The events that a server reports to the simulation. */
export interface WorldServerEvents<Server> {
  /** The server has written blocks to its disk. */
  onLogged(server: Server, write: LogWrite): void;
  /** The server has recovered its log. */
  onOpened(server: Server): void;
  onApplied(server: Server, block: Block, state: ZnodeStateMachine): void;
  onRestored(server: Server, state: ZnodeStateMachine): void;
  /** The server is told to shut down gracefully. */
  onStop(server: Server): void;
  /** The server's process has exited by itself, and must be restarted. */
  onExit(server: Server): void;
  /** A data directory is prepared for a feature level, so earlier releases cannot read it. */
  onPrepared(format: number): void;
  /** The server's state has diverged, and it sets its data aside to resync. */
  onResync(server: Server): void;
  fail(error: Error): void;
}

/** The parts of the simulation that a server uses, and the events that it reports. */
export interface WorldServerContext<Server> extends WorldServerEvents<Server> {
  readonly settings: WorldSettings;
  readonly machine: Machine;
  readonly trace: Trace;
  readonly network: WorldNetwork;
  count(what: string): void;
}
