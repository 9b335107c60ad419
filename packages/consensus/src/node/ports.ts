import type { Block } from '../core/block.ts';
import type { LoggedMemberList } from '../core/member-list.ts';
import type { Message } from '../core/messages.ts';
import type { ServerId } from '../core/server-id.ts';
import type { Zxid } from '../core/zxid.ts';

/**
 * The ports of a consensus node: the interfaces through which the driver reaches the disk, the
 * network, the state machine and the clock. They let the same driver run in production
 * (@zkl/log-store, @zkl/server, @zkl/state-machine) and in memory (@zkl/consensus/memory).
 * @zkl/consensus/testing has the test suites that an implementation must pass.
 */

/**
 * The epochs that a server has promised and adopted. They are stored as one record, which is
 * replaced atomically.
 */
export interface HardState {
  /** The last epoch that this server promised (NEWEPOCH in the Zab paper). */
  readonly acceptedEpoch: number;
  /** The epoch of the last leader whose history this server adopted; 0 if there was none. */
  readonly currentEpoch: number;
}

/** What a log store found on disk when it was opened. */
export interface RecoveredLog {
  readonly hardState: HardState;
  /**
   * The end of the last intact block that follows without a gap, or the snapshot's zxid if no block
   * follows the snapshot.
   */
  readonly lastZxid: Zxid;
  /** The lowest zxid that `read` can start after. Zero if the log was never purged. */
  readonly firstZxid: Zxid;
  /** The zxid of the newest intact snapshot, or undefined if there is none. */
  readonly snapshotZxid: Zxid | undefined;
  /**
   * The highest commit point recorded in any block of the log. The log can be applied up to it
   * before a leader is known.
   */
  readonly committedZxid: Zxid;
  /**
   * A description of the damage, if data that may have been acknowledged is unreadable. The log
   * then ends at the last good block (`lastZxid`), the damaged bytes are preserved, and this server
   * must not vote until a leader has repaired it. It stays set across restarts until `write` is
   * called with `repaired: true`. Installing a snapshot does not clear it.
   */
  readonly damage: string | undefined;
  /**
   * The last member list at or before `committedZxid`, and all later ones up to `lastZxid`, oldest
   * first. Undefined if there is none. They come from the newest snapshot (`splitSnapshot`) and the
   * members blocks after it; `StoredMemberLists` selects them.
   */
  readonly memberLists?: readonly LoggedMemberList[] | undefined;
}

/**
 * One durable update. Its parts take effect in the order of the fields, all before `write`
 * resolves.
 */
export interface LogWrite {
  /**
   * Removes all blocks and snapshots after this zxid, which must be the end of a block or the zxid
   * of a snapshot.
   */
  readonly truncateTo?: Zxid | undefined;
  /** The blocks to append. Each must directly follow the previous one. */
  readonly blocks: readonly Block[];
  /** The new promised and adopted epochs. They are written after the blocks are durable. */
  readonly hardState?: HardState | undefined;
  /** True if the log is complete again, which clears `RecoveredLog.damage`. */
  readonly repaired?: boolean | undefined;
}

/**
 * The result of `LogStore.read`. `diverged`: no block of this log ends at `after`, and `at` is the
 * last block end before it. `gone`: that part of the log was purged, so the reader needs a
 * snapshot.
 */
export type LogRead =
  | { readonly kind: 'blocks'; readonly blocks: readonly Block[] }
  | { readonly kind: 'diverged'; readonly at: Zxid }
  | { readonly kind: 'gone' };

/**
 * An open snapshot. `chunks` can be iterated once. zkl's stores return chunks that stay valid,
 * unless `reuseBuffers` is set; another store may reuse a chunk's bytes once the next is requested.
 * Always call `close`, even if `chunks` was not iterated.
 */
export interface SnapshotReader {
  readonly zxid: Zxid;
  readonly sizeBytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  close(): Promise<void>;
}

/**
 * Identifies the start of an epoch in a log: its leader, and the timestamp of its first block that
 * has one (0 if there is none yet). If two servers have different marks for the same epoch, their
 * logs have diverged.
 */
export interface EpochMark {
  readonly epoch: number;
  readonly leader: ServerId;
  readonly timeMs: number;
}

/** The durable log of one server. Calls to `write` never overlap; reads may run at any time. */
export interface LogStore {
  /**
   * Recovers the log from disk, discarding an incomplete last write. Called once, before any other
   * method.
   */
  open(): Promise<RecoveredLog>;
  /**
   * Resolves once the whole update is durable. A failure is fatal for the server and is not
   * retried, except for the code DISK_FULL, which means that nothing was written.
   */
  write(write: LogWrite): Promise<void>;
  /**
   * Returns the blocks that follow `after`, in order: up to about `maxBytes`, but at least one if
   * any exists. It sees every `write` that has resolved.
   */
  read(after: Zxid, maxBytes: number): Promise<LogRead>;
  /**
   * Saves a snapshot of the state at `zxid`, and purges the data that the snapshot makes
   * unnecessary. The store pulls the chunks at its own pace.
   */
  saveSnapshot(zxid: Zxid, chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<void>;
  /** Opens the newest intact snapshot, if there is one. */
  openSnapshot(): Promise<SnapshotReader | undefined>;
  /**
   * Installs a snapshot from the leader: writes it next to the existing data, verifies it, and only
   * then replaces the log and all snapshots. Afterwards the log is empty and continues from `zxid`.
   * A failure or an abort changes nothing. Never called during a `write`.
   */
  installSnapshot(zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void>;
  /**
   * True if the store preserves `Block.members` and reports `RecoveredLog.memberLists`. Any other
   * store works only in a cluster whose members never change: its node rejects `changeMembers`, and
   * fails if it receives a member list.
   */
  readonly storesMemberLists?: boolean;
  /**
   * The disk error after which the store accepts no more writes, if there was one. The node then
   * fails with it, even if the failed call was not its own.
   */
  readonly failure?: Error | undefined;
  /** How long the `write` in progress has been waiting for the disk, in ms. 0 if there is none. */
  readonly pendingWriteMs?: number;
  /**
   * The marks of the newest epochs whose first block is in this log, newest last. A missing mark
   * proves nothing, because servers purge their logs at different points.
   */
  readonly epochMarks?: readonly EpochMark[];
  /**
   * Named metadata entries that the application stores with the log. Available once the store is
   * open.
   */
  readonly notes?: ReadonlyMap<string, string>;
  /**
   * Sets metadata entries, or removes those whose value is undefined. Resolves once the change is
   * durable. A snapshot that is being saved concurrently is published after the change.
   */
  note?(changes: Readonly<Record<string, string | undefined>>): Promise<void>;
  /**
   * The format version of the stored data: 1 until `raiseFormat` is called. Available once the
   * store is open.
   */
  readonly format?: number;
  /**
   * Raises the format version. Once it resolves, releases that do not support this format refuse to
   * open the store.
   */
  raiseFormat?(format: number): Promise<void>;
  /**
   * Durably records that this server has lost data that its peers rely on. Every later `open`
   * reports `reason` as `damage`, until `write` is called with `repaired: true`.
   */
  noteDamage?(reason: string): Promise<void>;
  /**
   * Durably marks all stored data as invalid. The next `open` moves the log, snapshots, metadata
   * and hard state aside and starts empty; until then the store works as before. If `damage` is
   * given, the empty store reports it, as after `noteDamage`.
   */
  setAside?(reason: string, damage?: string): Promise<void>;
  /**
   * The bytes of log after the newest snapshot. The driver uses it to schedule the next snapshot.
   */
  readonly bytesSinceSnapshot: number;
  /** The total size of the log and the snapshots on disk, in bytes. */
  readonly sizeBytes: number;
  close(): Promise<void>;
}

/**
 * The callbacks through which a transport reports messages and connection changes to the driver.
 */
export interface PeerEvents {
  onMessage(from: ServerId, message: Message): void;
  /**
   * Data has arrived behind which this peer's messages may be waiting: a part of a message or of a
   * snapshot, or other traffic on their connection. Without these calls, a message that takes an
   * election timeout to arrive causes an election. Do not report the transport's own pings.
   */
  onReceiving?(from: ServerId): void;
  /** Messages can now be exchanged with this peer. */
  onPeerUp(peer: ServerId): void;
  /** A connection to or from this peer was closed, so messages may have been lost. */
  onPeerLost(peer: ServerId): void;
  /**
   * A peer has started to send a snapshot for this attempt. Reject the promise to refuse it.
   * `chunks` ends when the stream ends, and throws if the stream fails.
   */
  onSnapshot(from: ServerId, attempt: number, zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * Carries messages between servers. While a connection lasts, messages arrive in order and at most
 * once. Without a connection they are dropped. A transport may also deliver copies of pings ahead
 * of that order, marked `isOutOfBand`. It must then keep the mark on their pongs.
 *
 * The set of peers may change at any time, and need not match the node's member list: the node
 * accepts events for any id, and may send to an id that the transport does not know. A transport
 * that drops a connected peer must call `onPeerLost`.
 */
export interface PeerTransport {
  start(events: PeerEvents): Promise<void>;
  /**
   * Sends a message, or drops it if there is no connection. Never throws or blocks. Messages from
   * one event loop iteration are sent together.
   */
  send(to: ServerId, message: Message): void;
  /**
   * Streams a snapshot with backpressure, separately from the messages. Rejects unless the whole
   * snapshot arrived.
   */
  sendSnapshot(to: ServerId, attempt: number, snapshot: SnapshotReader, signal: AbortSignal): Promise<void>;
  stop(): Promise<void>;
}

/**
 * The replicated state machine. `R` is the result of one write. It must be deterministic: the same
 * blocks produce the same state and results on every server.
 */
export interface StateMachine<R> {
  /**
   * Applies a committed block and returns one result per write, in order. Blocks arrive in order
   * and without gaps. Invalid input must produce an error result, never an exception. If
   * `resultsWanted` is false, as for most blocks on a follower, the return value is ignored and may
   * be empty, but the state must change in the same way. A block with an empty payload, such as a
   * members block, has no writes. It must be synchronous: the node does not await a promise, but
   * warns once, with the code ZKL_ASYNC_APPLY, and stops if it rejects.
   */
  apply(block: Block, resultsWanted: boolean): readonly R[];
  /**
   * Starts a consistent snapshot of the state at the time of the call. Each step of the iterator
   * should take about a millisecond, and blocks may be applied between steps. A chunk's bytes need
   * to stay valid only until the next step. At most one snapshot runs at a time; the iterator's
   * `return` abandons it. The bytes must not start with the text "zkl member list", which marks the
   * member list that the node stores in front of them.
   *
   * Unless `reuseBuffers` is set, the node reads ahead for up to 16 MiB or one heartbeat interval.
   * If a block is due before it has read the rest, it first reads a generator method to its end.
   * For any other iterator it warns once, with the code ZKL_INCREMENTAL_SNAPSHOT.
   */
  snapshot(): IterableIterator<Uint8Array>;
  /**
   * Replaces the whole state with a snapshot, whose chunks may be split at any byte. They stay
   * valid unless `reuseBuffers` is set. A failure is fatal for the server.
   */
  restore(chunks: AsyncIterable<Uint8Array>): Promise<void>;
}

/**
 * The driver's source of time. All decisions use `monotonicMs`; `wallMs` only timestamps blocks.
 */
export interface Clock {
  /** Milliseconds since an arbitrary start. Never decreases. */
  monotonicMs(): number;
  /** Milliseconds since the Unix epoch. */
  wallMs(): number;
  /** Calls `callback` every `periodMs` until the returned function is called. */
  every(periodMs: number, callback: () => void): () => void;
  /** Calls `callback` in a later event loop iteration, after pending socket events. */
  nextTurn(callback: () => void): void;
  /** Calls `callback` right after the current event, before any other. Default: `nextTurn`. */
  soon?(callback: () => void): void;
}
