import type { Party } from './network.ts';
import type { SuspendableProcess } from './suspendable-process.ts';

/** The process of a native client or a ZooKeeper client, as a simulation and its faults see it. */
export interface ClientProgram {
  readonly name: string;
  readonly party: Party;
  readonly process: SuspendableProcess;
  /** True once the client's workload has finished, or its process has died. */
  readonly isIdle: boolean;
  /** The names of the client's concurrent tasks (actors) that are still running. */
  readonly busyWith: readonly string[];
  start(): void;
  /** Asks the client to finish its workload. */
  stop(): void;
  /** Makes a last write, which must succeed because all faults have ended. */
  lastCalls(): void;
  kill(): void;
  /** Adds a line to the trace. */
  log(text: string): void;
}
