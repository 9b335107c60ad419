/** What is to be restored, and how. */
export interface RestoreRequest {
  /**
   * A backup file, a folder of them (the newest is taken), a folder of `zkl backup follow`, or the
   * data folder of a stopped server. It may be `dataFolder` itself.
   */
  readonly from: string;
  /**
   * The last write that is kept: a time or a zxid. As text: ISO 8601 with a zone, or `0x...`.
   * Default: the last that there is.
   */
  readonly until?: Date | bigint | string | undefined;
  /**
   * The latest epoch of the old cluster, 0 .. 2,000,000,000: `token >> 32n` of its last fencing
   * token. Give it when neither source nor data folder knows of an earlier restore. Default: 0.
   */
  readonly afterEpoch?: number | undefined;
  /**
   * Whether to wait until all sessions of the old cluster have run out. `false` is safe only when
   * all of its clients have stopped. Default: true.
   */
  readonly wait?: boolean | undefined;
  /** Makes a cluster beside the original, whose clients do not move over. Default: false. */
  readonly copy?: boolean | undefined;
  /** Gives the restore up. The data folder then holds what it held before. */
  readonly signal?: AbortSignal | undefined;
  /** Told each step, in a sentence. Default: nobody. */
  readonly onProgress?: ((step: string) => void) | undefined;
}

/** What a restore has done. Ids of histories are 32 hexadecimal digits. */
export interface RestoreReport {
  readonly source: {
    readonly kind: 'backup' | 'followFolder' | 'dataFolder';
    readonly path: string;
    /** The last write that was kept, and its time in milliseconds since 1970. */
    readonly zxid: bigint;
    readonly timeMs: number;
    /** Writes after this one were kept although they may not have been acknowledged. */
    readonly committedZxid: bigint;
  };
  readonly dataFolder: string;
  /** Where the data are that the folder held before; undefined when it held none. */
  readonly oldDataFolder: string | undefined;
  readonly history: string;
  readonly parentHistory: string | undefined;
  /** All new zxids and fencing tokens have a later epoch. */
  readonly epoch: number;
  readonly level: number;
  /** With the root. */
  readonly znodes: number;
  readonly sessionsEnded: number;
  /** What the restore could not make sure of, for people. */
  readonly warnings: readonly string[];
}
