import type { Stat } from './results.ts';
import type { ZklError } from './zkl-error.ts';

/** Options of {@link Calls.mirror}. */
export interface MirrorOptions {
  /** Closes the mirror, even while its initial copy is still loading. */
  readonly signal?: AbortSignal | undefined;
}

/** A znode in a mirror. */
export interface MirrorNode {
  readonly path: string;
  /** Null is distinct from empty data. Do not modify the bytes: the mirror owns them. */
  readonly data: Uint8Array | null;
  /** The data as UTF-8; `''` when it is null. */
  text(): string;
  /**
   * The stat as of the last change to this znode itself. Creating a child does not update
   * `numChildren`, `cversion` and `pzxid` in the mirror.
   */
  readonly stat: Stat;
}

/** A znode in a mirror that has a schema. */
export interface TypedMirrorNode<T> extends MirrorNode {
  /** The last valid value that the mirror has seen in this znode, if any. Do not modify it. */
  readonly value: T | undefined;
  /** `INVALID_VALUE` while the data are invalid, unless the znode has never had any. */
  readonly error: ZklError | undefined;
}

/** One update of a mirror. */
export interface MirrorChange {
  readonly zxid: bigint;
  /**
   * The paths of the znodes that were created, changed or deleted. After a reset, the paths of all
   * znodes that differ from the previous copy.
   */
  readonly paths: readonly string[];
}

/**
 * An in-memory copy of a subtree that a watch keeps up to date. It always shows the complete state
 * at one zxid: the changes of one write or transaction appear together. It lags behind the cluster
 * by the time it takes to deliver an event; use `reached` to wait for a zxid. It survives lost
 * connections and elections, and never goes back in time unless the cluster's data are replaced.
 *
 * @example
 * ```ts
 * import { createClient } from '@zkl/client-sdk';
 *
 * await using client = createClient('zkl://127.0.0.1:7001');
 * await using config = await client.mirror('/config');
 * const { zxid } = await client.set('/config/colour', 'red');
 * await config.reached(zxid);
 * console.log(config.get('/config/colour')?.text());
 * ```
 */
export interface Mirror<Node extends MirrorNode = MirrorNode> extends AsyncDisposable {
  readonly path: string;
  /** The zxid of the state that the mirror shows. */
  readonly zxid: bigint;
  /**
   * Whether the mirror is being updated. If false, it shows the last known state: the client is
   * reconnecting or has fallen behind, no server has a leader, or the mirror has stopped. The
   * client needs a few seconds to notice a lost quorum, and up to 17 s to notice a connection that
   * is too slow or died silently.
   */
  readonly isCurrent: boolean;
  /** The number of znodes, including the root of the subtree. */
  readonly size: number;
  /**
   * Returns a znode, or undefined if it does not exist.
   *
   * @param path - The absolute path, as you would pass it to the client.
   */
  get(path: string): Node | undefined;
  /** Returns the sorted names of a znode's children. */
  children(path: string): readonly string[];
  /** Iterates all znodes, in no particular order. */
  nodes(): Iterable<Node>;
  /**
   * Resolves once the mirror shows this zxid or a later one.
   *
   * @throws {@link ZklError} if the mirror is closed or fails first.
   */
  reached(zxid: bigint): Promise<void>;
  /**
   * Calls `callback` after each update has been applied. Returns a function that unsubscribes. An
   * exception of the callback goes to the client's logger, and the mirror stays up to date.
   */
  onChange(callback: (change: MirrorChange) => void): () => void;
  /** Aborted when the mirror stops being updated. The signal's `reason` gives the cause. */
  readonly signal: AbortSignal;
  close(): Promise<void>;
}
