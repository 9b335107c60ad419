import type { Quorums } from './quorum.js';
import type { ServerId } from './server-id.js';
import type { Ticks } from './tick-timeouts.js';

/** What a server knows about the time and its peers. */
export interface PeerView {
  readonly id: ServerId;
  readonly now: number;
  readonly ticks: Ticks;
  readonly quorums: Quorums;
  readonly reachable: ReadonlySet<ServerId>;
}

/**
 * Remembers the candidates that disconnected before they served. A server that crashes at each
 * write forgets that its attempts fail, and would win again after every restart.
 */
export class LostCandidates {
  readonly #view: PeerView;
  /** The watched candidates, and until when each is avoided. */
  readonly #avoidedUntil = new Map<ServerId, number>();

  constructor(view: PeerView) {
    this.#view = view;
  }

  /**
   * Avoids a candidate after its next disconnection. Call it when this server follows the
   * candidate, or has lost a vote with it: those that followed it may need that vote for another.
   */
  watch(candidate: ServerId): void {
    if (!this.#avoidedUntil.has(candidate)) this.#avoidedUntil.set(candidate, 0);
  }

  /** The period is long enough for a server with a slow disk to stand and win. */
  onPeerLost(peer: ServerId): void {
    const { now, ticks } = this.#view;
    if (this.#avoidedUntil.has(peer)) this.#avoidedUntil.set(peer, now + ticks.sync + 2 * ticks.election);
  }

  onServing(): void {
    this.#avoidedUntil.clear();
  }

  /** Whether a candidate's votes are ignored at a tick. A quorum of others has all commits too. */
  avoids(candidate: ServerId, at: number = this.#view.now): boolean {
    const { id, quorums, reachable } = this.#view;
    if (at >= (this.#avoidedUntil.get(candidate) ?? 0)) return false;
    return quorums.isQuorum((peer) => peer === id || (peer !== candidate && reachable.has(peer)));
  }
}
