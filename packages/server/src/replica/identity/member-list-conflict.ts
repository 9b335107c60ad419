import type { LogStore, ServerId } from '@zkl/consensus';
import { hasMajority, type Membership } from '../membership.ts';
import type { ServerInfo } from './find-mismatch.ts';
import { IDENTITY_DELAYS, type IdentityDelays } from './mismatch-delays.ts';

/**
 * A conflict that no peer has reported for this long is forgotten. If it returns, it is more likely
 * a wrong address in another cluster.
 */
const FORGOTTEN_AFTER_MS = 600_000;
const CLAIMED = 'claimed-by';

/** What `MemberListConflict` needs to know about this server. */
export interface MemberListConflictOptions {
  readonly id: ServerId;
  readonly membership: Pick<Membership, 'ids'>;
  readonly logStore: Pick<LogStore, 'note' | 'notes'>;
  /** Whether clients have created any znode or session on this server. */
  readonly isUsed: () => boolean;
  readonly nowMs: () => number;
  readonly delays?: IdentityDelays | undefined;
}

/**
 * Detects that this server should be part of a larger cluster, but was started without the full
 * member list and bootstrapped on its own. It would then serve clients next to the real cluster,
 * and two clients could hold the same lock.
 *
 * The evidence is incoming connections from servers whose member list includes all of this server's
 * members, or whose logged list includes this server: it is then an initial member that has lost
 * its disk. Since another cluster could have this address by mistake, the evidence counts only if
 * this server has nothing to lose: no client has stored anything, or it started empty a moment ago.
 * The conflict survives a restart, and blocks clients while a majority of the other list reports
 * it.
 */
export class MemberListConflict {
  readonly #options: MemberListConflictOptions;
  readonly #delays: IdentityDelays;
  readonly #startedMs: number;
  #lastMs: number;
  readonly #reportedMs = new Map<ServerId, number>();
  #isNew = false;
  #list: string | undefined;
  #sinceMs: number | undefined;

  constructor(options: MemberListConflictOptions) {
    this.#options = options;
    this.#delays = options.delays ?? IDENTITY_DELAYS;
    this.#startedMs = this.#lastMs = options.nowMs();
  }

  /** Loads a conflict that was stored in an earlier run. Called after log recovery. */
  recall(isBlank: boolean): void {
    this.#isNew = isBlank;
    this.#list = this.#options.logStore.notes?.get(CLAIMED);
    // A stored conflict is resolved if the data is gone, or if this server now has that member
    // list.
    if (isBlank || this.#list === this.#options.membership.ids.join(',')) this.#keep(undefined);
    // Reject clients from the start, until the peers have had time to report the conflict again.
    if (this.#list !== undefined) this.#sinceMs = this.#startedMs;
  }

  /**
   * Called when a server with a different member list connects. Returns true if the conflict has
   * lasted long enough for this server to exit.
   */
  onDialled({ id, members, membersZxid }: ServerInfo): boolean {
    const own = this.#options;
    const claimed = membersZxid === undefined ? [own.id, ...own.membership.ids] : [own.id];
    if (!claimed.every((member) => members.includes(member))) return false;
    const now = own.nowMs();
    const list = members.join(',');
    if (!this.isOpen) {
      if (own.isUsed() && !(this.#isNew && now - this.#startedMs < this.#delays.newServerMs)) return false;
      this.#keep(list);
    }
    if (list !== this.#list) return false;
    this.#lastMs = now;
    this.#reportedMs.set(id, now);
    if (!this.#isByMajority(now)) return false;
    this.#sinceMs ??= now;
    return now - this.#sinceMs >= this.#delays.exitAfterMs;
  }

  /**
   * Whether a conflict is on record, even if too few peers currently report it to block clients.
   */
  get isOpen(): boolean {
    if (this.#options.nowMs() - this.#lastMs >= FORGOTTEN_AFTER_MS) this.#keep(undefined);
    return this.#list !== undefined;
  }

  /** Why this server rejects clients because of the conflict, or undefined if it serves them. */
  get reason(): string | undefined {
    const now = this.#options.nowMs();
    if (this.#list === undefined || this.#sinceMs === undefined) return undefined;
    if (now - this.#startedMs >= this.#delays.reportExpiresMs && !this.#isByMajority(now)) this.#sinceMs = undefined;
    if (this.#sinceMs === undefined) return undefined;
    const { id, membership } = this.#options;
    const list = this.#list.replaceAll(',', ', ');
    return `server ${id} has the members ${membership.ids.join(', ')}, but a cluster with the members ${list} lists it as a member, so it rejects clients. Start it with that member list and an empty data directory, and keep the old directory in case clients have written to it. If that cluster has added members since it was bootstrapped, set initialClusterState to "existing" instead of changing members. If it does not belong to that cluster, correct the address in that cluster's list`;
  }

  #keep(list: string | undefined): void {
    if (list === this.#list) return;
    this.#list = list;
    // If the disk is full, this still applies in memory. The log store reports other disk failures
    // itself.
    void this.#options.logStore.note?.({ [CLAIMED]: list }).catch(() => undefined);
  }

  #isByMajority(now: number): boolean {
    const ids = this.#list?.split(',').map(Number) ?? [];
    return hasMajority(ids, (id) => now - (this.#reportedMs.get(id) ?? -Infinity) < this.#delays.reportExpiresMs);
  }
}
