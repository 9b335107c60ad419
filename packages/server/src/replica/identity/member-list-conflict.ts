import type { LogStore, ServerId } from '@zkl/consensus';
import { hasMajority, type Membership } from '../membership.js';
import type { ServerInfo } from './find-mismatch.js';
import { IDENTITY_DELAYS, type IdentityDelays } from './identity-delays.js';

/** Who claims this server no longer, and does it again later, is a cluster with a wrong address. */
const FORGOTTEN_AFTER_MS = 600_000;
const CLAIMED = 'claimed-by';

/** What the rule needs to know of its server. */
export interface MemberListConflictOptions {
  readonly id: ServerId;
  readonly membership: Pick<Membership, 'ids'>;
  readonly logStore: Pick<LogStore, 'note' | 'notes'>;
  /** Whether a client has stored anything here. */
  readonly isUsed: () => boolean;
  readonly nowMs: () => number;
  readonly delays?: IdentityDelays | undefined;
}

/**
 * Whether this server was to be part of another cluster: it was started without its list of
 * members, began a history alone, and serves clients beside that cluster. Two clients may hold one
 * lock then.
 *
 * It finds out by who dials it: servers that have another list, with its id at its address. But
 * another cluster may have that address by mistake. So a list has a claim only to a server that has
 * nothing to lose: one that no client has stored anything on, or that began less than half a minute
 * before. Such a claim outlasts a restart, and counts while a majority of the list says the same.
 * Of two lists that have a server in common only the one that is part of the other gives way.
 */
export class MemberListConflict {
  readonly #options: MemberListConflictOptions;
  readonly #delays: IdentityDelays;
  readonly #startedMs: number;
  #lastMs: number;
  readonly #heardMs = new Map<ServerId, number>();
  #isNew = false;
  #list: string | undefined;
  #sinceMs: number | undefined;

  constructor(options: MemberListConflictOptions) {
    this.#options = options;
    this.#delays = options.delays ?? IDENTITY_DELAYS;
    this.#startedMs = this.#lastMs = options.nowMs();
  }

  /** The log is read. */
  recall(isBlank: boolean): void {
    this.#isNew = isBlank;
    this.#list = this.#options.logStore.notes?.get(CLAIMED);
    // A claim to an earlier folder at this place is over, and so is one once this server has that
    // list.
    if (isBlank || this.#list === this.#options.membership.ids.join(',')) this.#keep(undefined);
    // It serves nobody before those who claim it had time to say so again.
    if (this.#list !== undefined) this.#sinceMs = this.#startedMs;
  }

  /**
   * A server with another list, in which this one is, has dialled. True when this server has to
   * end.
   */
  onDialled({ id, members }: ServerInfo): boolean {
    const own = this.#options;
    if (!members.includes(own.id) || !own.membership.ids.every((member) => members.includes(member))) return false;
    const now = own.nowMs();
    const list = members.join(',');
    if (!this.isOpen) {
      if (own.isUsed() && !(this.#isNew && now - this.#startedMs < this.#delays.newServerMs)) return false;
      this.#keep(list);
    }
    if (list !== this.#list) return false;
    this.#lastMs = now;
    this.#heardMs.set(id, now);
    if (!this.#isByMajority(now)) return false;
    this.#sinceMs ??= now;
    return now - this.#sinceMs >= this.#delays.exitAfterMs;
  }

  /** Whether a list has a claim to this server, however few say so at present. */
  get isOpen(): boolean {
    if (this.#options.nowMs() - this.#lastMs >= FORGOTTEN_AFTER_MS) this.#keep(undefined);
    return this.#list !== undefined;
  }

  /** Why this server serves no clients; undefined when it does. */
  get reason(): string | undefined {
    const now = this.#options.nowMs();
    if (this.#list === undefined || this.#sinceMs === undefined) return undefined;
    if (now - this.#startedMs >= this.#delays.reportExpiresMs && !this.#isByMajority(now)) this.#sinceMs = undefined;
    if (this.#sinceMs === undefined) return undefined;
    const { id, membership } = this.#options;
    const list = this.#list.replaceAll(',', ', ');
    return `server ${id} has the members ${membership.ids.join(', ')}, and a cluster with the members ${list} counts on it: it serves no clients. Start it with that list and an empty data folder; or, if it is none of them, correct its address there`;
  }

  #keep(list: string | undefined): void {
    if (list === this.#list) return;
    this.#list = list;
    // The store ends the run itself when its disk fails; on a full one it counts for this run.
    void this.#options.logStore.note?.({ [CLAIMED]: list }).catch(() => undefined);
  }

  #isByMajority(now: number): boolean {
    const ids = this.#list?.split(',').map(Number) ?? [];
    return hasMajority(ids, (id) => now - (this.#heardMs.get(id) ?? -Infinity) < this.#delays.reportExpiresMs);
  }
}
