import type { CallOptions } from './call-options.ts';
import type { DataInput } from './call-options.ts';
import type { CreateModeOptions } from './call-options.ts';
import type { Stat, WriteResult } from './results.ts';
import type { ErrorCode } from '@zkl/wire';

/** Options of a create within a transaction. */
export interface TransactionCreateOptions extends CreateModeOptions {
  /** Succeed if the znode already exists, instead of failing with `NODE_EXISTS`. Default: false. */
  readonly ifAbsent?: boolean | undefined;
}

/** One comparison of a transaction. Set exactly one field. */
export type Condition =
  | { readonly version: number | Relation<number> }
  | { readonly cversion: number | Relation<number> }
  | { readonly czxid: bigint | Relation<bigint> }
  | { readonly mzxid: bigint | Relation<bigint> }
  /** Compared byte by byte. Null sorts before empty data, and equals only null. */
  | { readonly value: DataInput | Relation<DataInput> }
  | { readonly exists: boolean };

/** An operator and an operand: `['<', 3]` means "less than 3". A bare value means `=`. */
export type Relation<T> = readonly ['=' | '!=' | '<' | '>', T];

/**
 * The steps of one branch of a transaction. Each step sees the effects of the preceding steps. All
 * methods return the builder.
 */
export interface TransactionSteps<Self> {
  create(path: string, data?: DataInput, options?: TransactionCreateOptions): Self;
  set(path: string, data: DataInput, options?: { readonly version?: number | undefined }): Self;
  delete(path: string, options?: { readonly version?: number | undefined }): Self;
  deleteRecursive(path: string, options?: { readonly version?: number | undefined }): Self;
  /**
   * Fails the transaction with `BAD_VERSION` unless the znode has this version. Without a version,
   * it only checks that the znode exists (`NO_NODE`).
   */
  check(path: string, version?: number): Self;
  /** Fails the transaction if the znode exists (`NODE_EXISTS`). */
  checkAbsent(path: string): Self;
  /**
   * Makes the znode's next sequential child get at least the number `next` (below 2^31). A copy of
   * a queue needs this, or new entries would collide with the copied ones. It triggers no watch,
   * and fails with `UNIMPLEMENTED` below feature level 5.
   *
   * @internal For `zkl cp`, `mv` and `import`. A counter can never be lowered again.
   */
  advanceSequence(path: string, next: number): Self;
  /**
   * Reads the data and stat, including the effects of the preceding steps. Fails the transaction if
   * the znode does not exist.
   */
  get(path: string): Self;
  /** Reads the stat, including the effects of the preceding steps. The znode need not exist. */
  exists(path: string): Self;
}

/** The result of one step. */
export type StepResult =
  | { readonly kind: 'created'; readonly path: string; readonly stat: Stat; readonly created: boolean }
  | { readonly kind: 'set'; readonly stat: Stat }
  | { readonly kind: 'deleted'; readonly deleted: number }
  | { readonly kind: 'got'; readonly data: Uint8Array | null; readonly stat: Stat; text(): string }
  | { readonly kind: 'existed'; readonly stat: Stat | undefined }
  /** A check that passed, or any step that precedes a failed step. */
  | { readonly kind: 'ok' }
  /** The step that failed. The steps after it have the code `RUNTIME_INCONSISTENCY`. */
  | { readonly kind: 'failed'; readonly code: ErrorCode; readonly path: string | undefined };

/** The result of a transaction. */
export interface TransactionResult extends WriteResult {
  /** Which branch was executed. */
  readonly branch: 'then' | 'else';
  /**
   * True if every step of the branch was applied. False if a step failed: then none was applied.
   */
  readonly committed: boolean;
  /** One result for each step of the branch, in order. */
  readonly results: readonly StepResult[];
}

/**
 * Applies several steps atomically, at one zxid. With `when`, the transaction has two branches,
 * like etcd's `Txn`: if all comparisons are true, the steps before `otherwise` run (`then`); if
 * not, the steps after `otherwise` run (`else`). A transaction without steps succeeds. A builder
 * can be sent only once.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * const transaction = client.transaction().check('/config').create('/config/new', 'x');
 * const { results } = await transaction.commit();
 *
 * const { branch } = await client
 *   .transaction()
 *   .when('/leader', { exists: false })
 *   .create('/leader', 'me')
 *   .otherwise()
 *   .get('/leader')
 *   .run();
 * ```
 */
export interface Transaction extends TransactionSteps<Transaction> {
  /**
   * Adds a comparison against the state of a znode before the transaction. If the znode does not
   * exist, every comparison other than `exists` is false.
   */
  when(path: string, condition: Condition): Transaction;
  /** Starts the `else` branch, which may be empty. Can be called only once. */
  otherwise(): Transaction;
  /**
   * Sends the transaction, and resolves when it is committed. It is applied exactly once.
   *
   * @throws {@link ZklError} the error of the first failed step, in which case no step was applied;
   *   `BAD_VERSION` if a comparison is false and there is no `otherwise`; and the common errors.
   */
  commit(options?: CallOptions): Promise<TransactionResult>;
  /**
   * Like `commit`, but reports a false comparison (`branch: 'else'`) and a failed step
   * (`committed: false`) in the result instead of throwing. Check both.
   *
   * @throws {@link ZklError} the common errors.
   */
  run(options?: CallOptions): Promise<TransactionResult>;
}
