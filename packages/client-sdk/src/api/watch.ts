import type { ChangeType, WatchScope } from '@zkl/wire';
import type { Stat } from './results.js';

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
  /** Only changes of these types. Default: all. */
  readonly types?: readonly ChangeType[] | undefined;
  /**
   * Only changes after this zxid, such as `watch.zxid` of an earlier watch, also of another
   * process. Default: changes from now on (see `ready`).
   */
  readonly from?: bigint | undefined;
  /** Whether events have the new data. Default: false. */
  readonly data?: boolean | undefined;
  /**
   * Whether events have the stat: that after the change, and for a deleted znode the last one.
   * Default: false.
   */
  readonly stat?: boolean | undefined;
  /** Whether events have the data before the change. Default: false. */
  readonly previousData?: boolean | undefined;
  /** Begin with a `reset` that has the present state. Default: false. */
  readonly snapshot?: boolean | undefined;
  /**
   * Events that wait here for a slow consumer, at most: 1 to 1,000,000. Default: 10,000. With more,
   * the client takes the watch off the server, and puts it back where it was when half of them are
   * consumed.
   */
  readonly bufferMax?: number | undefined;
  /**
   * Ends the watch. The consumer still gets the events that were there. Then a loop ends normally,
   * and `forEach` rejects with `ABORTED`.
   */
  readonly signal?: AbortSignal | undefined;
}

/**
 * A znode was created or deleted, or its data was set. Watches of one client that hear of the same
 * change get the same object: copy `data` before you change it.
 */
export interface ChangeEvent {
  readonly type: ChangeType;
  readonly path: string;
  /**
   * The place of the change in the order of all writes. Events of one write or transaction share
   * it.
   */
  readonly zxid: bigint;
  /** Present when it was asked for. */
  readonly stat?: Stat;
  /** Present when it was asked for, except for a deleted znode. Null and empty are different. */
  readonly data?: Uint8Array | null;
  /** Present when it was asked for, except for a created znode. */
  readonly previousData?: Uint8Array | null;
}

/** A znode in a snapshot. */
export interface SnapshotNode {
  readonly path: string;
  readonly stat: Stat;
  /** Present when asked for by `data`. */
  readonly data?: Uint8Array | null;
}

/**
 * The whole state of the scope, when the changes since the last event are not known. Events after
 * its zxid follow.
 */
export interface ResetEvent {
  readonly type: 'reset';
  /**
   * Why the state comes instead of changes.
   *
   * - `requested`: the watch asked for it with `snapshot`.
   * - `historyGone`: no server has the changes any more.
   * - `tooSlow`: the server could not wait any longer.
   * - `otherHistory`: the data was replaced, or restored from a backup. Earlier zxids have nothing
   *   to do with it.
   */
  readonly reason: 'requested' | 'historyGone' | 'tooSlow' | 'otherHistory';
  readonly zxid: bigint;
  /** All znodes of the scope, in no particular order. */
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
 * One step of a watch: everything that one write or transaction changed within the scope, in order;
 * or a reset; or a mark that everything up to its zxid was reported.
 */
export type WatchStep =
  | { readonly kind: 'events'; readonly zxid: bigint; readonly events: readonly ChangeEvent[] }
  | { readonly kind: 'reset'; readonly zxid: bigint; readonly reset: ResetEvent }
  | { readonly kind: 'progress'; readonly zxid: bigint };

/**
 * The changes of a scope, each exactly once and in order, for as long as somebody consumes them. It
 * continues where it was after lost connections, dead servers and elections. When changes can no
 * longer be told it reports a `reset`, and never leaves them out silently. Every event comes before
 * any reply of the same client that shows the change.
 *
 * A watch has one consumer: iteration, `forEach` or `steps`. It begins when it is first consumed,
 * or by `ready`. Leaving the loop ends it.
 *
 * A loop ends without an error when the program ends the watch: by its signal, or by closing its
 * session or client. Any other end is thrown, such as `SESSION_EXPIRED` or a refusal, and so is
 * `CLIENT_CLOSED` when it begins on a closed client.
 */
export interface Watch extends AsyncIterable<WatchEvent> {
  /**
   * Everything up to this zxid was handed to the consumer; 0n at first. Pass it as `from` to go on
   * from there later.
   */
  readonly zxid: bigint;
  /**
   * Begins the watch. Resolves once a server watches, with the zxid after which every change will
   * be reported (or `from`).
   *
   * Rejects when no server does in time, with what stood in the way. That ends the watch, unless
   * somebody consumes it already: then it goes on trying, and may be asked again.
   */
  ready(options?: ReadyOptions): Promise<bigint>;
  /**
   * Calls a function with each event, in order, as `AsyncIterator.prototype.forEach` does. It costs
   * a fraction of iterating where many watches hear of the same changes.
   *
   * A listener that returns nothing is called from where the event arrived, so long work in it
   * holds up the whole client. One that returns a promise gets the next event when that has
   * resolved; other events wait, up to `bufferMax`. The listener may end this watch (by its signal)
   * and others, and begin new ones. It is never called from within `forEach` itself.
   *
   * @returns A promise that rejects when the watch has ended, after the last event: with `ABORTED`
   *   by the signal, `CLIENT_CLOSED` by the end of the client, the error that ended the watch, or
   *   what the listener threw. An end that the program wanted does not end the process when nobody
   *   waits for the promise. It rejects with {@link BadArgumentsError} when the watch already has a
   *   consumer, or the listener is no function.
   */
  forEach(listener: (event: WatchEvent) => void | PromiseLike<void>): Promise<void>;
  /** Iterates the same by steps, with progress marks. */
  steps(): AsyncIterable<WatchStep>;
  /**
   * Ends the watch, without a signal. Its consumer still gets what has arrived. Then a loop ends,
   * and `forEach` resolves.
   */
  close(): void;
}
