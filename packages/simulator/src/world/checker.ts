import type { Block, LogWrite } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { WatchStep } from '@zkl/client-sdk';
import type { CommittedLog, SessionLifetime } from '../shared/committed-log.ts';
import type {
  CallRecord,
  HoldRecord,
  RecordedClient,
  SessionRecord,
  WatchRecord,
  WorkerRecord,
} from './checker-records.ts';
import type { WorldHistory } from './client-history.ts';
import type { MemberLists } from './member-list-tracker.ts';
import type { WorldServer } from './server.ts';
import type { ZooKeeperChecker } from './zookeeper-records.ts';

/** The state of a simulation run that checkers can read. */
export interface WorldView {
  readonly committed: CommittedLog;
  readonly history: WorldHistory;
  readonly servers: readonly WorldServer[];
  /** The member lists of the simulation. Undefined if the members never change. */
  readonly lists: MemberLists | undefined;
  readonly sessions: ReadonlyMap<number, SessionRecord>;
  /** Sessions that an operator expired immediately, so that their clients had no warning. */
  readonly forced: ReadonlySet<number>;
  /** Sessions that an operator has asked to end at their deadline. */
  readonly ending: ReadonlySet<number>;
  /** Increments a named counter, which the simulation prints in its report. */
  count(what: string): void;
  /** Reports that a property is violated, which ends the simulation. */
  violate(property: string, message: string): void;
  /** Calls back after the current event, without advancing virtual time. */
  soon(callback: () => void): void;
}

/** Checks one property. Its hooks are called for the events of a simulation. */
export interface WorldChecker extends ZooKeeperChecker {
  /** A server has opened its data directory. */
  onOpened?(server: WorldServer): void;
  onWritten?(server: WorldServer, write: LogWrite): void;
  /** A server has applied a block. `isNew` is true if it is the first server to do so. */
  onApplied?(server: WorldServer, block: Block, state: ZnodeStateMachine, isNew: boolean): void;
  onRestored?(server: WorldServer, state: ZnodeStateMachine): void;
  /** The end of a session has been committed. */
  onSessionEnded?(session: SessionLifetime): void;
  /** Called at short intervals, in a world with a focus. */
  onSample?(): void;
  onCall?(call: CallRecord): void;
  onStep?(watch: WatchRecord, step: WatchStep): void;
  onHeld?(hold: HoldRecord): void;
  onWorker?(worker: WorkerRecord): void;
  /** Describes what must still happen after the faults have ended. Undefined if nothing must. */
  pending?(): string | undefined;
  /** A client's mirror has changed. `znodes` is its whole content at `zxid`. */
  onMirror?(client: RecordedClient, path: string, zxid: number, znodes: ReadonlyMap<string, string | null>): void;
  /** All faults have ended, and the cluster has converged. */
  onHealed?(watches: readonly WatchRecord[]): void;
}

export type WorldCheckerFactory = (world: WorldView) => WorldChecker;

/** Formats a zxid in hexadecimal. */
export function showZxid(zxid: number): string {
  return `0x${zxid.toString(16)}`;
}
