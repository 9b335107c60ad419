import type { Quota } from '../commands/commands.ts';
import type { ErrorCode, ErrorOutcome } from '../error-codes.ts';
import type { ChildAnswer } from '../operations/operations.ts';
import type { Result } from './results.ts';
import type { Stat, Zxid } from '../stat.ts';

/**
 * What the answer is a picture of: the last zxid applied on the server that answered, at the moment
 * of reading.
 */
interface At {
  readonly zxid: Zxid;
}

export interface NodeReply extends At {
  readonly kind: 'node';
  readonly data: Uint8Array | null;
  readonly stat: Stat;
}

export interface ExistsReply extends At {
  readonly kind: 'exists';
  /** Undefined if the znode does not exist. */
  readonly stat: Stat | undefined;
}

export interface ChildrenReply extends At {
  readonly kind: 'children';
  readonly children: readonly ChildAnswer[];
  /** True if there are more children. */
  readonly more: boolean;
  /** The stat of the parent znode. */
  readonly stat: Stat;
}

export interface CountReply extends At {
  readonly kind: 'count';
  /** The number of descendants, not including the znode itself. */
  readonly count: number;
}

export interface QuotaReply extends At {
  readonly kind: 'quota';
  /** Undefined if this path has no quota, in which case the usage is 0. */
  readonly quota: Quota | undefined;
  /** The number of znodes in the subtree. `bytes` is the size of their data. */
  readonly count: number;
  readonly bytes: number;
}

export interface RegisterReply extends At {
  readonly kind: 'register';
  /** Undefined if the register has never been written. */
  readonly value: Uint8Array | undefined;
  /** Like `mzxid`, zero if the register has never been written. */
  readonly version: number;
  readonly mzxid: Zxid;
  /** How often clients have guessed the value. `hits` counts the correct guesses. */
  readonly guesses: number;
  readonly hits: number;
}

/** An operation was rejected, or a read failed. ERROR_CODES has the advice for each code. */
export interface RefusedReply extends At {
  readonly kind: 'refused';
  readonly code: ErrorCode;
  readonly outcome: ErrorOutcome;
  readonly retryable: boolean;
  readonly path: string | undefined;
  /** The current leader according to the server, or 0 if it knows of none. */
  readonly leaderId: number;
}

/** The reply to one query. Within a multi-read, all have the zxid of the multi-read. */
export type SingleReply = NodeReply | ExistsReply | ChildrenReply | CountReply | QuotaReply | RefusedReply;

export interface MultiReply extends At {
  readonly kind: 'multi';
  readonly answers: readonly SingleReply[];
}

/**
 * The watch is registered, and will report every change after this zxid, or after `from` if that is
 * lower.
 */
export interface WatchingReply extends At {
  readonly kind: 'watching';
}

/** The reply to a sync, to cancelling a watch, or to a progress request. */
export interface DoneReply extends At {
  readonly kind: 'done';
}

/** The name of an exclusive lock's queue entry, without its sequence number. */
export const LOCK_ENTRY_PREFIX = 'lock-';

/** Ends the wait of an `awaitTurn`. It may come between any two replies, out of order. */
export interface TurnReply extends At {
  readonly kind: 'turn';
  readonly id: number;
  /** The zxid that created the entry. */
  readonly czxid: Zxid;
  /** True if the entry exists, and none is ahead of it. False if the server cannot tell. */
  readonly isFirst: boolean;
}

/** The reply to one operation of a session stream: the result of a write or a read, or an error. */
export type Reply = Result | SingleReply | RegisterReply | MultiReply | WatchingReply | DoneReply | TurnReply;
