/**
 * Limits that determine whether a write succeeds, so **every server of a cluster must use the same
 * values**.
 *
 * From feature level 1 on, `valueBytesMax` and `sessionsMax` are part of the replicated state, and
 * the `setLimits` command changes them in a running cluster. The others are fixed, and can be
 * overridden only for tests and custom builds. A snapshot records its limits, and a server whose
 * fixed limits differ rejects it. At level 0 that applies to all limits.
 */
export interface StateLimits {
  /** The maximum size of a value in bytes. Default 1 MiB, as in ZooKeeper. */
  readonly valueBytesMax: number;
  /**
   * The maximum length of a path in UTF-8 bytes below feature level 5. Default 4,096. From that
   * level on, the limit is PATH_BYTES_MAX.
   */
  readonly pathBytesMax: number;
  /**
   * The maximum number of stored replies that one client has not acknowledged yet. Default 4,096.
   */
  readonly repliesPerClientMax: number;
  /**
   * The maximum number of clients in the exactly-once table. Default 250,000. From feature level 5
   * on, a reserve of a tenth comes on top.
   */
  readonly clientsMax: number;
  /**
   * The maximum total size of stored replies. Above it, only clients without a stored reply may
   * write. From feature level 5 on, a reserve of a tenth takes a few small replies of any client.
   * Default 256 MiB.
   */
  readonly replyBytesMax: number;
  /**
   * A client that has not written for this long is dropped from the exactly-once table. Measured in
   * monotonic log time (see ExactlyOnce). Default 10 minutes.
   */
  readonly clientRetentionMs: number;
  /**
   * The maximum number of znodes that one recursive delete may remove. Default 100,000. It does not
   * limit a session's ephemeral znodes, which the leader deletes in steps if there are many, or the
   * subtree of a new quota, which COUNT_NODES_MAX limits.
   */
  readonly recursiveNodesMax: number;
  /**
   * The maximum number of comparisons in a transaction, and of operations in each branch. Default
   * 1,024.
   */
  readonly transactionOperationsMax: number;
  /**
   * The maximum size of a transaction's results, and of the data that it replaces or deletes.
   * Default 16 MiB.
   */
  readonly transactionBytesMax: number;
  /** The maximum number of open sessions. Default 100,000. */
  readonly sessionsMax: number;
  /** The maximum number of quotas. Default 10,000. */
  readonly quotasMax: number;
}

export const DEFAULT_LIMITS: StateLimits = {
  valueBytesMax: 1_048_576,
  pathBytesMax: 4_096,
  repliesPerClientMax: 4_096,
  clientsMax: 250_000,
  replyBytesMax: 268_435_456,
  clientRetentionMs: 600_000,
  recursiveNodesMax: 100_000,
  transactionOperationsMax: 1_024,
  transactionBytesMax: 16_777_216,
  sessionsMax: 100_000,
  quotasMax: 10_000,
};

/**
 * The most that monotonic log time advances between two blocks, so that a jump of the leader's wall
 * clock does not expire clients.
 */
export const STEADY_STEP_MS_MAX = 10_000;

/**
 * The maximum number of idle clients that one write drops, so that the first write after a long
 * pause does not stall.
 */
export const CLIENTS_DROPPED_PER_WRITE_MAX = 4;

/** The maximum number of children in one page of `children`. */
export const PAGE_CHILDREN_MAX = 10_000;
export const PAGE_CHILDREN_DEFAULT = 1_000;
/** The default size limit of a page of `children`: names, data, and a fixed amount per stat. */
export const PAGE_BYTES_DEFAULT = 1_048_576;

/** The parent of the znode that stores the register. The register's first write creates both. */
export const REGISTER_PARENT_PATH = '/zkl';
export const REGISTER_PATH = '/zkl/register';

/**
 * The number of znodes that `count` walks before it fails. Counting the root, or a znode with a
 * quota, needs no walk.
 */
export const COUNT_NODES_MAX = 1_000_000;
