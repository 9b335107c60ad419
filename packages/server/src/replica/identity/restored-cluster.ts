import type { LogStore, ServerId, Zxid } from '@zkl/consensus';
import { PeerError } from '../../peer/peer-error.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import { describeUuid, RESTORE_EPOCHS, type ServerInfo } from './find-mismatch.js';

/**
 * The metadata key under which an empty server stores the id and the cluster UUID of the restored
 * server that it waits for.
 */
export const RESTORED_NOTE = 'restored-elsewhere';

/** The metadata key that marks the directory which `restore` wrote, as opposed to its replicas. */
export const ORIGIN_NOTE = 'restored-here';

/**
 * Whether this zxid belongs to a cluster that was restored at some time. A restore skips many
 * epochs.
 */
export function isRestored({ epoch }: Zxid): boolean {
  return epoch >= RESTORE_EPOCHS;
}

/**
 * Whether this directory got its restored data from a leader, not from `restore`. Empty servers
 * must not elect such a server, or an acknowledged write can be lost:
 *
 * 1. Server 3 receives the snapshot, and stops before it adopts the epoch.
 * 2. Servers 1 and 2 commit a write.
 * 3. Server 2 loses its disk.
 * 4. Servers 2 and 3 elect server 3, which lacks the write.
 */
export function isReceived(last: Zxid, { notes }: Pick<LogStore, 'notes'>): boolean {
  return isRestored(last) && notes?.has(ORIGIN_NOTE) !== true;
}

/**
 * Binds an empty server to the first restored cluster that it finds: from then on it connects only
 * to servers with that cluster UUID. Without this, the old data could come back:
 *
 * 1. Server 1 is restored, server 2 is empty, and server 3 returns with its old data.
 * 2. Server 2 accepts an epoch from server 1, and can vote from then on.
 * 3. Server 1 restarts.
 * 4. Servers 2 and 3 elect server 3, which serves the old data.
 *
 * The choice is therefore stored on disk before any peer connection is accepted.
 */
export class RestoredCluster {
  readonly #id: ServerId;
  readonly #logStore: Pick<LogStore, 'note' | 'notes'>;
  #chosen: { readonly server: ServerId; readonly history: string } | undefined;
  #wasDurable = true;

  constructor(id: ServerId, logStore: Pick<LogStore, 'note' | 'notes'>) {
    this.#id = id;
    this.#logStore = logStore;
  }

  /** Loads the choice that this still empty directory stored in an earlier run. */
  recall(): void {
    const [server, history] = this.#logStore.notes?.get(RESTORED_NOTE)?.split(' ') ?? [];
    if (history !== undefined) this.#chosen = { server: Number(server), history };
  }

  /**
   * Called for each peer that this server could join. Returns true if all peer connections must be
   * closed: when the choice is made, and again when it is on disk, to catch handshakes that were in
   * progress.
   */
  onFound(theirs: ServerInfo): boolean {
    const { id: server, history } = theirs;
    const before = this.#chosen;
    // Choose again if the same server has a new UUID, which means that it was restored a second
    // time.
    const isOpen = before === undefined || (before.server === server && before.history !== history);
    if (isOpen && history !== undefined && hasNeverServed(theirs)) this.#chosen = { server, history };
    // If the disk is full, the write is retried at the next handshake.
    if (!this.#isDurable) void this.#logStore.note?.({ [RESTORED_NOTE]: this.#note }).catch(() => undefined);
    const wasDurable = this.#wasDurable;
    this.#wasDurable = this.#isDurable;
    return this.#chosen !== before || this.#wasDurable !== wasDurable;
  }

  /** Why this server must not connect to that peer, or undefined if it may. */
  refuse(theirs: HandshakeInfo): PeerError | undefined {
    const { reason } = this;
    // A peer reports the UUID as soon as a snapshot starts to arrive, so also check that it has
    // data.
    const holdsIt = theirs.history === this.#chosen?.history && !theirs.empty;
    if (reason === undefined || (holdsIt && this.#isDurable)) return undefined;
    if (theirs.empty || theirs.history === this.#chosen?.history) return new PeerError('WAITS_FOR_DATA', reason);
    const other = theirs.history === undefined ? 'data without a cluster UUID' : describeUuid(theirs.history);
    return new PeerError('OTHER_HISTORY', `${reason}. The server at ${theirs.address} holds ${other}`);
  }

  /** What this server is waiting for. Undefined if it has found no restored server. */
  get reason(): string | undefined {
    if (this.#chosen === undefined) return undefined;
    const { server, history } = this.#chosen;
    return (
      `server ${this.#id} has no data, and is waiting for the data that was restored on server ${server} (${describeUuid(history)}). ` +
      'Start that server to continue the restore. This server joins no other cluster unless it gets a new data directory'
    );
  }

  get #note(): string | undefined {
    return this.#chosen && `${this.#chosen.server} ${this.#chosen.history}`;
  }

  get #isDurable(): boolean {
    const { notes } = this.#logStore;
    return notes === undefined || notes.get(RESTORED_NOTE) === this.#note;
  }
}

/**
 * Whether a peer has restored data but has adopted no epoch yet. Empty servers may vote for such a
 * peer.
 */
function hasNeverServed({ currentEpoch, committed }: HandshakeInfo): boolean {
  return currentEpoch === 0 && isRestored(committed);
}
