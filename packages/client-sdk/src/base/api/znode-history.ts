import type { ReadCallOptions } from './call-options.ts';
import type { ReadResult, Stat } from './results.ts';

/** Options of {@link Calls.get}. */
export interface GetOptions extends ReadCallOptions {
  /**
   * Read the znode as it was at this zxid, which must still be within the servers' change history:
   * see {@link Calls.history}. Default: the current state.
   */
  readonly at?: bigint | undefined;
}

/** Options of {@link Calls.history}. */
export interface HistoryOptions extends ReadCallOptions {
  /** Return only the version that was current at this zxid, and older ones. Default: up to now. */
  readonly until?: bigint | undefined;
  /** The maximum number of versions: 1 to 10,000. Default: 100. */
  readonly limit?: number | undefined;
}

/** The state of a znode from one write until the next. */
export interface ZnodeVersion {
  /**
   * The zxid of the write that produced this version. Undefined if that write has dropped out of
   * the change history. It is then not later than {@link ZnodeHistory.rememberedAfter}.
   */
  readonly zxid: bigint | undefined;
  /**
   * The stat at or after that write; undefined if the write deleted the znode. If `zxid` is
   * undefined, `mzxid` and `mtime` are 0.
   */
  readonly stat: Stat | undefined;
  /**
   * Who wrote it, by the name in the access policy. Undefined for writes without a policy or a
   * write id, of `anyone`, of ZooKeeper clients and of the cluster itself, for writes that have
   * dropped out of the change history, and if this client lacks the right `observe`.
   */
  readonly caller?: string | undefined;
  /** Null is distinct from empty data. The caller owns the bytes. */
  readonly data: Uint8Array | null;
  /** The data as UTF-8; `''` when it is null. */
  text(): string;
}

/** The result of `history`. */
export interface ZnodeHistory extends ReadResult {
  /**
   * Newest first. If a transaction changed the znode several times, only its last change is listed.
   */
  readonly versions: readonly ZnodeVersion[];
  /** True if there are older versions. Call again with a higher `limit`, or with `until`. */
  readonly more: boolean;
  /** The change history contains every change after this zxid. */
  readonly rememberedAfter: bigint;
}
