import type { RecoveredLog } from '@zkl/consensus';
import { describeUuid } from './find-mismatch.ts';
import type { ClusterIdentityOptions } from './identity-options.ts';
import { hexOf } from '../generate-ids.ts';
import { uuidInLog, uuidInSnapshot } from './recovered-log-checks.ts';

/**
 * The cluster UUID of this server's data. It is the first write in the log, and is also stored in
 * the directory's metadata (under the key `history`), because the log is eventually purged.
 */
export class StoredUuid {
  /** The UUID in hex, once it is committed and stored on this server's disk. */
  id: string | undefined;
  parent: string | undefined;
  readonly #options: Pick<ClusterIdentityOptions, 'logStore' | 'logger' | 'state'>;

  constructor(options: Pick<ClusterIdentityOptions, 'logStore' | 'logger' | 'state'>) {
    this.#options = options;
  }

  /**
   * A UUID that is not final here: applied but not stored, or logged but not known to be committed.
   */
  get candidate(): string | undefined {
    const { historyId } = this.#options.state.rules;
    return historyId === undefined ? this.#options.logStore.notes?.get('candidate') : hexOf(historyId);
  }

  /** Loads the UUID from the metadata, the snapshot or the log. */
  async load(found: RecoveredLog): Promise<void> {
    const { logStore, state } = this.#options;
    const stored = logStore.notes?.get('history');
    if (stored !== undefined) return this.#set(stored, logStore.notes?.get('parent'));
    const named = uuidInSnapshot(state) ?? (await uuidInLog(logStore, found));
    if (named?.isCommitted === true) {
      this.#set(named.id, named.parent);
      await logStore.note?.({ history: named.id, parent: named.parent });
    } else if (named !== undefined) await logStore.note?.({ candidate: named.id });
  }

  /** Stores the UUID of a peer whose snapshot will replace this server's data. */
  async adopt(history: string, parent: string | undefined): Promise<void> {
    await this.#options.logStore.note?.({ history, parent, candidate: undefined });
    this.#set(history, parent);
  }

  /**
   * Stores the committed UUID, and only then starts reporting it to peers.
   *
   * @param recheckPeers - Called afterwards, unless the UUID was a candidate here: every member has
   *   then stored it before it was proposed.
   */
  store(history: string, parent: string | undefined, recheckPeers: () => void): void {
    const { logStore, logger } = this.#options;
    const isKeptByAll = logStore.notes?.get('candidate') === history;
    void (logStore.note?.({ history, parent, candidate: undefined }) ?? Promise.resolve()).then(
      () => {
        if (this.id !== undefined) return;
        this.#set(history, parent);
        logger.info({ event: 'history', history }, `this server's data belongs to ${describeUuid(history)}`);
        if (!isKeptByAll) recheckPeers();
      },
      // The log store reports its own disk failures, which stop the server.
      () => undefined,
    );
  }

  #set(id: string, parent: string | undefined): void {
    this.id = id;
    this.parent = parent;
    const parentId = parent === undefined ? undefined : Buffer.from(parent, 'hex');
    this.#options.state.recall({ historyId: Buffer.from(id, 'hex'), parentId });
  }
}
