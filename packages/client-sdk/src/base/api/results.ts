/** The metadata of a znode: ZooKeeper's eleven fields, with the same meaning. */
export interface Stat {
  /** The zxid that created the znode. */
  readonly czxid: bigint;
  /** The zxid that last changed its data. */
  readonly mzxid: bigint;
  /** The zxid that last created or deleted a child. */
  readonly pzxid: bigint;
  /**
   * The creation time, in milliseconds since 1970 on the leader's wall clock (like `Date.now()`).
   */
  readonly ctime: number;
  /** The time of the last data change, in milliseconds since 1970 on the leader's wall clock. */
  readonly mtime: number;
  /** The number of data changes since the znode was created. */
  readonly version: number;
  /** The number of times that a child was created or deleted. */
  readonly cversion: number;
  /** The number of changes to the access control list. */
  readonly aversion: number;
  /** The id of the session that owns an ephemeral znode; 0n for other znodes. */
  readonly ephemeralOwner: bigint;
  /** The length of the data, in bytes. */
  readonly dataLength: number;
  readonly numChildren: number;
}

/** A committed write: it is durable on a quorum, and every later linearizable read sees it. */
export interface WriteResult {
  /**
   * The position of the write in the total order of writes: the epoch in the upper 32 bits, and a
   * counter in the lower 32 bits.
   */
  readonly zxid: bigint;
  /** The server that responded. */
  readonly serverId: number;
  /** The leader according to that server; 0 if it knows of none. */
  readonly leaderId: number;
}

/** The result of `create`. */
export interface CreateResult extends WriteResult {
  /** The full path, including the sequence number of a sequential znode. */
  readonly path: string;
  readonly stat: Stat;
  /**
   * False if `ifAbsent` was set and the znode already existed. `path` and `stat` then describe the
   * existing znode.
   */
  readonly created: boolean;
}

/** The result of `deleteRecursive`. */
export interface DeleteRecursiveResult extends WriteResult {
  /** The number of deleted znodes, including the root of the subtree. */
  readonly deleted: number;
}

/** The result of `set`. */
export interface SetResult extends WriteResult {
  readonly stat: Stat;
}

/** The result of `put`. */
export interface PutResult extends SetResult {
  /** True if the znode was created, false if it existed. */
  readonly created: boolean;
}

/** Where and when a read was served. */
export interface ReadResult {
  /** The last zxid that the responding server had applied when it served the read. */
  readonly zxid: bigint;
  /** The server that responded. */
  readonly serverId: number;
  /** The leader according to that server; 0 if it knows of none. */
  readonly leaderId: number;
}

/** The result of `count`. */
export interface CountResult extends ReadResult {
  /** The number of descendants of the znode. */
  readonly count: number;
}

/**
 * Limits on a subtree, including its root znode. An omitted limit does not apply. A write that
 * would exceed a hard limit is rejected with `QUOTA_EXCEEDED`. A soft limit rejects nothing: the
 * servers check it every 10 s, and log a warning if it is exceeded.
 */
export interface Quota {
  /** Limits on the number of znodes. */
  readonly countSoft?: number | undefined;
  readonly countHard?: number | undefined;
  /** Limits on the total size of the znodes' data, in bytes. */
  readonly bytesSoft?: number | undefined;
  readonly bytesHard?: number | undefined;
}

/** The result of `quota`. */
export interface QuotaResult extends ReadResult {
  /** Undefined if the path has no quota, in which case usage is not tracked. */
  readonly quota: Quota | undefined;
  /** The current number of znodes in the subtree. */
  readonly count: number;
  /** The current total size of their data, in bytes. */
  readonly bytes: number;
}

/** The result of `get`. */
export interface GetResult extends ReadResult {
  /** The data. Null is distinct from empty data. The caller owns the bytes. */
  readonly data: Uint8Array | null;
  /** The data as UTF-8; `''` when it is null. Ill-formed bytes become U+FFFD. */
  text(): string;
  readonly stat: Stat;
}

/** One child in a list. */
export interface Child {
  /** The name: the last component of the path. */
  readonly name: string;
  /** The full path. */
  readonly path: string;
  /** Present if `withStat` was set. */
  readonly stat?: Stat;
  /** Present if `withData` was set. Null is distinct from empty data. */
  readonly data?: Uint8Array | null;
}

/** One page of children. It shows one consistent state of the parent. */
export interface ChildrenPage extends ReadResult {
  /** Sorted by the UTF-8 bytes of their names. */
  readonly children: readonly Child[];
  /**
   * True if there are more children. Call again with the last name as `startAfter`, and with this
   * page's zxid as `atLeast`.
   */
  readonly more: boolean;
  /** The parent's own stat. */
  readonly stat: Stat;
}

/** The result of `register.write`. */
export interface RegisterWriteResult extends WriteResult {
  /** The register's version after the write: 1 for the first. */
  readonly version: number;
}

/** The result of `register.read`. */
export interface RegisterReadResult extends ReadResult {
  /** Null if the register has never been written. The caller owns the bytes. */
  readonly value: Uint8Array | null;
  /** The value as UTF-8; `''` if the register has never been written. */
  text(): string;
  /** 0 if the register has never been written. */
  readonly version: number;
  /** The zxid of the write that set the value; 0n if the register has never been written. */
  readonly mzxid: bigint;
  /** The total number of guesses. */
  readonly guesses: bigint;
  /** The number of guesses that matched. */
  readonly hits: bigint;
}

/** The result of `register.guess`. */
export interface RegisterGuessResult extends WriteResult {
  /** Whether the guess equals the value committed at that point of the log. */
  readonly matched: boolean;
  /** The leader that ordered the guess. */
  readonly leaderId: number;
  /** The version of the value that the guess was compared with; 0 if there was no value. */
  readonly version: number;
}
