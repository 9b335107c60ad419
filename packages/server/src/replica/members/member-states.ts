import type { ServerId } from '@zkl/consensus';
import type { ReplicaCore } from '../replica-core.ts';
import { syncedMemberIds } from './synced-members.ts';
import type { MemberReports } from './voter-fitness-reports.ts';
import type { MemberState } from './plan-voters.ts';

/** Where the leader learns about the members. */
export interface MemberStateSources extends ReplicaCore {
  readonly reports: Pick<MemberReports, 'of' | 'isStopping'>;
  /** The servers that last reported the voters' state digest. None if the voters differ. */
  readonly agreeing: () => readonly ServerId[];
}

/** A voter's data limit applies to the whole cluster, so it must leave space for more data. */
const DATA_HEADROOM = 2;
/** The default limit depends on the memory, which differs a little between machines of one type. */
const LIMIT_TOLERANCE = 0.95;

/** Collects what the leader knows about each member. */
export class MemberStates {
  readonly #sources: MemberStateSources;
  readonly #announcedAtMs = new Map<ServerId, number>();
  #countingSinceMs = new Map<ServerId, number>();
  #withdrawnSinceMs = new Map<ServerId, number>();

  constructor(sources: MemberStateSources) {
    this.#sources = sources;
  }

  /** A starting server announces itself before it connects, and must not be removed meanwhile. */
  onAnnounced(id: ServerId): void {
    this.#announcedAtMs.set(id, performance.now());
  }

  /** The members in ascending order of id. Call it regularly, since it measures durations. */
  read(): MemberState[] {
    const { membership, node, transport, reports, options } = this.#sources;
    const { selfId, voters } = membership;
    const nowMs = performance.now();
    const counting = syncedMemberIds(node.status, selfId);
    const withdrawn = counting.filter((id) => reports.of(id)?.withdrawn === true);
    const healthy = counting.filter((id) => !withdrawn.includes(id));
    this.#countingSinceMs = new Map(healthy.map((id) => [id, this.#countingSinceMs.get(id) ?? nowMs]));
    this.#withdrawnSinceMs = new Map(withdrawn.map((id) => [id, this.#withdrawnSinceMs.get(id) ?? nowMs]));
    for (const [id, atMs] of this.#announcedAtMs)
      if (nowMs - atMs >= options.timing.replaceAfterMs) this.#announcedAtMs.delete(id);
    return membership.currentList.members.map(({ id, wantsVote }) => ({
      id,
      isVoter: voters.includes(id),
      wantsVote,
      counts: counting.includes(id),
      countingMs: nowMs - (this.#countingSinceMs.get(id) ?? nowMs),
      isStopping: reports.isStopping(id),
      isPresent: id === selfId || transport.isConnected(id) || this.#announcedAtMs.has(id),
      silentMs: id === selfId ? 0 : (node.silentMs(id) ?? 0),
      withdrawnMs: nowMs - (this.#withdrawnSinceMs.get(id) ?? nowMs),
      connected: reports.of(id)?.connected,
      defect: this.#defectOf(id),
    }));
  }

  #defectOf(id: ServerId): string | undefined {
    const { membership, state, reports, agreeing } = this.#sources;
    const report = reports.of(id);
    if (report?.withdrawn === true) return 'cannot write the log as fast as the voters: check its disk and its network';
    const leaderBytesMax = reports.of(membership.selfId)!.dataBytesMax;
    const bytesNeeded = Math.ceil(Math.min(DATA_HEADROOM * state.dataBytes, LIMIT_TOLERANCE * leaderBytesMax));
    if (report !== undefined && report.dataBytesMax < bytesNeeded)
      return `needs a data limit of ${bytesNeeded} bytes: give it more memory, or raise limits.dataBytesMax`;
    return report !== undefined && agreeing().includes(id)
      ? undefined
      : 'waits for its state digest to match that of the voters';
  }
}
