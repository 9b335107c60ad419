import type { ChangeType, WatchScope } from '@zkl/wire';

/** A client process, as the records for the checkers refer to it. */
export interface RecordedClient {
  readonly name: string;
  /** Whether the client sends unary requests instead of using a stream. */
  readonly isUnary: boolean;
  /** True once a write has succeeded, so that the client knows the cluster UUID. */
  hasWritten: boolean;
}

/** One client call and its outcome. */
export interface CallRecord {
  readonly client: RecordedClient;
  /** The stream that carried the call. The calls of one stream keep their order. */
  readonly stream: string;
  /** The call's sequence number on its stream. */
  readonly number: number;
  /** Describes the call in traces and violations. */
  readonly what: string;
  /** When the call began, in units of virtual time. */
  readonly start: number;
  readonly end: number;
  readonly consistency: 'write' | 'linearizable' | 'local' | 'atLeast';
  /** The values that the call writes. Each is unique in the simulation. */
  readonly values: readonly string[];
  readonly outcome: 'done' | 'rejected' | 'unknown';
  /** The zxid of a write, or of the state that a read saw. */
  readonly zxid?: number | undefined;
  readonly code?: string | undefined;
  /** The znodes and child lists that the call's response showed, as of its zxid. */
  readonly seen: readonly Seen[];
  /** The changes to znodes that the call's response reports. */
  readonly effects: readonly Effect[];
}

/** A part of the state at some zxid, as a response showed it. */
export type Seen =
  | { readonly kind: 'znode'; readonly path: string; readonly znode: SeenZnode | undefined }
  | { readonly kind: 'children'; readonly path: string; readonly names: readonly string[] };

interface SeenZnode {
  /** The znode's data. Undefined if the response did not include it. */
  readonly data?: string | null | undefined;
  readonly version: number;
}

/** A change that a write has made, according to its response. */
export interface Effect {
  readonly type: ChangeType;
  readonly path: string;
  readonly value?: string | undefined;
  readonly version?: number | undefined;
}

/** A client's watch, as the checkers track it. */
export interface WatchRecord {
  readonly client: RecordedClient;
  readonly name: string;
  readonly path: string;
  readonly scope: WatchScope;
  readonly types: readonly ChangeType[];
  /** The stream that carries the watch. Its events must precede that stream's responses. */
  readonly stream: string;
  readonly withSnapshot: boolean;
  /** All changes up to this zxid have been delivered. Undefined until the watch is established. */
  deliveredZxid: number | undefined;
  isOver: boolean;
}

/** A period in which a client holds a lock or a permit, or is an elected leader. */
export interface HoldRecord {
  readonly client: RecordedClient;
  readonly path: string;
  /** The largest limit, if this is a permit of a semaphore. */
  readonly permits?: number;
  /** How many permits it holds. */
  readonly weight?: number;
  readonly token: number;
  readonly sessionId: number;
  /** Whether the holder would find its signal aborted if it checked now. */
  readonly isOver: () => boolean;
}

/** One worker that shares partitions through `withPartitions`, as the checkers track it. */
export interface WorkerRecord {
  readonly name: string;
  /** The partitions that the worker is willing to own. */
  readonly accepts: readonly number[];
  /** False once the worker was asked to stop, or its process has died. */
  readonly isRunning: () => boolean;
  /** The partitions whose handlers were called, and whose signals are not aborted. */
  readonly owned: ReadonlySet<number>;
  /** Whether a handler has failed so often that the worker may be given less than its share. */
  readonly mayBeFailing: () => boolean;
}

/** A session, from its client's point of view. */
export interface SessionRecord {
  readonly client: RecordedClient;
  readonly id: number;
  /** How the client extends the session. */
  readonly kind: 'stream' | 'unary' | 'lease' | 'zookeeper';
  /** For how much true time the client relies on the session without another confirmation. */
  readonly remainingMs: () => number;
  /** Whether the client would find the session expired if it checked now. */
  readonly isOver: () => boolean;
}
