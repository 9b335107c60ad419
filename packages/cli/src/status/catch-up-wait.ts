import type { ServerStatus } from '@zkl/client-sdk';
import { indispensableVotersOf, type MemberFacts } from '@zkl/console/internal/problems';
import type { ClusterStatus } from './read-status.ts';

/**
 * Longer than an overview can be old, so that the second look contains nothing from before the
 * first. A server that was just told to stop has also stopped serving by then.
 */
const CONFIRM_MS = 500;

/**
 * Decides from successive looks when it is safe to restart the next server. Under load a follower
 * never equals the leader, so it must reach what the leader had committed at an earlier look.
 */
export class CatchUpWait {
  /** The first of the uninterrupted looks at which all members served. */
  #first: { readonly epoch: number; readonly zxid: bigint; readonly endedMs: number } | undefined;

  /** Returns what is still awaited, or undefined if nothing is. */
  onLook(
    { facts, isChanging }: Pick<ClusterStatus, 'facts' | 'isChanging'>,
    startedMs: number,
    endedMs: number,
  ): string | undefined {
    const { members, leaderId, separateClusters } = facts;
    const leader = members.find(({ serverId }) => serverId === leaderId)?.status;
    const first = this.#first;
    this.#first = undefined;
    if (separateClusters !== undefined) return 'the servers to form one cluster';
    if (leader === undefined) {
      const silent = members.filter(({ status }) => status === undefined).map(nameOf);
      return `a leader${silent.length > 0 ? `, and a response from ${silent.join(', ')}` : ''}`;
    }
    const awaited = members.flatMap((member) => awaitedOf(member, leader) ?? []);
    if (awaited.length > 0) return awaited.join(', and for ');
    if (isChanging) return 'the membership change to end';
    const needed = indispensableVotersOf(facts);
    if (needed.length > 0)
      return `the voters to reach each other, because they may have no quorum without server ${needed.join(' or ')}`;
    this.#first = first?.epoch === leader.epoch ? first : { epoch: leader.epoch, zxid: leader.committedZxid, endedMs };
    const { zxid } = this.#first;
    const behind = members.filter(({ status }) => (status?.appliedZxid ?? 0n) < zxid);
    if (behind.length > 0) return `${behind.map(nameOf).join(', ')} to catch up`;
    return startedMs - this.#first.endedMs >= CONFIRM_MS ? undefined : `all servers to serve for ${CONFIRM_MS} ms`;
  }
}

function awaitedOf(member: MemberFacts, leader: ServerStatus): string | undefined {
  const { serverId, status, health } = member;
  if (status === undefined) return `${nameOf(member)} to respond`;
  if (!status.serving || status.epoch !== leader.epoch)
    return `${nameOf(member)} to serve${status.notServing && ` (${status.notServing})`}`;
  // A server that has lost its data serves before it may vote.
  const isSynced =
    serverId === leader.serverId || leader.peers.some((peer) => peer.serverId === serverId && peer.synced);
  return health?.counts && isSynced ? undefined : `${nameOf(member)} to count towards a quorum`;
}

function nameOf({ serverId, address }: MemberFacts): string {
  return serverId === 0 ? address : `server ${serverId}`;
}
