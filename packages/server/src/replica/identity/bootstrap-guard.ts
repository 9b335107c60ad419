import { compareZxid, ZXID_ZERO, type LogStore, type ServerId } from '@zkl/consensus';
import { ServerError } from '../../base/server-error.js';
import { PeerError } from '../../peer/peer-error.js';
import type { HandshakeInfo } from '../../peer/handshake-info.js';
import type { Membership } from '../membership.js';
import type { ServerInfo } from './find-mismatch.js';
import { RESTORED_NOTE, RestoredCluster } from './restored-cluster.js';

/** The notes that outlast a restart: what was heard of others while the folder was empty. */
const LISTS = 'lists-elsewhere';
const DATA = 'data-elsewhere';

/** What the rule needs to know of its server. */
export interface BootstrapGuardOptions {
  readonly id: ServerId;
  readonly membership: Pick<Membership, 'ids'>;
  readonly logStore: Pick<LogStore, 'note' | 'notes'>;
  /** The operator has said that empty folders vote. */
  readonly isForced: boolean;
  /** The operator has said that the cluster has begun already. Default: no. */
  readonly isExisting?: boolean | undefined;
  /** A restored history was found: the links that there are must end, for this reason. */
  readonly onRestored?: ((reason: string) => void) | undefined;
}

/**
 * Whether a server without data may begin a cluster with others that have none. It may not:
 *
 * - while one of its members had another list of members when it was heard last: 1. servers 1 and 2
 *   have the members 1 to 3, servers 3 to 5 have 1 to 5; 2. server 3 ends, or is restarted with a
 *   corrected list; 3. the first two see no other list, and begin a cluster of their own;
 * - once it has seen data of its cluster that nobody serves: 1. the folders of two of three servers
 *   are lost; 2. the third one is stopped; 3. the two begin without the data that it has;
 * - with a guest that has data and was never admitted: 1. server 3 stops as a guest; 2. servers 1
 *   and 2 commit a write; 3. server 2 loses its disk; 4. servers 2 and 3 go on without that write.
 *   The election prevents this, too, but not that of a guest with an earlier release;
 * - when the operator has said that the cluster exists, or once it has found a restored history.
 *
 * A cluster begins among servers that have nothing, and only then do these need links with each
 * other: so it has none with them. What it knows is in its folder, so that a restart changes
 * nothing, and a new folder is the way to begin all the same.
 */
export class BootstrapGuard {
  readonly #options: BootstrapGuardOptions;
  /** Other lists, as heard last, by who has them. */
  readonly #lists = new Map<ServerId, string>();
  readonly #data = new Set<ServerId>();
  readonly #restored: RestoredCluster;

  constructor(options: BootstrapGuardOptions) {
    this.#options = options;
    this.#restored = new RestoredCluster(options.id, options.logStore);
  }

  /**
   * What this folder knows from earlier runs. It has no data.
   *
   * @throws ServerError when it must get data, and has nobody to get them from.
   */
  recall(): void {
    if (this.#options.isExisting === true && this.#options.membership.ids.length === 1) {
      throw new ServerError(
        'CONFIGURATION',
        'the data folder is empty, initialClusterState is "existing", and there is no other member: check dataFolder and members, or restore a backup',
      );
    }
    this.#restored.recall();
    const { notes } = this.#options.logStore;
    for (const entry of wordsOf(notes?.get(LISTS))) {
      const [id = '', list = ''] = entry.split('=');
      if (list !== this.#options.membership.ids.join(',')) this.#lists.set(Number(id), list);
    }
    for (const id of wordsOf(notes?.get(DATA))) this.#data.add(Number(id));
  }

  /** The folder has data: it begins nothing any more. */
  forget(): Record<string, undefined> {
    this.#lists.clear();
    this.#data.clear();
    return { [LISTS]: undefined, [DATA]: undefined, [RESTORED_NOTE]: undefined };
  }

  /**
   * A server was found where this one looks for its members, while this one has no data. True when
   * there is a new reason not to begin.
   */
  onFound(theirs: ServerInfo, belongs: boolean): boolean {
    const mustPart = belongs && this.#restored.onFound(theirs);
    if (this.#restored.reason !== undefined) {
      if (mustPart) this.#options.onRestored?.(this.#restored.reason);
      return false;
    }
    const before = this.#noted();
    const list = theirs.members.join(',');
    const isOther = theirs.members.length > 0 && list !== this.#options.membership.ids.join(',');
    // Who neither counts on this server nor serves anybody is in nobody's way.
    if (isOther && (theirs.serving || theirs.members.includes(this.#options.id))) this.#lists.set(theirs.id, list);
    else this.#lists.delete(theirs.id);
    // What is not committed may have been one server's alone, and may be gone with it.
    if (belongs && holdsIdleData(theirs)) this.#data.add(theirs.id);
    const after = this.#noted();
    if (before[LISTS] === after[LISTS] && before[DATA] === after[DATA]) return false;
    // The store ends the run itself when its disk fails; on a full one it counts for this run.
    void this.#options.logStore.note?.(after).catch(() => undefined);
    return this.reason !== undefined;
  }

  /** Why there is no link between this server, which has no data, and that one. */
  refuse(theirs: HandshakeInfo): PeerError | undefined {
    if (this.#restored.reason !== undefined) return this.#restored.refuse(theirs);
    if (!theirs.logRecovered || theirs.currentEpoch > 0) return undefined;
    if (!theirs.empty) {
      if (this.#options.isForced) return undefined;
      const why = `server ${this.#options.id} has no data, and those at ${theirs.address} may lack writes: both wait for a leader`;
      return new PeerError('WAITS_FOR_DATA', why);
    }
    const { reason } = this;
    if (reason === undefined) return undefined;
    return new PeerError(this.#lists.size > 0 ? 'MEMBERS_DIFFER' : 'WAITS_FOR_DATA', reason);
  }

  /** Why this server begins no cluster; undefined when it may. */
  get reason(): string | undefined {
    if (this.#restored.reason !== undefined) return this.#restored.reason;
    const { id, membership, isForced, isExisting } = this.#options;
    const [other] = this.#lists;
    if (other !== undefined) {
      const lists = `server ${id} has the members ${membership.ids.join(', ')}, server ${other[0]} has ${other[1].replaceAll(',', ', ')}`;
      return `${lists}: no cluster begins until server ${other[0]} is seen with the same list. If it is gone for good, start those that are left with new data folders`;
    }
    if (isExisting === true && this.#data.size === 0) {
      return `server ${id} has no data, and initialClusterState is "existing": it waits for a leader that has some. If all data are lost, restore a backup on one server; for a new cluster, leave the option out`;
    }
    if (this.#data.size === 0 || isForced) return undefined;
    const those = `server${this.#data.size === 1 ? '' : 's'} ${[...this.#data].sort((a, b) => a - b).join(', ')}`;
    return `server ${id} has no data, and has seen those of ${those}: it waits for a leader that has them, and begins no cluster without. To begin without these data, start all servers with new data folders`;
  }

  #noted(): Record<string, string | undefined> {
    const lists = [...this.#lists].map(([id, list]) => `${id}=${list}`).sort();
    const data = [...this.#data].sort((a, b) => a - b);
    return { [LISTS]: lists.join(' ') || undefined, [DATA]: data.join(' ') || undefined };
  }
}

/**
 * One that serves has a quorum, which lets this server in; or it is of another cluster, when the
 * members that it needs for that are those that have no data here.
 */
function holdsIdleData({ logRecovered, empty, serving, committed }: HandshakeInfo): boolean {
  return logRecovered && !empty && !serving && compareZxid(committed, ZXID_ZERO) > 0;
}

function wordsOf(text = ''): string[] {
  return text.split(' ').filter((word) => word !== '');
}
