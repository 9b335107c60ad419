import type { Block, LogWrite } from '@zkl/consensus';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { WatchStep } from '@zkl/client-sdk';
import type { CommittedLog, SessionLifetime } from '../shared/committed-log.js';
import type { CallRecord, HoldRecord, RecordedClient, SessionRecord, WatchRecord, WorkerRecord } from './records.js';
import type { WorldHistory } from './client-history.js';
import type { MemberLists } from './members/member-lists.js';
import type { WorldServer } from './server.js';
import type { ZooKeeperChecker } from './zookeeper/records.js';

/** What checkers see of the run that they watch. */
export interface WorldView {
  readonly committed: CommittedLog;
  readonly history: WorldHistory;
  readonly servers: readonly WorldServer[];
  /** Undefined if the members never change. */
  readonly lists: MemberLists | undefined;
  readonly sessions: ReadonlyMap<number, SessionRecord>;
  /** Sessions that an operator ended: their clients could not know before. */
  readonly forced: ReadonlySet<number>;
  /** Sessions that an operator has asked to end at their deadline. */
  readonly ending: ReadonlySet<number>;
  /** Notes, for the report of the level, that it happened once more. */
  count(what: string): void;
  /** A property does not hold: the run ends. */
  violate(property: string, message: string): void;
  /** After what happens now, before anything else of this moment. */
  soon(callback: () => void): void;
}

/** Watches one property, at every event that it is told of. */
export interface WorldChecker extends ZooKeeperChecker {
  /** A server has opened its data directory. */
  onOpened?(server: WorldServer): void;
  onWritten?(server: WorldServer, write: LogWrite): void;
  /** A server has applied a block. `isNew`: nobody had before. */
  onApplied?(server: WorldServer, block: Block, state: ZnodeStateMachine, isNew: boolean): void;
  onRestored?(server: WorldServer, state: ZnodeStateMachine): void;
  /** A session is over, for a server. */
  onSessionEnded?(session: SessionLifetime): void;
  onCall?(call: CallRecord): void;
  onStep?(watch: WatchRecord, step: WatchStep): void;
  onHeld?(hold: HoldRecord): void;
  onWorker?(worker: WorkerRecord): void;
  /** What has yet to happen after the faults have ended, or undefined if nothing has. */
  pending?(): string | undefined;
  /** The whole of a mirror, after one of its steps. */
  onMirror?(client: RecordedClient, path: string, zxid: number, znodes: ReadonlyMap<string, string | null>): void;
  /** All faults have ended, and everything has settled. */
  onHealed?(watches: readonly WatchRecord[]): void;
}

export type WorldCheckerFactory = (world: WorldView) => WorldChecker;

/** A zxid as people read it. */
export function showZxid(zxid: number): string {
  return `0x${zxid.toString(16)}`;
}
