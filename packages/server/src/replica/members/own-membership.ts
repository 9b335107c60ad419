import { formatZxid, type Member, type NodeStatus } from '@zkl/consensus';
import { SERVER_REMOVED } from '@zkl/wire/internal';
import { zxidToBigint } from '../../base/zxid-codec.ts';
import { formatAddress } from '../../options/parse-member-addresses.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { ClusterIdentity } from '../identity/cluster-identity.ts';
import { LogThrottle } from '../identity/log-throttle.ts';
import type { ReplicaCore } from '../replica-core.ts';
import type { MemberRequests } from './member-requests.ts';

/** How long one round of announcing may take before its failure is logged. */
const ANNOUNCE_FOR_MS = 10_000;
const ANNOUNCE_EVERY_MS = 500;

const JOINING = 'This server is not a member of the cluster yet';
const REMOVED = `${SERVER_REMOVED}, and can be stopped`;
const RESTORING = 'The cluster is being restored, and serves once a majority of its members has the data';

/** It survives a resync, which must not make a removed server a member again. */
export interface AnnouncementMemory {
  /** Whether this process has been a member with its current options, or has asked to leave. */
  isSettled: boolean;
}

/** What `OwnMembership` needs from the rest of the server. */
export interface OwnMembershipDependencies extends ReplicaCore {
  readonly identity: Pick<ClusterIdentity, 'hasSeenList'>;
  readonly view: ClusterView;
  readonly requests: Pick<MemberRequests, 'send'>;
  readonly memory: AnnouncementMemory;
}

/**
 * Keeps track of this server's own place in the cluster. Starting a server asks for its membership:
 * each process announces its id, its address and whether it wants a vote, until the member list
 * says the same. It does that only once, so a server that is removed later stays removed.
 *
 * A server that is not in the list rejects clients, but does not exit, because the list may be
 * outdated.
 */
export class OwnMembership {
  readonly #dependencies: OwnMembershipDependencies;
  readonly #throttle = new LogThrottle();
  #timer: NodeJS.Timeout | undefined;
  #announcing: Promise<void> | undefined;
  #withheld: string | undefined;
  #loggedZxid: string | undefined;

  constructor(dependencies: OwnMembershipDependencies) {
    this.#dependencies = dependencies;
  }

  /** Whether the member list is the reason that this server rejects clients. */
  get isWithheld(): boolean {
    return this.#withheld !== undefined;
  }

  /** Starts announcing in the background. Call it once the log is recovered. */
  start(): void {
    if (this.#dependencies.memory.isSettled) return;
    this.#timer = setInterval(() => this.#announceIfDue(), ANNOUNCE_EVERY_MS);
    this.#announceIfDue();
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Ends announcing for this process, and resolves when no announcement is in flight. */
  async withdraw(): Promise<void> {
    this.#settle();
    await this.#announcing;
  }

  /** Call it with each status of the node, after the membership was updated. */
  onStatus({ role, caughtUp }: NodeStatus): void {
    const { membership, node, view, memory } = this.#dependencies;
    const { selfId, committed } = membership;
    if (caughtUp && this.#isListedAsConfigured) this.#settle();
    if (caughtUp && membership.isSettled) this.#logList();
    if (committed !== undefined) view.setMembers(zxidToBigint(committed.zxid), committed.list.members);
    const isUnlisted = role !== 'leading' && !membership.members.has(selfId) && this.#committedEntry === undefined;
    const unlistedReason = memory.isSettled && (caughtUp || this.#withheld === REMOVED) ? REMOVED : JOINING;
    // Under the joint list that ends a restore, every quorum still needs the restored server.
    const isPromoting = this.#withheld === RESTORING && membership.currentList.voters.length > 1;
    const withheld = membership.isRestoring || isPromoting ? RESTORING : isUnlisted ? unlistedReason : undefined;
    const isNew = withheld !== this.#withheld;
    view.withhold('membership', (this.#withheld = withheld));
    // The list that admits this server may be committed and still on its way here.
    if (isNew && withheld === REMOVED) node.readBarrier(() => this.#logIfRemoved());
  }

  #logIfRemoved(): void {
    if (this.#withheld !== REMOVED) return;
    const message =
      'this server was removed from the cluster and rejects clients: stop it, or restart it to join again';
    this.#dependencies.logger.warn({ event: 'not_a_member' }, message);
  }

  get #committedEntry(): Member | undefined {
    const { committedList, selfId } = this.#dependencies.membership;
    return committedList.members.find(({ id }) => id === selfId);
  }

  get #isListedAsConfigured(): boolean {
    const { options } = this.#dependencies;
    const own = this.#committedEntry;
    return (
      own?.address.toLowerCase() === formatAddress(options.ownAddress).toLowerCase() &&
      own.wantsVote !== options.observer
    );
  }

  #settle(): void {
    this.#dependencies.memory.isSettled = true;
    this.stop();
  }

  /** An initial member of a cluster that has never changed has nothing to announce. */
  #announceIfDue(): void {
    const { identity, options } = this.#dependencies;
    if (!identity.hasSeenList && options.join.length === 0 && this.#isListedAsConfigured) return;
    this.#announcing ??= this.#announce().finally(() => (this.#announcing = undefined));
  }

  async #announce(): Promise<void> {
    const { options, requests, memory, logger } = this.#dependencies;
    const address = formatAddress(options.ownAddress);
    const request = { kind: 'announce', address, wantsVote: !options.observer } as const;
    const result = await requests.send(request, performance.now() + ANNOUNCE_FOR_MS, () => memory.isSettled);
    if (typeof result === 'number') this.#settle();
    else if (!memory.isSettled && result.code !== 'SHUTTING_DOWN' && this.#throttle.isDue(result.message ?? '')) {
      const message = `the cluster has not accepted this server at ${address}; retrying: ${result.message}`;
      logger.warn({ event: 'announce_failed', code: result.code }, message);
    }
  }

  #logList(): void {
    const { membership, logger } = this.#dependencies;
    const { ids, voters } = membership;
    const zxid = membership.zxid && formatZxid(membership.zxid);
    if (zxid === this.#loggedZxid) return;
    this.#loggedZxid = zxid;
    const observers = ids.filter((id) => !voters.includes(id));
    logger.info({ event: 'members_changed', zxid, voters, observers }, `the voters are ${voters.join(', ')}`);
  }
}
