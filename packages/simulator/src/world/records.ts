import type { ChangeType, WatchScope } from '@zkl/wire';

/** One run of a client's process, as records name it. */
export interface RecordedClient {
  readonly name: string;
  /** Whether its calls are requests of their own. */
  readonly isUnary: boolean;
  /** A server has answered a write of it: from then on it knows whose data it works with. */
  hasWritten: boolean;
}

/** One call of a client, from its making to its end. */
export interface CallRecord {
  readonly client: RecordedClient;
  /** What it went over: calls of one lane keep their order. */
  readonly stream: string;
  /** Its number among the calls of its lane, in the order in which they were made. */
  readonly number: number;
  /** In words. */
  readonly what: string;
  /** On the one clock of the world, in units. */
  readonly start: number;
  readonly end: number;
  readonly consistency: 'write' | 'linearizable' | 'local' | 'atLeast';
  /** What it writes that nobody else ever writes. */
  readonly values: readonly string[];
  readonly outcome: 'done' | 'rejected' | 'unknown';
  /** Where the cluster's order has it: of a write its place, of a read the state that it saw. */
  readonly zxid?: number | undefined;
  readonly code?: string | undefined;
  /** What it saw of the state at its zxid. */
  readonly seen: readonly Seen[];
  /** What it changed, as it was told. */
  readonly effects: readonly Effect[];
}

/** Something a client was told of the state at a zxid. */
export type Seen =
  | { readonly kind: 'znode'; readonly path: string; readonly znode: SeenZnode | undefined }
  | { readonly kind: 'children'; readonly path: string; readonly names: readonly string[] };

interface SeenZnode {
  /** Undefined: not told. */
  readonly data?: string | null | undefined;
  readonly version: number;
}

/** Something a client was told that its write did. */
export interface Effect {
  readonly type: ChangeType;
  readonly path: string;
  readonly value?: string | undefined;
  readonly version?: number | undefined;
}

/** A watch of a client. */
export interface WatchRecord {
  readonly client: RecordedClient;
  readonly name: string;
  readonly path: string;
  readonly scope: WatchScope;
  readonly types: readonly ChangeType[];
  /** What its calls go over too: events come before their replies. */
  readonly stream: string;
  readonly withSnapshot: boolean;
  /** Everything up to here was told; undefined until it stands. */
  deliveredZxid: number | undefined;
  isOver: boolean;
}

/** Somebody's hold of a lock or a leadership. */
export interface HoldRecord {
  readonly client: RecordedClient;
  readonly path: string;
  readonly token: number;
  readonly sessionId: number;
  /** Whether the holder, should it look, would find its signal aborted. */
  readonly isOver: () => boolean;
}

/** One call of `withPartitions`. */
export interface WorkerRecord {
  readonly name: string;
  /** The partitions that it lists. */
  readonly accepts: readonly number[];
  /** False once it was asked to stop, or its process has died. */
  readonly isRunning: () => boolean;
  /** The partitions whose handlers were called, and whose signals are not aborted. */
  readonly owned: ReadonlySet<number>;
}

/** A session as its client has it. */
export interface SessionRecord {
  readonly client: RecordedClient;
  readonly id: number;
  /** Whether it is over, should its client look. */
  readonly isOver: () => boolean;
}
