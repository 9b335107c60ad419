import type { Party } from './network.js';
import type { VirtualProcess } from './virtual-process.js';

/** The process of a native client or a ZooKeeper client, as a run and its faults see it. */
export interface ClientProgram {
  readonly name: string;
  readonly party: Party;
  readonly process: VirtualProcess;
  /** Its program has ended, or its process has. */
  readonly isIdle: boolean;
  /** The names of the actors that still run. */
  readonly busyWith: readonly string[];
  start(): void;
  /** Asks the program to finish its work. */
  stop(): void;
  /** Makes a last write, which must succeed because everything has settled. */
  lastCalls(): void;
  kill(): void;
  /** Adds a line to the trace. */
  log(text: string): void;
}
