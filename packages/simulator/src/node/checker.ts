import type { Block, LogWrite, RecoveredLog, ServerId, Zxid } from '@zkl/consensus';
import type { Result } from '@zkl/state-machine';
import type { CommittedLog } from '../shared/committed-log.js';
import type { NodeServer } from './server.js';
import type { Call } from '../history/record.js';

/** What checkers see of the run that they watch. */
export interface NodeView {
  readonly servers: readonly NodeServer[];
  /** The voters until the log has a member list. */
  readonly initialVoters: readonly ServerId[];
  readonly committed: CommittedLog;
  readonly history: readonly Call[];
  /** Notes, for the report of the level, that it happened once more. */
  count(what: string): void;
  /** A property does not hold: the run ends. */
  violate(property: string, message: string): void;
}

/** Watches one property, at every event that it is told of. */
export interface NodeChecker {
  onOpened?(server: NodeServer, recovered: RecoveredLog): void;
  /** A write to the server's log store begins. */
  onWrite?(server: NodeServer, write: LogWrite): void;
  onStatus?(server: NodeServer): void;
  /** `isNew`: nobody had applied it before; it is in the committed log now. */
  onApplied?(server: NodeServer, block: Block, results: readonly Result[], digest: string, isNew: boolean): void;
  onRestored?(server: NodeServer, zxid: Zxid, digest: string): void;
  /** A client is told what came of its write. */
  onReply?(server: NodeServer, client: string, requestId: number, result: Result): void;
  /** A client is told what it read, at this zxid. */
  onRead?(server: NodeServer, operation: Call, served: Zxid): void;
  /** All faults have ended, and everything has settled. */
  onHealed?(): void;
}

export type NodeCheckerFactory = (world: NodeView) => NodeChecker;
