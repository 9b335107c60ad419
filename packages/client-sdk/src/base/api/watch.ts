import type { ChangeType, WatchScope } from '@zkl/wire';
import type { Stat } from './results.ts';

/** Options of {@link Calls.watch}. */
export interface WatchOptions {
  /**
   * What to watch.
   *
   * - `node` (default): the znode itself, which does not have to exist.
   * - `children`: its direct children, and its own creation and deletion.
   * - `subtree`: the znode and everything below it.
   */
  readonly scope?: WatchScope | undefined;
  /** Report only changes of these types. Default: all. */
  readonly types?: readonly ChangeType[] | undefined;
  /**
   * Report changes after this zxid, such as `watch.zxid` of an earlier watch, which may have run in
   * another process. Default: changes from the time the watch is registered (see `ready`).
   */
  readonly from?: bigint | undefined;
  /** Include the new data in events. Default: false. */
  readonly data?: boolean | undefined;
  /**
   * Include the stat in events: the stat after the change, or the last stat of a deleted znode.
   * Default: false.
   */
  readonly stat?: boolean | undefined;
  /** Include the data from before the change in events. Default: false. */
  readonly previousData?: boolean | undefined;
  /** Start with a `reset` event that contains the current state. Default: false. */
  readonly snapshot?: boolean | undefined;
  /**
   * Report missed changes as a `reset` event without znodes, instead of a snapshot of the scope.
   * Use it to follow a large subtree without keeping a copy of it. It also empties the event of
   * `snapshot`. Default: false.
   */
  readonly reportGaps?: boolean | undefined;
  /**
   * The number of buffered events beyond which the watch of a slow consumer is paused: 1 to
   * 1,000,000. Default: 10,000. 16 MiB of buffered data also pause it. The client then cancels the
   * watch on the server, and resumes it from the same position once the buffer is half empty.
   *
   * The client decides after it has processed its pending input, so the buffer can exceed the limit
   * by that input: in Node.js a few MiB, plus the events of one write. A consumer that awaits
   * neither I/O nor a timer has emptied the buffer by then, and is never paused.
   */
  readonly bufferMax?: number | undefined;
  /**
   * Stops the watch. The consumer still receives the buffered events. After that a `for await` loop
   * finishes normally, and `forEach` rejects with `ABORTED`.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A znode was created or deleted, or its data was set. Watches of one client that receive the same
 * change share one event object, so copy `data` before you modify it.
 */
export interface ChangeEvent {
  readonly type: ChangeType;
  readonly path: string;
  /**
   * The position of the change in the total order of writes. All events of one write or transaction
   * have the same zxid.
   */
  readonly zxid: bigint;
  /** Present if the watch has the option `stat`. */
  readonly stat?: Stat;
  /**
   * Present if the watch has the option `data`, except for a deleted znode. Null is distinct from
   * empty data.
   */
  readonly data?: Uint8Array | null;
  /** Present if the watch has the option `previousData`, except for a created znode. */
  readonly previousData?: Uint8Array | null;
  /**
   * The data as UTF-8; `''` when it is null or the znode was deleted. Copies of the event lack it.
   *
   * @throws {@link BadArgumentsError} if the watch does not have the option `data`.
   */
  text(this: void): string;
}

/** A znode in a snapshot. */
export interface SnapshotNode {
  readonly path: string;
  readonly stat: Stat;
  /** Present if the watch has the option `data`. */
  readonly data?: Uint8Array | null;
  /** See {@link ChangeEvent.text}. */
  text(this: void): string;
}

/**
 * A snapshot of the watched scope. It is sent on request, or when the individual changes since the
 * last event are unavailable. Changes after its zxid follow as ordinary events.
 */
export interface ResetEvent {
  readonly type: 'reset';
  /**
   * Why the watch reports a snapshot instead of changes.
   *
   * - `requested`: the watch has the option `snapshot`.
   * - `historyGone`: the missed changes have dropped out of the change history of every server,
   *   or `from` is beyond the last write, about which the client warns.
   * - `tooSlow`: the client fell so far behind that the server stopped buffering events for it.
   *   In a browser, the events of one write may also have been too large for a message.
   * - `otherHistory`: the cluster's data were replaced or restored from a backup. Earlier zxids are
   *   not comparable with the new ones.
   */
  readonly reason: 'requested' | 'historyGone' | 'tooSlow' | 'otherHistory';
  readonly zxid: bigint;
  /** All znodes of the scope, in no particular order. Empty with the option `reportGaps`. */
  readonly nodes: readonly SnapshotNode[];
}

/** Options of {@link Watch.ready}. */
export interface ReadyOptions {
  /**
   * How long to wait for a server, in milliseconds: 1 to 3,600,000. Default: the client's
   * `timeoutMs`.
   */
  readonly timeoutMs?: number | undefined;
}

/** What a {@link Watch} reports. */
export type WatchEvent = ChangeEvent | ResetEvent;

/**
 * One step of a watch: all changes that one write or transaction made within the scope, in order;
 * or a reset; or a progress notification, which says that all changes up to its zxid have been
 * reported.
 */
export type WatchStep =
  | { readonly kind: 'events'; readonly zxid: bigint; readonly events: readonly ChangeEvent[] }
  | { readonly kind: 'reset'; readonly zxid: bigint; readonly reset: ResetEvent }
  | { readonly kind: 'progress'; readonly zxid: bigint };

/**
 * A persistent watch: it reports each change in its scope exactly once and in order, for as long as
 * it is consumed. It resumes from its position after lost connections, server failures and
 * elections. If missed changes are no longer available, it reports a `reset`; it never skips
 * changes silently.
 *
 * On a streaming connection (the default in Node.js), an event arrives before any response to the
 * same client that reflects the change. In browsers and with `stream: false`, the response may
 * arrive first. Each session counts as a client of its own here.
 *
 * A watch has a single consumer: a `for await` loop, `forEach` or `steps`. It starts when it is
 * first consumed, or when `ready` is called. Leaving the loop stops it.
 *
 * A loop finishes without an error if the application stops the watch, by aborting its signal or by
 * closing its session or client. In every other case the loop throws, for example `SESSION_EXPIRED`
 * or a server's error. Starting a watch on a closed client throws `CLIENT_CLOSED`.
 */
export interface Watch extends AsyncIterable<WatchEvent>, AsyncDisposable {
  /**
   * All changes up to this zxid have been delivered to the consumer; initially 0n. Pass it as
   * `from` to resume from this position later.
   */
  readonly zxid: bigint;
  /**
   * Whether a server is reporting changes to this watch now. False before it is registered, while
   * the client reconnects, while it may lack a change that is 17 s old, while its buffer is full,
   * and after it has stopped. A watch with `from` must first catch up, and so must its server.
   */
  readonly isCurrent: boolean;
  /**
   * Starts the watch. Resolves once a server has registered it, with the zxid after which every
   * change will be reported (`from`, if that was given).
   *
   * If no server registers the watch in time, it rejects with the last failure. That stops the
   * watch, unless it already has a consumer: then the watch keeps retrying, and `ready` can be
   * called again. It also rejects if the watch stops before it is registered, even if the
   * application stopped it.
   */
  ready(options?: ReadyOptions): Promise<bigint>;
  /**
   * Calls `listener` with each event, in order, like `AsyncIterator.prototype.forEach`. This is
   * much cheaper than iterating when many watches receive the same changes.
   *
   * A listener that returns nothing is called synchronously as the event arrives, so slow work in
   * it delays the whole client. If the listener returns a promise, the next event is delivered
   * after the promise resolves, and up to `bufferMax` events are buffered meanwhile. The listener
   * may stop this watch (through its signal) or other watches, and may start new ones. It is never
   * called synchronously from `forEach` itself.
   *
   * @returns A promise that settles after the last event. It resolves if `close` stopped the watch.
   *   Otherwise it rejects: with `ABORTED` if the signal was aborted, `CLIENT_CLOSED` if the client
   *   was closed, the error that stopped the watch, or the listener's exception. A stop that the
   *   application requested does not cause an unhandled rejection if the promise is ignored. It
   *   rejects with {@link BadArgumentsError} if the watch already has a consumer, or if `listener`
   *   is not a function.
   */
  forEach(listener: (event: WatchEvent) => void | PromiseLike<void>): Promise<void>;
  /** Iterates the same changes grouped by write, together with progress notifications. */
  steps(): AsyncIterable<WatchStep>;
  /**
   * Stops the watch without the need for a signal. The consumer still receives the buffered events.
   * After that a loop finishes, and `forEach` resolves.
   */
  close(): void;
}
