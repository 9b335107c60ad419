import type { Block, LogWrite } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Trace } from '../shared/trace.js';
import type { Machine } from './virtual-process.js';
import type { WorldNetwork } from './network.js';
import type { WorldSettings } from './settings.js';

/** What a server tells the world. */
export interface WorldServerEvents<Server> {
  /** Blocks are on its disk. */
  onLogged(server: Server, write: LogWrite): void;
  /** It has recovered its log. */
  onOpened(server: Server): void;
  onApplied(server: Server, block: Block, state: ZnodeStateMachine): void;
  onRestored(server: Server, state: ZnodeStateMachine): void;
  /** The run ended by itself: the process exits, and is started again. */
  onExit(server: Server): void;
  /** A data directory is prepared for a feature level, so earlier releases cannot read it. */
  onPrepared(format: number): void;
  /** Its state has parted from that of the others, and it puts it aside. */
  onResync(server: Server): void;
  fail(error: Error): void;
}

/** What a server needs of the world, and tells it. */
export interface WorldServerContext<Server> extends WorldServerEvents<Server> {
  readonly settings: WorldSettings;
  readonly machine: Machine;
  readonly trace: Trace;
  readonly network: WorldNetwork;
  count(what: string): void;
}
