import { create } from '@bufbuild/protobuf';
import type { ServerId } from '@zkl/consensus';
import { peerV1 } from '@zkl/protocol';
import type { ReplicaCore } from '../replica-core.ts';
import { syncedMemberIds } from './synced-members.ts';

/** What only a member itself knows about its fitness to vote. */
export interface FitnessReport {
  /** The members to which it has a connection. */
  readonly connected: readonly ServerId[];
  readonly dataBytesMax: number;
  /** Whether it rejects clients, because it cannot write its log or keep up with it. */
  readonly withdrawn?: boolean;
}

/**
 * Exchanges what members report about themselves. Followers send the leader a `FitnessReport` with
 * each ping. A server that stops notifies all members, since any of them may be the next leader.
 * Both kinds of message hold only for the process that sent them.
 */
export class MemberReports {
  readonly #core: ReplicaCore;
  readonly #dataBytesMax: () => number;
  readonly #reports = new Map<ServerId, FitnessReport & { readonly incarnation: string | undefined }>();
  /** The incarnation of each server that has announced its stop. */
  readonly #stopping = new Map<ServerId, string | undefined>();

  constructor(core: ReplicaCore, dataBytesMax: () => number) {
    this.#core = core;
    this.#dataBytesMax = dataBytesMax;
  }

  /** The latest report of this server or of a connected one. */
  of(id: ServerId): FitnessReport | undefined {
    const { membership, transport } = this.#core;
    if (id === membership.selfId)
      return {
        connected: membership.peers.filter((to) => transport.isConnected(to)),
        dataBytesMax: this.#dataBytesMax(),
      };
    const report = this.#reports.get(id);
    return report?.incarnation === transport.incarnationOf(id) ? report : undefined;
  }

  /**
   * The servers on which a quorum can rely: `syncedMemberIds` without those that have withdrawn.
   */
  get healthyIds(): ServerId[] {
    const { membership, node } = this.#core;
    return syncedMemberIds(node.status, membership.selfId).filter((id) => this.of(id)?.withdrawn !== true);
  }

  /** Whether the server has announced its stop, and has not been seen running again. */
  isStopping(id: ServerId): boolean {
    const incarnation = this.#core.transport.incarnationOf(id);
    if (incarnation !== undefined && incarnation !== this.#stopping.get(id)) this.#stopping.delete(id);
    return this.#stopping.has(id);
  }

  onReport(from: ServerId, { connected, dataBytesMax, withdrawn }: peerV1.FitnessReport): void {
    const incarnation = this.#core.transport.incarnationOf(from);
    this.#reports.set(from, { connected, dataBytesMax: Number(dataBytesMax), withdrawn, incarnation });
  }

  onStopping(id: ServerId): void {
    this.#stopping.set(id, this.#core.transport.incarnationOf(id));
  }

  announceStop(): void {
    const { membership, transport } = this.#core;
    this.onStopping(membership.selfId);
    for (const id of membership.peers) transport.sendControl(id, { case: 'stopping', value: true });
  }

  /** Sends this server's report, and forgets servers that have restarted or were removed. */
  onPing(): void {
    const { membership, node, transport } = this.#core;
    for (const known of [this.#reports, this.#stopping])
      for (const id of known.keys()) if (!membership.members.has(id)) known.delete(id);
    for (const id of this.#stopping.keys()) this.isStopping(id);
    const { role, leader, withdrawn } = node.status;
    if (role !== 'following' || leader === undefined) return;
    const { connected, dataBytesMax } = this.of(membership.selfId)!;
    const report = {
      connected: [...connected],
      dataBytesMax: BigInt(Math.floor(dataBytesMax)),
      withdrawn: withdrawn !== undefined,
    };
    transport.sendControl(leader, { case: 'fitnessReport', value: create(peerV1.FitnessReportSchema, report) });
  }
}
