/**
 * The write commands that the replicated log can contain, as TypeScript types.
 *
 * All servers must reach the same state from the same log. zkl logs the client's request itself,
 * not its effect, and every server applies it deterministically. A command is therefore checked
 * when it is applied: one that fails, with BAD_VERSION for example, still has a zxid, and fails in
 * the same way on every server. `command-layout.ts` describes the byte layout, and `results.ts` has
 * the results.
 */

import type { Acl, AuthId } from '../acl/acl.ts';
import type { RuleCommand } from './cluster-commands.ts';
import type { SessionId, Zxid } from '../stat.ts';

/** Identifies a write, so that the cluster applies it only once however often it is retried. */
export interface WriteId {
  /** A unique id of the client: 1 to 64 characters. */
  readonly clientId: string;
  /** 1, 2, 3, ..., below 2^53. Every retry of a write uses the same number. */
  readonly requestId: number;
  /**
   * The client has received the responses to all requests up to this number and will not retry
   * them, so the cluster can drop their stored results. 0 if there are none yet.
   */
  readonly answeredThrough: number;
}

/**
 * Makes a write a *guarded write*, which is what the ZooKeeper front end sends. ACLs apply only to
 * guarded writes. They are checked when the write is applied, because an earlier write, or an
 * earlier step of the same transaction, may change them.
 *
 * A guarded write needs a session and feature level 4. It is a create, set, delete or setAcl, or a
 * transaction of creates, sets, deletes and checks that has no comparisons and no `else` branch.
 */
export interface WriteGuard {
  /**
   * The session's attachment number when the connection was established. The write fails with
   * SESSION_MOVED if a `sessionAttach` has changed it since.
   */
  readonly attachment: number;
  /** The identities of the connection. The write fails with NO_AUTH if the ACL denies them. */
  readonly authIds: readonly AuthId[];
}

/** ZooKeeper's create modes. */
export type CreateMode =
  | 'persistent'
  | 'ephemeral'
  | 'persistentSequential'
  | 'ephemeralSequential'
  | 'container'
  | 'ttl'
  | 'ttlSequential';

/** All create modes. The index of each mode is ZooKeeper's number for it. */
export const CREATE_MODES: readonly CreateMode[] = [
  'persistent',
  'ephemeral',
  'persistentSequential',
  'ephemeralSequential',
  'container',
  'ttl',
  'ttlSequential',
];

/**
 * Creates a znode. In a sequential mode `path` is a prefix, and the server appends a sequence
 * number: the parent's count of created children.
 */
export interface CreateCommand {
  readonly kind: 'create';
  readonly path: string;
  /** Null and empty data are stored as different values. */
  readonly data: Uint8Array | null;
  /** An ephemeral mode requires that the command is encoded with a session (`CommandTags`). */
  readonly mode: CreateMode;
  /** The time to live, from 1 to 2^40 - 1 milliseconds. Only for the TTL modes. */
  readonly ttlMs?: number | undefined;
  /**
   * If the znode exists, returns it with `created: false` instead of failing with NODE_EXISTS. Not
   * allowed with sequential modes. Default false.
   */
  readonly ifAbsent?: boolean | undefined;
  /** Allowed only in a guarded write. Default OPEN_ACL. */
  readonly acl?: Acl | undefined;
}

/** What the commands that create missing parents have in common. */
interface WithParents {
  /**
   * The number of leading path components that must already exist; otherwise the command fails with
   * NO_NODE. The server that admits the command raises it to exclude the ancestors that the caller
   * may not write. Default 0.
   */
  readonly requiredDepth?: number | undefined;
}

/**
 * A create that also creates the missing ancestors, as persistent znodes with null data. It is
 * atomic and has one zxid.
 */
export interface CreateWithParentsCommand extends Omit<CreateCommand, 'kind' | 'acl'>, WithParents {
  readonly kind: 'createWithParents';
  /** Makes the missing ancestors implicit containers instead. Needs feature level 8. */
  readonly containers?: true | undefined;
}

/**
 * A set if the znode exists, and otherwise a persistent `createWithParents`. Its result is that of
 * the set or the create.
 */
export interface PutCommand extends WithParents {
  readonly kind: 'put';
  /**
   * Creates a TTL znode instead, and fails with NODE_EXISTS for a znode without this TTL. If it is
   * absent, an ephemeral or TTL znode gives that error from feature level 8 on.
   */
  readonly ttlMs?: number | undefined;
  readonly path: string;
  readonly data: Uint8Array | null;
}

/**
 * Replaces a znode's ACL and increments its `aversion`. Allowed only as a guarded write. Its result
 * is that of a set.
 */
export interface SetAclCommand {
  readonly kind: 'setAcl';
  readonly path: string;
  readonly acl: Acl;
  /** The `aversion` that the znode must have (an int32), or -1 for any. */
  readonly expectedVersion: number;
}

/** Replaces a znode's data. */
export interface SetCommand {
  readonly kind: 'set';
  readonly path: string;
  readonly data: Uint8Array | null;
  /** The version that the znode must have (an int32), or -1 for any version. */
  readonly expectedVersion: number;
}

/** Deletes a znode that has no children. */
export interface DeleteCommand {
  readonly kind: 'delete';
  readonly path: string;
  /** The version that the znode must have (an int32), or -1 for any version. */
  readonly expectedVersion: number;
}

/**
 * Deletes a znode and all its descendants atomically, in one zxid. Fails with TOO_MANY_NODES if the
 * subtree exceeds the limit.
 */
export interface DeleteRecursiveCommand {
  readonly kind: 'deleteRecursive';
  readonly path: string;
  /** The version that the subtree's root must have (an int32), or -1 for any version. */
  readonly expectedVersion: number;
}

/**
 * The operator of a {@link Compare}. The znode's field is on the left, the operand on the right.
 */
export type CompareOperator = '=' | '!=' | '<' | '>';

/**
 * A condition of a transaction: compares one field of a znode with an operand. If the znode does
 * not exist, only an `exists` comparison can be true.
 */
export type Compare = {
  readonly path: string;
  readonly operator: CompareOperator;
} & (
  | { readonly target: 'version' | 'cversion'; readonly operand: number }
  | { readonly target: 'czxid' | 'mzxid'; readonly operand: Zxid }
  /** Compares the data byte by byte. Null sorts before empty data and equals only null. */
  | { readonly target: 'value'; readonly operand: Uint8Array | null }
  | { readonly target: 'exists'; readonly operand: boolean }
);

/**
 * Fails the transaction with NO_NODE if the znode does not exist, and with BAD_VERSION if it has a
 * different version. With `expectedVersion` -1, only existence is checked.
 */
export interface CheckOperation {
  readonly kind: 'check';
  readonly path: string;
  readonly expectedVersion: number;
}

/**
 * `checkAbsent` fails the transaction with NODE_EXISTS if the znode exists. `get` and `exists` read
 * the znode, and see the effects of the earlier steps.
 */
export interface PathOperation {
  readonly kind: 'checkAbsent' | 'get' | 'exists';
  readonly path: string;
}

/**
 * Raises a znode's counter for sequential names to `next`, as if children had been created and
 * deleted. It never lowers the counter, changes no zxid of the znode and triggers no watch. A copy
 * of a queue needs it, or new entries would collide with the copied ones or overtake them.
 */
export interface AdvanceSequenceOperation {
  readonly kind: 'advanceSequence';
  readonly path: string;
  /** At most SEQUENCE_MAX. */
  readonly next: number;
}

/** A step of a transaction. */
export type TransactionOperation =
  | CreateCommand
  | SetCommand
  | DeleteCommand
  | DeleteRecursiveCommand
  | CheckOperation
  | PathOperation
  | AdvanceSequenceOperation;

/**
 * Runs the `then` operations if all comparisons are true, and the `else` operations otherwise. The
 * transaction is atomic and has one zxid. Each step sees the effects of the earlier steps.
 */
export interface TransactionCommand {
  readonly kind: 'transaction';
  readonly compares: readonly Compare[];
  readonly then: readonly TransactionOperation[];
  readonly else: readonly TransactionOperation[];
}

/**
 * Limits on the number of znodes and on the bytes in a subtree, including its root. Each is a
 * non-negative integer, or absent for no limit. A write that would exceed a hard limit fails with
 * QUOTA_EXCEEDED. If a soft limit is exceeded, the servers log a warning.
 */
export interface Quota {
  readonly countSoft?: number | undefined;
  readonly countHard?: number | undefined;
  readonly bytesSoft?: number | undefined;
  readonly bytesHard?: number | undefined;
}

/** Sets the quota of a subtree, or removes it if `quota` is null. */
export interface SetQuotaCommand {
  readonly kind: 'setQuota';
  readonly path: string;
  readonly quota: Quota | null;
}

/**
 * Identifies a znode by its path and the zxid that created it, so that a znode that was recreated
 * at the same path does not match.
 */
export interface NodeRef {
  readonly path: string;
  readonly czxid: Zxid;
}

/**
 * Deletes empty containers and expired TTL znodes. Only the leader proposes this command. Each
 * znode is checked again when the command is applied, because it may have changed since.
 */
export interface ReapCommand {
  readonly kind: 'reap';
  readonly nodes: readonly NodeRef[];
}

/** Replaces the value of the register, the single demo value of `RegisterService`. */
export interface RegisterWriteCommand {
  readonly kind: 'registerWrite';
  readonly value: Uint8Array;
}

/**
 * Tests whether the register holds this value. It goes through the log, so that it is ordered with
 * all writes, and changes only the counters of guesses and hits.
 */
export interface RegisterGuessCommand {
  readonly kind: 'registerGuess';
  readonly value: Uint8Array;
}

/** Opens a session. The session id is the zxid of this write. */
export interface SessionOpenCommand {
  readonly kind: 'sessionOpen';
  /**
   * The session timeout in milliseconds, from 1 to SESSION_TIMEOUT_MS_MAX. The server clamps the
   * client's request to its configured range before it proposes the command.
   */
  readonly timeoutMs: number;
  /** The SHA-256 hash of the session's secret: 32 bytes. */
  readonly secretHash: Uint8Array;
}

/**
 * Closes the session that the command is encoded with (`CommandTags`), and deletes its ephemeral
 * znodes in the same zxid.
 */
export interface SessionCloseCommand {
  readonly kind: 'sessionClose';
}

/**
 * Increments the attachment number of the session that the command is encoded with. This fences the
 * guarded writes of the session's earlier connections, which a paused server might still forward. A
 * server proposes it when a ZooKeeper client reconnects.
 */
export interface SessionAttachCommand {
  readonly kind: 'sessionAttach';
}

/**
 * Expires sessions whose timeout passed without a heartbeat, and deletes all their ephemeral znodes
 * in one zxid. Only the leader proposes this command.
 */
export interface SessionsExpireCommand {
  readonly kind: 'sessionsExpire';
  readonly sessions: readonly SessionId[];
}

/** For how long a session has certainly had no confirmed heartbeat. */
export interface SessionCheckpoint {
  readonly session: SessionId;
  /**
   * An unsigned 32-bit integer. 0 clears the session's checkpoint. Leaders use 1 to 24 to count the
   * silence before the first checkpoint.
   */
  readonly idleMs: number;
}

/**
 * Stores the idle time of sessions, so that the next leader continues their timeouts instead of
 * restarting them. Sessions that are not open are skipped. Only the leader proposes this command.
 */
export interface SessionsCheckpointCommand {
  readonly kind: 'sessionsCheckpoint';
  readonly checkpoints: readonly SessionCheckpoint[];
}

/** Any write that the log can contain. */
export type Command =
  | ClientCommand
  | SetAclCommand
  | ReapCommand
  | SessionAttachCommand
  | SessionsExpireCommand
  | SessionsCheckpointCommand
  | RuleCommand;

/** The writes that a client sends on a session stream. Only servers propose the others. */
export type ClientCommand =
  | CreateCommand
  | CreateWithParentsCommand
  | PutCommand
  | SetCommand
  | DeleteCommand
  | DeleteRecursiveCommand
  | TransactionCommand
  | SetQuotaCommand
  | RegisterWriteCommand
  | RegisterGuessCommand
  | SessionOpenCommand
  | SessionCloseCommand;

/** Whether a create mode appends a sequence number to the path. */
export function isSequential(mode: CreateMode): boolean {
  return mode === 'persistentSequential' || mode === 'ephemeralSequential' || mode === 'ttlSequential';
}
