/** The source and the settings of a restore. */
export interface RestoreRequest {
  /**
   * A backup file, a directory of backups (the newest is used), a directory of `zkl backup follow`,
   * or the data directory of a stopped server. It may be the target `dataDir` itself.
   */
  readonly from: string;
  /**
   * The last write to keep, as a time or a zxid. A string must be ISO 8601 with a time zone, or
   * `0x...`. Default: the last write in the source.
   */
  readonly until?: Date | bigint | string | undefined;
  /**
   * The greatest fencing token in use; a string is decimal or `0x...`. All new tokens are greater.
   * Set it if the cluster was restored after the source was written. A source from before the last
   * Thursday, 00:00 UTC, needs this or `afterEpoch`, unless `copy` or `wait: false` is set.
   */
  readonly afterToken?: bigint | string | undefined;
  /**
   * Like `afterToken`, but takes the `epoch` that the earlier restore reported, 0 .. 2,000,000,000.
   * If both are set, the later one counts. Default: 0.
   */
  readonly afterEpoch?: number | undefined;
  /**
   * Whether to wait until all sessions of the old cluster have expired. `false` is safe only if all
   * of its clients have stopped. Default: true.
   */
  readonly wait?: boolean | undefined;
  /**
   * Creates an independent second cluster, which clients of the original do not fail over to.
   * Default: false.
   */
  readonly copy?: boolean | undefined;
  /** Aborts the restore. The data directory then keeps its previous contents. */
  readonly signal?: AbortSignal | undefined;
  /** Called with a one-sentence description of each step. */
  readonly onProgress?: ((step: string) => void) | undefined;
}

/**
 * The result of a restore. `history` is the new cluster UUID and `parentHistory` the one that it
 * replaces, each as 32 hexadecimal digits.
 */
export interface RestoreReport {
  readonly source: {
    readonly kind: 'backup' | 'followFolder' | 'dataFolder' | 'zookeeper';
    readonly path: string;
    /** The last write that was kept, and its time in milliseconds since 1970. */
    readonly zxid: bigint;
    readonly timeMs: number;
    /**
     * The last write known to be committed. Later writes were kept, although they may not have been
     * acknowledged.
     */
    readonly committedZxid: bigint;
  };
  readonly dataFolder: string;
  /** Where the previous contents of the data directory were moved. Undefined if it had no data. */
  readonly oldDataFolder: string | undefined;
  readonly history: string;
  readonly parentHistory: string | undefined;
  /** All new zxids and fencing tokens have a later epoch. */
  readonly epoch: number;
  readonly level: number;
  /** Number of znodes, including the root. */
  readonly znodes: number;
  readonly sessionsEnded: number;
  /** 0, except after `zkl-server import --keep-sessions`. */
  readonly sessionsKept: number;
  /** Human-readable warnings about what the restore could not verify. */
  readonly warnings: readonly string[];
}
