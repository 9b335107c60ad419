import type { ErrorCode } from '../error-codes.ts';
import type { SessionId, Stat, Zxid } from '../stat.ts';

/** Where the write was ordered. A repeated answer carries the zxid of the first time. */
interface Ordered {
  readonly zxid: Zxid;
}

export interface CreatedResult extends Ordered {
  readonly kind: 'created';
  /** The full path, including the suffix of a sequential znode. */
  readonly path: string;
  readonly stat: Stat;
  /**
   * False if `ifAbsent` was set and the znode already existed. The path and stat are then those of
   * that znode.
   */
  readonly created: boolean;
}

export interface SetResult extends Ordered {
  readonly kind: 'set';
  readonly stat: Stat;
}

export interface DeletedResult extends Ordered {
  readonly kind: 'deleted';
}

export interface DeletedRecursiveResult extends Ordered {
  readonly kind: 'deletedRecursive';
  /** The number of znodes deleted, including the subtree's root. */
  readonly count: number;
}

/** The result of a `get` in a transaction. */
export interface GotResult extends Ordered {
  readonly kind: 'got';
  readonly data: Uint8Array | null;
  readonly stat: Stat;
}

/** The result of an `exists` in a transaction. */
export interface ExistedResult extends Ordered {
  readonly kind: 'existed';
  /** Undefined if the znode did not exist. */
  readonly stat: Stat | undefined;
}

/**
 * The result of a check that passed, or of an operation that was rolled back because a later one
 * failed.
 */
export interface OkResult extends Ordered {
  readonly kind: 'ok';
}

export interface TransactionResult extends Ordered {
  readonly kind: 'transaction';
  /** The branch that the comparisons selected. */
  readonly branch: 'then' | 'else';
  /**
   * True if all operations of the branch took effect. False if one failed, in which case none took
   * effect.
   */
  readonly committed: boolean;
  /**
   * One result per operation. If an operation failed, it has its error, the operations before it
   * have `ok`, and those after it have RUNTIME_INCONSISTENCY.
   */
  readonly results: readonly OperationResult[];
}

export interface QuotaSetResult extends Ordered {
  readonly kind: 'quotaSet';
}

export interface ReapedResult extends Ordered {
  readonly kind: 'reaped';
  /** The number of znodes deleted. */
  readonly count: number;
}

export interface RegisterWrittenResult extends Ordered {
  readonly kind: 'registerWritten';
  /** The register's version after this write. The first write returns 1. */
  readonly version: number;
}

export interface GuessedResult extends Ordered {
  readonly kind: 'guessed';
  readonly matched: boolean;
  /** The version of the value that the guess was compared with, or 0 if there was no value. */
  readonly version: number;
  /** The leader that ordered the guess. */
  readonly leader: number;
}

export interface SessionOpenedResult extends Ordered {
  readonly kind: 'sessionOpened';
  /** The session id, which is the zxid of this write. */
  readonly session: SessionId;
  readonly timeoutMs: number;
}

export interface SessionClosedResult extends Ordered {
  readonly kind: 'sessionClosed';
  /** The number of ephemeral znodes that were deleted with the session. */
  readonly deleted: number;
}

export interface SessionAttachedResult extends Ordered {
  readonly kind: 'sessionAttached';
  /** The number that guarded writes of this session must have from here on. */
  readonly attachment: number;
}

export interface SessionsExpiredResult extends Ordered {
  readonly kind: 'sessionsExpired';
  /** The number of sessions that were still open and that this command expired. */
  readonly count: number;
}

/** A command that sets the feature level, limits, UUID or session checkpoints was applied. */
export interface RulesSetResult extends Ordered {
  readonly kind: 'rulesSet';
}

export interface ErrorResult extends Ordered {
  readonly kind: 'error';
  readonly code: ErrorCode;
  /** The path that the error refers to, if any. */
  readonly path: string | undefined;
}

/** The result of one operation of a transaction. It has the zxid of the transaction. */
export type OperationResult =
  | CreatedResult
  | SetResult
  | DeletedResult
  | DeletedRecursiveResult
  | GotResult
  | ExistedResult
  | OkResult
  | ErrorResult;

/** The result of one write. */
export type Result =
  | CreatedResult
  | SetResult
  | DeletedResult
  | DeletedRecursiveResult
  | TransactionResult
  | QuotaSetResult
  | ReapedResult
  | RegisterWrittenResult
  | GuessedResult
  | SessionOpenedResult
  | SessionClosedResult
  | SessionAttachedResult
  | SessionsExpiredResult
  | RulesSetResult
  | ErrorResult;
