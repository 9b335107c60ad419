import type { LoggedMemberList } from '../../core/member-list.ts';
import type { ServerId } from '../../core/server-id.ts';
import { compareZxid, type Zxid } from '../../core/zxid.ts';
import type { LogStore } from '../ports.ts';
import { observePrefix } from './snapshot-prefix.ts';
import { reportingProgress } from './snapshots.ts';

export interface SnapshotReceiverOptions {
  readonly logStore: LogStore;
  /** Whether the core is still waiting for a snapshot from this leader in this sync attempt. */
  readonly wanted: (from: ServerId, attempt: number) => boolean;
  /** The core's commit point. It does not move while the core waits for a snapshot. */
  readonly committed: () => Zxid;
  /** Suspends log writes, and resolves when none is in progress. */
  readonly holdWrites: () => Promise<void>;
  readonly resumeWrites: () => void;
  /**
   * Suspends the core until `onInstalled` or `onFailed`, while the received snapshot replaces the
   * log.
   */
  readonly freeze: () => void;
  readonly onProgress: (from: ServerId, attempt: number) => void;
  /**
   * Called if the snapshot has a member list. Throws if the log store cannot store member lists.
   */
  readonly onMemberList: () => void;
  readonly onInstalled: (attempt: number, zxid: Zxid, memberList: LoggedMemberList | undefined) => void;
  readonly onFailed: (error: unknown) => void;
}

/** This server did not expect the snapshot, or no longer needs it. The leader starts over. */
export class SnapshotRefused extends Error {
  override readonly name = 'SnapshotRefused';
  readonly code = 'SNAPSHOT_REFUSED';
}

/**
 * Receives and installs a snapshot from the leader:
 *
 * 1. The snapshot streams into a new file while the core keeps running. If the sync attempt ends
 *    meanwhile, the file is deleted.
 * 2. Once it is complete, the core is suspended while the store verifies the file and replaces the
 *    log and the older snapshots with it.
 * 3. The core is notified of the new log position, and the applier loads the state.
 *
 * A crash at any point leaves either the old state or the new one (ZOOKEEPER-3104).
 */
export class SnapshotReceiver {
  readonly #options: SnapshotReceiverOptions;
  #current: { from: ServerId; attempt: number; cancel: () => void } | undefined;

  constructor(options: SnapshotReceiverOptions) {
    this.#options = options;
  }

  /** Cancels the snapshot transfer if the core has abandoned its sync attempt. */
  check(): void {
    const current = this.#current;
    if (current !== undefined && !this.#options.wanted(current.from, current.attempt)) current.cancel();
  }

  async receive(from: ServerId, attempt: number, zxid: Zxid, chunks: AsyncIterable<Uint8Array>): Promise<void> {
    if (this.#current !== undefined || !this.#options.wanted(from, attempt)) {
      throw new SnapshotRefused(`this server is not expecting a snapshot from server ${from}`);
    }
    if (compareZxid(zxid, this.#options.committed()) < 0) {
      throw new SnapshotRefused(`the snapshot from server ${from} lacks writes that this server has committed`);
    }
    const abort = new AbortController();
    const cancel = (): void =>
      abort.abort(new SnapshotRefused('the sync attempt that needed this snapshot was abandoned'));
    this.#current = { from, attempt, cancel };
    let frozen = false;
    try {
      await this.#options.holdWrites();
      let memberList: LoggedMemberList | undefined;
      const reported = reportingProgress(chunks, () => this.#options.onProgress(from, attempt));
      const observed = observePrefix(zxid, reported, (found) => {
        memberList = found;
        if (found !== undefined) this.#options.onMemberList();
      });
      const onComplete = (): void => {
        frozen = true;
        this.#options.freeze();
      };
      await this.#options.logStore.installSnapshot(zxid, cancellable(observed, abort.signal, onComplete));
      this.#options.onInstalled(attempt, zxid, memberList);
    } catch (error) {
      if (frozen) this.#options.onFailed(error);
      throw error;
    } finally {
      this.#current = undefined;
      this.#options.resumeWrites();
    }
  }
}

async function* cancellable(
  chunks: AsyncIterable<Uint8Array>,
  signal: AbortSignal,
  onComplete: () => void,
): AsyncIterable<Uint8Array> {
  const iterator = chunks[Symbol.asyncIterator]();
  // A `Promise.race` with one promise for the whole transfer would keep every chunk in memory.
  let interrupt: ((reason: unknown) => void) | undefined;
  signal.addEventListener('abort', () => interrupt?.(signal.reason));
  try {
    for (;;) {
      const next = await new Promise<IteratorResult<Uint8Array>>((resolve, reject) => {
        interrupt = reject;
        iterator.next().then(resolve, reject);
        signal.throwIfAborted();
      });
      if (next.done === true) break;
      yield next.value;
    }
  } finally {
    void Promise.resolve(iterator.return?.()).catch(() => undefined);
  }
  onComplete();
}
