import type { CreateMode } from '@zkl/wire';

/** The deadline and cancellation of a call. An `AbortController` can stand for these options. */
export interface CallOptions {
  /**
   * Aborts the call, which rejects at once with `ABORTED`. A write that was already sent may still
   * be applied (outcome `unknown`). A write that was not sent yet is never applied (outcome
   * `rejected`).
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * The deadline of the whole call in milliseconds, including retries and time in the client's
   * queue: 1 to 3,600,000. Default: the client's `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
}

/** How up to date the result of a read must be. */
export interface ReadOptions {
  /**
   * - `linearizable` (default): the read sees every write that was acknowledged to any client
   *   before the read was sent. This costs the server a round trip to a quorum.
   * - `local`: the read sees what one server has applied. It is fast and needs no quorum, but may
   *   be stale. Reads of one client never go back in time (see `monotonicReads`).
   */
  readonly consistency?: 'linearizable' | 'local' | undefined;
  /**
   * Makes the read wait until the server has applied this zxid. Pass the zxid of a write to see
   * that write from another process. Works with both consistency modes.
   */
  readonly atLeast?: bigint | undefined;
}

/** Options of writes that can be conditional. */
export interface VersionOptions {
  /**
   * The version that the znode must have; otherwise the call rejects with `BAD_VERSION`. If omitted
   * or -1, any version matches. Versions restart at 0 when a znode is created again, so use `mzxid`
   * to write on what you have read.
   */
  readonly version?: number | undefined;
}

/** Which kind of znode to create. */
export interface CreateModeOptions {
  /**
   * - `persistent` (default): the znode exists until it is deleted.
   * - `ephemeral`: deleted when its session expires or is closed. It cannot have children, and only
   *   a session can create it.
   * - `container`: deleted soon after its last child is deleted.
   * - `ttl`: deleted when it has no children and has not been set for `ttlMs`.
   * - modes that end in `Sequential`: the same as the base mode with `sequential: true`.
   */
  readonly mode?: CreateMode | undefined;
  /**
   * Treats the path as a prefix, to which the cluster appends the parent's sequence number: `/a/b-`
   * becomes `/a/b-0000000007`. Default: false.
   */
  readonly sequential?: boolean | undefined;
  /** The time to live in milliseconds: 1 to 2^40 - 1. If set, `mode` defaults to `ttl`. */
  readonly ttlMs?: number | undefined;
}

/**
 * Data to write. A string is encoded as UTF-8. Bytes are copied before the call returns, so you can
 * reuse the buffer immediately. `undefined` is refused, except as the optional data of `create`.
 */
export type DataInput = Uint8Array | string | null;

/** Options of {@link Calls.create}. */
export interface CreateOptions extends CallOptions, CreateModeOptions {
  /**
   * If the znode already exists, resolve with `created: false` instead of rejecting with
   * `NODE_EXISTS`. A path that only a recipe has created becomes persistent, and counts as absent
   * if you pass a value. Cannot be used with sequential znodes. Default: false.
   */
  readonly ifAbsent?: boolean | undefined;
  /**
   * Also create the missing ancestors, as persistent znodes with null data, in the same atomic
   * write. Ancestors above the caller's grant must exist. Default:
   * false.
   */
  readonly parents?: boolean | undefined;
}

/** Options of {@link Calls.put}. */
export interface PutOptions extends CallOptions {
  /**
   * Creates the znode with this time to live, or renews it if it has that TTL, in milliseconds: 1
   * to 2^40 - 1. Any other znode stays unchanged, and the call rejects with `NODE_EXISTS`. It needs
   * feature level 8.
   * Default: a new znode is persistent, and an ephemeral or TTL znode is refused.
   */
  readonly ttlMs?: number | undefined;
}

/** Options of {@link Calls.set} and {@link Calls.delete}. */
export interface ConditionalWriteOptions extends CallOptions, VersionOptions {
  /**
   * The `stat.mzxid` that you read. The call rejects with `BAD_VERSION` if the znode has been set
   * since, or deleted and created again. It is sent as a transaction, whose size limit also applies
   * to the subtree of a `deleteRecursive`. Default: no condition.
   */
  readonly mzxid?: bigint | undefined;
}

/** Options of reads. */
export interface ReadCallOptions extends CallOptions, ReadOptions {}

/** Options of {@link Calls.children}. */
export interface ChildrenOptions extends ReadCallOptions {
  /** Include the stat of each child. Default: false. */
  readonly withStat?: boolean | undefined;
  /** Include the data of each child. Default: false. */
  readonly withData?: boolean | undefined;
  /**
   * The maximum number of children per page: 1 to 10,000. Default: 1,000. The server returns fewer
   * if the page would exceed the message size limit.
   */
  readonly pageSize?: number | undefined;
  /** List only children whose names sort after this name, compared as UTF-8 bytes. Default: all. */
  readonly startAfter?: string | undefined;
}

/**
 * Options of {@link ClusterApi.status} and {@link ClusterApi.members}. Set at most one of
 * `endpoint` and `serverId`.
 */
export interface StatusOptions extends CallOptions {
  /** Query the server at this address, which need not be one of the client's endpoints. */
  readonly endpoint?: string | undefined;
  /** Query the server with this id. */
  readonly serverId?: number | undefined;
}

/** Options of {@link Client.connect}. */
export interface ConnectOptions extends CallOptions {
  /** Pins all later calls to this server; null removes the pin. Default: no change. */
  readonly serverId?: number | null | undefined;
}
