import type { Block, LogWrite, RecoveredLog, ServerId, Zxid } from '@zkl/consensus';
import type { Result } from '@zkl/state-machine';
import type { CommittedLog } from '../shared/committed-log.ts';
import type { NodeServer } from './server.ts';
import type { Call } from '../history/record.ts';

/** What checkers can read of a simulation of consensus nodes with their log stores. */
export interface NodeView {
  readonly servers: readonly NodeServer[];
  /** The voters until the log has a member list. */
  readonly initialVoters: readonly ServerId[];
  readonly committed: CommittedLog;
  readonly history: readonly Call[];
  /** Increments a named counter, which the simulation prints in its report. */
  count(what: string): void;
  /** Reports that a property is violated, which ends the simulation. */
  violate(property: string, message: string): void;
}

/** Checks one property. Its hooks are called for the events of a simulation. */
export interface NodeChecker {
  onOpened?(server: NodeServer, recovered: RecoveredLog): void;
  /** A write to the server's log store begins. */
  onWrite?(server: NodeServer, write: LogWrite): void;
  onStatus?(server: NodeServer): void;
  /** A server has applied a block. `isNew` is true if it is the first server to do so. */
  onApplied?(server: NodeServer, block: Block, results: readonly Result[], digest: string, isNew: boolean): void;
  onRestored?(server: NodeServer, zxid: Zxid, digest: string): void;
  /** A server responds to a client's write. */
  onReply?(server: NodeServer, client: string, requestId: number, result: Result): void;
  /** A client has received the result of a read, which was served at this zxid. */
  onRead?(server: NodeServer, operation: Call, served: Zxid): void;
  /** All faults have ended, and the cluster has converged. */
  onHealed?(): void;
}

export type NodeCheckerFactory = (world: NodeView) => NodeChecker;
