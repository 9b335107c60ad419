import type { LogStore, ServerId, Zxid } from '@zkl/consensus';
import { PeerError } from '../../peer/peer-error.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import { nameOf, RESTORE_EPOCHS, type ServerInfo } from './find-mismatch.js';

/** The note: the id of the server, and that of its history. */
export const RESTORED_NOTE = 'restored-elsewhere';

/** The note of the one folder that the restore has made. */
export const ORIGIN_NOTE = 'restored-here';

/** Whether this zxid is of a history that began with a restore. */
export function isRestored({ epoch }: Zxid): boolean {
  return epoch >= RESTORE_EPOCHS;
}

/**
 * Whether restored data came from a leader. Empty servers must not elect their holder: 1. server 3
 * gets the snapshot, and stops before it adopts the epoch; 2. servers 1 and 2 commit a write;
 * 3. server 2 loses its disk; 4. servers 2 and 3 would go on without that write.
 */
export function isReceived(last: Zxid, { notes }: Pick<LogStore, 'notes'>): boolean {
  return isRestored(last) && notes?.has(ORIGIN_NOTE) !== true;
}

/**
 * Binds a server without data to the first restored history that it finds: it has links only with
 * servers that hold this one.
 *
 * Otherwise: 1. server 1 is restored, server 2 is empty, and server 3 comes back with its old data;
 * 2. server 2 promises an epoch to server 1, and counts from then on; 3. server 1 is restarted;
 * 4. servers 2 and 3 elect server 3, and the old history serves again. So the choice is on disk
 * before there is a link on which anything could be promised.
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

  /** Reads what this folder chose in an earlier run. It has no data. */
  recall(): void {
    const [server, history] = this.#logStore.notes?.get(RESTORED_NOTE)?.split(' ') ?? [];
    if (history !== undefined) this.#chosen = { server: Number(server), history };
  }

  /**
   * A member was found that this server could join. True when all links must end: at the choice,
   * and once more when that is on disk, for handshakes that were under way.
   */
  onFound(theirs: ServerInfo): boolean {
    const { id: server, history } = theirs;
    const before = this.#chosen;
    // The same server may have been restored a second time.
    const isOpen = before === undefined || (before.server === server && before.history !== history);
    if (isOpen && history !== undefined && hasNeverServed(theirs)) this.#chosen = { server, history };
    // On a full disk it is tried again at the next dial.
    if (!this.#isDurable) void this.#logStore.note?.({ [RESTORED_NOTE]: this.#note }).catch(() => undefined);
    const wasDurable = this.#wasDurable;
    this.#wasDurable = this.#isDurable;
    return this.#chosen !== before || this.#wasDurable !== wasDurable;
  }

  /** Why there is no link with that server. */
  refuse(theirs: HandshakeInfo): PeerError | undefined {
    const { reason } = this;
    // A server names the history as soon as its snapshot begins to come.
    const holdsIt = theirs.history === this.#chosen?.history && !theirs.empty;
    if (reason === undefined || (holdsIt && this.#isDurable)) return undefined;
    if (theirs.empty || theirs.history === this.#chosen?.history) return new PeerError('WAITS_FOR_DATA', reason);
    const other = theirs.history === undefined ? 'a history without an id' : nameOf(theirs.history);
    return new PeerError('OTHER_HISTORY', `${reason}. The server at ${theirs.address} holds ${other}`);
  }

  /** What this server waits for; undefined when it has found no restored history. */
  get reason(): string | undefined {
    if (this.#chosen === undefined) return undefined;
    const { server, history } = this.#chosen;
    return (
      `server ${this.#id} has no data, and waits for ${nameOf(history)}, which was restored on server ${server}. ` +
      'It joins no other history unless it gets a new data folder'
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

/** Restored data, and no adopted epoch: servers without data count in its first election. */
function hasNeverServed({ currentEpoch, committed }: HandshakeInfo): boolean {
  return currentEpoch === 0 && isRestored(committed);
}
