import { MembershipError, ZXID_ZERO, type MemberList, type ServerId } from '@zkl/consensus';
import { LEVEL_OF_MEMBERS } from '@zkl/wire';
import { isWildcard } from '../../options/member-options.ts';
import { formatAddress, memberAt, parseAddress } from '../../options/parse-member-addresses.ts';
import { isFormerOwner } from '../../peer/reassigned-id.ts';
import { type RemoteIdentity } from '../../peer/connection/handshake.ts';
import { NO_LEADER, type LeaderReply, type MemberRequest } from '../../peer/messages/member-request.ts';
import type { ClusterIdentity } from '../identity/cluster-identity.ts';
import type { FeatureLevels } from '../feature-levels/feature-levels.ts';
import type { ForeignData } from '../identity/foreign-data.ts';
import { levelNeededMessage } from '../feature-levels/level-gate.ts';
import type { Protections } from './security-downgrade-guard.ts';
import { syncedMemberIds } from './synced-members.ts';
import type { DataIncarnations } from './data-incarnations.ts';
import { refusalOfGrowth } from './single-member-bootstrap-guard.ts';
import { MemberStates, type MemberStateSources } from './member-states.ts';
import { planAnnouncement, planRemoval, refused, retry, type Plan } from './plan-change.ts';
import { departed, planVoters, promotable, whyNoStandby } from './plan-voters.ts';
import { refusalOfSuccessor, refusalOfVoters } from './unavailable-voters.ts';

/** How often the leader checks whether an observer should become a voter. */
const CHECK_EVERY_MS = 100;
const QUEUED_MAX = 64;
/**
 * How many election timeouts a restored server waits for the last members. If a bare majority
 * became the voters at once, one lost disk would need a second restore.
 */
const RESTORE_WAIT_ELECTIONS = 5;

const CONFLICT =
  'A server of another cluster lists the leader as a member. Stop that server: the leader logs its address as peer_refused.';

type Announcement = Extract<MemberRequest, { kind: 'announce' }>;

/** What `MembersController` needs from the rest of the server. */
export interface MembersControllerDependencies extends MemberStateSources {
  readonly identity: Pick<ClusterIdentity, 'mismatchWith' | 'hasConflict'>;
  readonly foreign: Pick<ForeignData, 'isRestoreAbandoned'>;
  readonly protections: Pick<Protections, 'refusalOf'>;
  readonly levels: Pick<FeatureLevels, 'allMembers' | 'goal' | 'staysBelow'>;
  readonly incarnations: Pick<DataIncarnations, 'stamp' | 'refusalOf'>;
  /** See `ServerDependencies`. */
  readonly restartsAsExisting: boolean;
}

/**
 * Decides on the leader who is a member and who votes. It admits and removes servers on request,
 * and regularly applies the rules of `plan-voters.ts`.
 *
 * Changes run one at a time, and each is planned from the member list as it is when its turn comes.
 */
export class MembersController {
  readonly #dependencies: MembersControllerDependencies;
  #isLeading = false;
  #timer: NodeJS.Timeout | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  #states: MemberStates;
  /** Since when a majority of a restored cluster's members has been in sync. */
  #majoritySinceMs: number | undefined;
  /** Since when all connected members have supported the next feature level. */
  #supportedSinceMs: number | undefined;

  constructor(dependencies: MembersControllerDependencies) {
    this.#dependencies = dependencies;
    this.#states = new MemberStates(dependencies);
    dependencies.membership.onChange(() => this.#startChecks());
  }

  begin(): void {
    this.#isLeading = true;
    this.#states = new MemberStates(this.#dependencies);
    this.#startChecks();
  }

  end(): void {
    this.#isLeading = false;
    clearInterval(this.#timer);
    this.#timer = this.#majoritySinceMs = this.#supportedSinceMs = undefined;
  }

  /**
   * Serves a request, and never rejects.
   *
   * @param from - The server that sent it. Undefined for this server.
   */
  async handle(request: MemberRequest, from?: RemoteIdentity): Promise<LeaderReply> {
    if (request.kind === 'lead') return this.#enqueue(() => this.#transfer(request.id));
    if (request.kind === 'remove') {
      const problem = await this.#probeSelf(false);
      return problem ?? this.#enqueue(() => this.#change(this.#planRemoval(request.ids)));
    }
    // The address is checked outside the queue, so that an unreachable one delays no other request.
    let plan: Plan;
    try {
      plan = this.#obstacle ?? this.#planAnnouncement(request, from);
    } catch (error) {
      // An address that defaults to the option `host` has not been validated, and may be malformed.
      return refused(`${(error as Error).message}. Set advertise on that server.`);
    }
    if (plan.kind !== 'done' && plan.kind !== 'change') return plan;
    const isNew = plan.kind === 'change' || from?.id === 0;
    const problem =
      (await this.#probeSelf(from === undefined)) ??
      (isNew && from !== undefined ? await this.#probe(request.address, from.incarnation) : undefined);
    return problem ?? this.#enqueue(() => this.#change(this.#planAnnouncement(request, from)));
  }

  /** Logs the current members again, with their data incarnations. Never rejects. */
  relog(): Promise<LeaderReply> {
    const { membership } = this.#dependencies;
    return this.#enqueue(() =>
      this.#commit({ kind: 'change', id: 0, voters: membership.voters, members: membership.currentList.members }),
    );
  }

  /** Why a new member is not ready: see `whyNoStandby`. Empty if it is; undefined if unknown. */
  promotionObstacle(id: ServerId): string | undefined {
    const states = this.#obstacle === undefined ? this.#states.read() : [];
    const member = states.find((one) => one.id === id);
    return member && (whyNoStandby(member, states) ?? '');
  }

  async #enqueue(job: () => Promise<LeaderReply>): Promise<LeaderReply> {
    if (this.#queued >= QUEUED_MAX) return retry('The leader has too many membership requests pending.');
    this.#queued += 1;
    const reply = this.#queue.then(async () => {
      // A deposed leader must not confirm a request from its outdated list.
      const refusal = await new Promise((resolve) => this.#dependencies.node.readBarrier(resolve));
      return refusal === undefined ? (this.#obstacle ?? job()) : retry(NO_LEADER);
    });
    return (this.#queue = reply.catch(replyOf).finally(() => (this.#queued -= 1)));
  }

  get #obstacle(): LeaderReply | undefined {
    const { identity, membership } = this.#dependencies;
    if (!this.#isLeading) return retry(NO_LEADER);
    if (identity.hasConflict) return retry(CONFLICT);
    return membership.isSettled ? undefined : retry('Another membership change is in progress.');
  }

  /** The current list. The first one to be logged takes this server's address from `advertise`. */
  get #list(): MemberList {
    const { currentList: list, zxid, selfId } = this.#dependencies.membership;
    if (zxid !== undefined) return list;
    const address = formatAddress(this.#dependencies.options.ownAddress);
    return { ...list, members: list.members.map((one) => (one.id === selfId ? { ...one, address } : one)) };
  }

  #planRemoval(ids: readonly ServerId[]): Plan {
    return planRemoval(this.#list, ids, promotable(this.#states.read().filter(({ id }) => !ids.includes(id))));
  }

  #planAnnouncement({ address, wantsVote }: Announcement, from: RemoteIdentity | undefined): Plan {
    const { options, membership, identity, transport, state } = this.#dependencies;
    const id = from?.id ?? membership.selfId;
    const mismatch = from && identity.mismatchWith({ ...from.info, id });
    if (mismatch !== undefined) return refused(`The server does not belong to this cluster: ${mismatch.message}.`);
    const replaced = from && this.#dependencies.incarnations.refusalOf(id, from.info);
    if (replaced !== undefined) return refused(`The id is in use: ${replaced.message}.`);
    // A server with this cluster's data may have been removed while it was stopped for a change of
    // its TLS mode or policy, which it must be able to complete.
    const isKnown = membership.members.has(id) || (id !== 0 && from?.info.history !== undefined);
    const unprotected = isKnown ? undefined : this.#dependencies.protections.refusalOf(from?.info.protections);
    if (unprotected !== undefined) return refused(unprotected);
    const plan = planAnnouncement(this.#list, membership.zxid !== undefined, {
      id,
      address,
      wantsVote,
      superseded: departed(this.#states.read(), options.timing.replaceAfterMs, 'join'),
      hasData: from?.info.history !== undefined,
      isFormerOwner: (listed) => from !== undefined && isFormerOwner(from.info, listed, membership.zxid),
      connectedAs: (other) => {
        if (other === membership.selfId) return from === undefined ? 'applicant' : 'other';
        const incarnation = transport.incarnationOf(other);
        return incarnation === undefined ? 'none' : incarnation === from?.incarnation ? 'applicant' : 'other';
      },
    });
    if (plan.kind === 'done' || plan.kind === 'change') this.#states.onAnnounced(plan.id);
    if (plan.kind !== 'change') return plan;
    if (isWildcard(parseAddress(address).host)) return refused(`No server can connect to ${address}. Set advertise.`);
    if (!options.acceptsNewMembers && memberAt(membership.configured, parseAddress(address)) !== plan.id)
      return refused(
        'The leader accepts no new members or addresses. Restart the servers with a peer secret, a fixed port, tls.caFile if TLS is required, and without tls.mode auto.',
      );
    const mayGrow = membership.members.has(plan.id) || this.#dependencies.restartsAsExisting;
    const alone = mayGrow ? undefined : refusalOfGrowth(options);
    if (alone !== undefined) return refused(alone);
    const { valueBytesMax } = state.rules.limits;
    if ((from?.info.valueBytesPossible ?? Infinity) < valueBytesMax)
      return refused(`The cluster accepts values of ${valueBytesMax} bytes. Set limits.valueBytesMax to that size.`);
    return this.#refusalOfChanges ?? plan;
  }

  /** Checks this server's new address before its announcement, or the first list, logs it. */
  async #probeSelf(isAnnounced: boolean): Promise<LeaderReply | undefined> {
    const { options, membership, transport } = this.#dependencies;
    const address = formatAddress(options.ownAddress);
    const isListed = membership.entryOf(membership.selfId)?.address === address;
    if (isListed || !(isAnnounced || membership.zxid === undefined)) return undefined;
    return this.#obstacle ?? this.#probe(address, transport.incarnationOf(membership.selfId));
  }

  /** Checks that an address leads to the very process that announced it. */
  async #probe(address: string, expected: string | undefined): Promise<LeaderReply | undefined> {
    let problem = 'another process responds there';
    try {
      if ((await this.#dependencies.transport.probe(parseAddress(address))) === expected) return undefined;
    } catch (error) {
      problem = (error as Error).message;
    }
    return retry(
      `The leader cannot reach the server at ${address}: ${problem}. Check the option advertise. If that is right, check the option host, the firewall, and the names in that server's certificate.`,
    );
  }

  get #refusalOfChanges(): LeaderReply | undefined {
    const { state, levels, membership } = this.#dependencies;
    if (membership.isRestoring) return retry('The cluster is being restored. Start its other initial members first.');
    if (state.rules.level >= LEVEL_OF_MEMBERS) return undefined;
    const message = levelNeededMessage(levels.allMembers, 'Members can be changed', LEVEL_OF_MEMBERS);
    return levels.staysBelow(LEVEL_OF_MEMBERS) ? refused(message, 'UNIMPLEMENTED') : retry(message);
  }

  async #change(plan: Plan): Promise<LeaderReply> {
    if (plan.kind !== 'change') return plan;
    // Only the first list can have such an address, since it is copied from the options.
    const wildcard = plan.members.find(
      ({ id, address }) => !plan.removed?.includes(id) && isWildcard(parseAddress(address).host),
    );
    const refusal = plan.id !== 0 ? undefined : refusalOfVoters(this.#dependencies, plan.voters);
    if (wildcard === undefined) return this.#refusalOfChanges ?? refusal ?? this.#commit(plan);
    return refused(
      `No server can connect to ${wildcard.address}, so nothing was changed. Set advertise on server ${wildcard.id}, and restart it.`,
    );
  }

  async #commit({ id, voters, members, removed = [] }: Extract<Plan, { kind: 'change' }>): Promise<LeaderReply> {
    const { membership, node, incarnations, logger } = this.#dependencies;
    const added = members.find((member) => !membership.members.has(member.id));
    await node.changeMembers({
      basedOn: membership.zxid ?? ZXID_ZERO,
      voters,
      members: incarnations.stamp(members),
      removed,
    });
    if (added) logger.info({ event: 'member_added', peer: id, address: added.address }, `added server ${id}`);
    for (const peer of removed) logger.info({ event: 'member_removed', peer }, `removed server ${peer}`);
    return { kind: 'done', id };
  }

  async #transfer(to: ServerId | undefined): Promise<LeaderReply> {
    const { membership, node, logger } = this.#dependencies;
    if (to === membership.selfId) return { kind: 'done', id: to };
    if (to === undefined && membership.voters.length === 1) return refused('The cluster has no other voter.');
    const refusal = refusalOfSuccessor(this.#dependencies, to);
    if (refusal !== undefined) return refusal;
    const id = await node.transferLeadership(to);
    logger.info({ event: 'leadership_transferred', leader: id }, `transferred leadership to server ${id}`);
    return { kind: 'done', id };
  }

  /** A cluster whose log has no member list has no observers, and needs no timer. */
  #startChecks(): void {
    if (!this.#isLeading || this.#dependencies.membership.zxid === undefined) return;
    this.#timer ??= setInterval(() => {
      if (this.#queued > 0 || this.#obstacle !== undefined || this.#planUpkeep().kind !== 'change') return;
      void this.#enqueue(async () => {
        const plan = this.#planUpkeep();
        return plan.kind === 'change' ? this.#commit(plan) : plan;
      });
    }, CHECK_EVERY_MS);
  }

  /** The change that is due without a request, if any. */
  #planUpkeep(): Plan {
    const { membership, options } = this.#dependencies;
    const { voters, isRestoring, currentList: list } = membership;
    const { replaceAfterMs } = options.timing;
    const states = this.#states.read();
    const isLevelDue = this.#checkLevelDue();
    const next = isRestoring ? this.#restoredVoters() : planVoters(states, replaceAfterMs, isLevelDue);
    const removed = isRestoring ? [] : departed(states, replaceAfterMs, isLevelDue ? 'featureLevel' : 'none');
    if (next.join() === voters.join() && removed.length === 0) return { kind: 'done', id: 0 };
    return { kind: 'change', id: 0, voters: next, members: list.members, removed };
  }

  /** Whether the connected members alone would raise the feature level now. */
  #checkLevelDue(): boolean {
    const { levels, state, options } = this.#dependencies;
    const { level, plan } = state.rules;
    const isSupported = levels.allMembers.every(({ connected, levelMax }) => !connected || levelMax >= levels.goal);
    const nowMs = performance.now();
    this.#supportedSinceMs = isSupported && levels.goal > level ? (this.#supportedSinceMs ?? nowMs) : undefined;
    if (this.#supportedSinceMs === undefined || plan === 'hold') return false;
    return plan === 'now' || nowMs - this.#supportedSinceMs >= options.timing.upgradeDelayMs;
  }

  /** After a restore, all members become voters in one change, without a comparison of digests. */
  #restoredVoters(): readonly ServerId[] {
    const { membership, node, options, foreign } = this.#dependencies;
    const { selfId, ids, voters } = membership;
    if (foreign.isRestoreAbandoned) return voters;
    const counting = syncedMemberIds(node.status, selfId).filter((id) => ids.includes(id));
    const nowMs = performance.now();
    this.#majoritySinceMs = 2 * counting.length > ids.length ? (this.#majoritySinceMs ?? nowMs) : undefined;
    const waitedMs = nowMs - (this.#majoritySinceMs ?? nowMs);
    const isDue =
      counting.length === ids.length || waitedMs >= RESTORE_WAIT_ELECTIONS * options.timing.electionTimeoutMs;
    return isDue ? ids : voters;
  }
}

function replyOf(error: Error): LeaderReply {
  const { message } = error;
  if (!(error instanceof MembershipError) || error.outcome === 'unknown') return { kind: 'unknown', message };
  if (error.code === 'unsupportedStore') return refused(message, 'UNIMPLEMENTED');
  return error.code === 'invalidChange' || error.code === 'notVoter' ? refused(message) : retry(message);
}
