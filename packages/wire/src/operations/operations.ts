import type { Stat, Zxid } from '../stat.ts';

/** Which writes a read on a session stream must see. */
export interface ReadGuarantee {
  /**
   * If true (the default), the read sees every write that was acknowledged to any client before it
   * was sent. If false, it sees what the server has applied.
   */
  readonly linearizable?: boolean | undefined;
  /** The read waits until the server has applied this zxid. Default: none. */
  readonly atLeast?: Zxid | undefined;
}

/** Reads a page of a znode's children. */
export interface ChildrenQuery {
  readonly kind: 'children';
  readonly path: string;
  /** The maximum number of children, from 1 to 10,000, or 0 for the server's default. */
  readonly pageSize: number;
  /**
   * Returns only names that sort after this one by their UTF-8 bytes. Empty starts with the first
   * child.
   */
  readonly startAfter: string;
  readonly withStat: boolean;
  readonly withData: boolean;
}

/** Reads a znode's data, its stat, its number of descendants, or its quota. */
export interface PathQuery {
  readonly kind: 'get' | 'exists' | 'count' | 'quota';
  readonly path: string;
}

/** Reads the register. */
export interface RegisterQuery {
  readonly kind: 'register';
}

/** Runs several queries against the same state. */
export interface MultiQuery {
  readonly kind: 'multi';
  readonly reads: readonly SingleQuery[];
}

/** A query that a multi-read may contain. */
export type SingleQuery = PathQuery | ChildrenQuery;

/** Any query of a read. */
export type Query = SingleQuery | RegisterQuery | MultiQuery;

/** What a watch covers: one znode, the znode and its direct children, or its whole subtree. */
export type WatchScope = 'node' | 'children' | 'subtree';

/** The type of a change to a znode. */
export type ChangeType = 'created' | 'set' | 'deleted';

/** The parameters of a watch on a session stream. */
export interface WatchOptions {
  /** An id that the client chooses, unique within the stream: 1 to 2^32 - 1. */
  readonly id: number;
  readonly path: string;
  readonly scope: WatchScope;
  /** The types of change to report. Absent or empty means all. */
  readonly types?: readonly ChangeType[] | undefined;
  /** Reports the changes after this zxid. Default: starts now. */
  readonly from?: Zxid | undefined;
  readonly withData?: boolean | undefined;
  readonly withStat?: boolean | undefined;
  readonly withPreviousData?: boolean | undefined;
  /** Starts with a snapshot of the scope, even if the change history would suffice. */
  readonly withSnapshot?: boolean | undefined;
  /**
   * The maximum interval between progress marks on an idle watch, in milliseconds. 0 (the default)
   * selects the server's default.
   */
  readonly progressIntervalMs?: number | undefined;
}

/**
 * An operation that a client sends on a session stream, other than a write. For writes, see
 * `appendWrite`.
 */
export type StreamOperation =
  | ({ readonly kind: 'read'; readonly query: Query } & ReadGuarantee)
  | { readonly kind: 'watch'; readonly watch: WatchOptions }
  | { readonly kind: 'cancelWatch'; readonly id: number }
  /**
   * Asks for a `turn` reply about the lock queue entry that the preceding write creates. It is
   * answered with `watching` if that reply will follow, and otherwise with `done`.
   */
  | { readonly kind: 'awaitTurn'; readonly id: number }
  /** Asks for a progress mark of a watch. */
  | { readonly kind: 'progress'; readonly id: number }
  /**
   * Answered when the server has applied what was acknowledged, to anyone, before this was sent.
   */
  | { readonly kind: 'sync' };

/** One child in a page of children. */
export interface ChildAnswer {
  readonly name: string;
  readonly stat: Stat | undefined;
  /** Undefined unless the data was requested. */
  readonly data: Uint8Array | null | undefined;
}
