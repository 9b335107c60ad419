import type { ServerId } from '@zkl/consensus';
import type { ReplicaCore } from '../replica-core.ts';
import type { MemberReports } from './voter-fitness-reports.ts';

const CHECK_EVERY_MS = 20;

/**
 * Makes it safe to replace machines by readiness alone. A new server is not ready until it votes or
 * could take a vote, and a voter that stops waits until the leader has given its vote to such a
 * server. The leader's side is in `plan-voters.ts`.
 */
export class VoterReadiness {
  readonly #core: ReplicaCore;
  readonly #reports: MemberReports;
  /** The leader's last reason against a promotion. Empty if it had none. */
  #obstacle = 'waits for a response from the leader';
  /** It stays true, so that one server's failure does not make others unready. */
  #hasBeenReady = false;
  /** A vote that came in this run does not make it ready: another voter may still be down. */
  #wasObserver = false;
  readonly #obstacleAsLeader: () => string | undefined;

  constructor(core: ReplicaCore, reports: MemberReports, obstacleAsLeader: () => string | undefined) {
    this.#obstacleAsLeader = obstacleAsLeader;
    this.#core = core;
    this.#reports = reports;
  }

  /** Why stopping a server would not be safe yet. Call it only while this server has caught up. */
  whyNotReady(): string | undefined {
    const { options, membership } = this.#core;
    if (this.#reports.isStopping(membership.selfId)) return 'This server is stopping.';
    const isVoter =
      !this.#wasObserver && membership.committedList.voters.every((set) => set.includes(membership.selfId));
    this.#obstacle = this.#obstacleAsLeader() ?? this.#obstacle;
    this.#hasBeenReady ||= isVoter || options.observer || this.#obstacle === '';
    return this.#hasBeenReady
      ? undefined
      : `This server serves clients, but cannot replace another one yet. It ${this.#obstacle}.`;
  }

  onObstacle(from: ServerId, obstacle: string): void {
    const { membership, node } = this.#core;
    if (from !== node.status.leader) return;
    this.#obstacle = obstacle;
    this.#wasObserver ||= !membership.voters.includes(membership.selfId);
  }

  /**
   * Announces that this server stops. Resolves when its vote has moved or has no successor, or
   * after `timeoutMs`. The server keeps voting meanwhile, since the change may need its vote.
   */
  async handOver(timeoutMs: number, isCancelled: () => boolean): Promise<void> {
    const endMs = performance.now() + timeoutMs;
    // The notice is repeated for members that connect in the meantime.
    for (this.#reports.announceStop(); this.#isHandOverPending && !isCancelled(); this.#reports.announceStop()) {
      if (performance.now() >= endMs) {
        const message = `stopping, although no observer has taken this server's vote within ${timeoutMs} ms (timing.shutdownGraceMs): check "zkl members" before you stop another server`;
        return this.#core.logger.warn({ event: 'vote_not_transferred' }, message);
      }
      await new Promise((resolve) => setTimeout(resolve, CHECK_EVERY_MS));
    }
  }

  get #isHandOverPending(): boolean {
    const { membership, node, transport } = this.#core;
    const { selfId, voters, currentList } = membership;
    const hasQuorum = membership.isQuorum((id) => id === selfId || transport.isConnected(id));
    if (!hasQuorum || membership.isRestoring) return false;
    // A leader without a vote is about to transfer its leadership.
    if (!voters.includes(selfId))
      return node.status.role === 'leading' || membership.committedList.voters.flat().includes(selfId);
    const isSuccessor = (id: ServerId): boolean =>
      !voters.includes(id) && transport.isConnected(id) && !this.#reports.isStopping(id);
    return !membership.isSettled || currentList.members.some(({ id, wantsVote }) => wantsVote && isSuccessor(id));
  }
}
