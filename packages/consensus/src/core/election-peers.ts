import type { CoreContext } from './core-context.ts';
import type { ServerId } from './server-id.ts';

/** A write in progress, and one behind it that includes the hard state. */
const PENDING_SYNCS_MAX = 4;

/**
 * Rule 3 of the election: decides which peers a looking server includes, and which it leaves out.
 * It exchanges votes with all of them, but neither counts on one that is left out nor votes for it.
 */
export class ElectionPeers {
  readonly #ctx: CoreContext;
  /** The tick from which each connected peer counts as silent. */
  readonly #silentFrom = new Map<ServerId, number>();
  /** Until this tick, a peer whose disk is as slow as this one may be finishing its writes. */
  readonly #awaitsDisksUntil: number;
  /** If the others have elected nobody by this tick, they may need a peer that reconnected once. */
  readonly #patientUntil: number;

  /**
   * @param silent - A peer that is connected, but already known to be silent.
   * @param deferTicks - How long this server waits before it stands. The others may wait as long.
   */
  constructor(ctx: CoreContext, silent: ServerId | undefined, deferTicks: number) {
    this.#ctx = ctx;
    this.#awaitsDisksUntil = ctx.now + PENDING_SYNCS_MAX * ctx.disk.syncTicks;
    this.#patientUntil = ctx.now + deferTicks + 2 * ctx.ticks.election;
    for (const peer of ctx.reachable) if (peer !== silent) this.#ask(peer);
  }

  onPeerUp(peer: ServerId): void {
    this.#ask(peer);
  }

  /**
   * A peer responds to the first vote at once, so it gets less time than between later votes. That
   * time does not start again with each attempt, or two servers that count on silent peers could
   * take turns to stand forever (liveness seed 31003423).
   */
  #ask(peer: ServerId): void {
    const { now, ticks, unansweredSince } = this.#ctx;
    const since = unansweredSince.get(peer) ?? now;
    unansweredSince.set(peer, since);
    this.#silentFrom.set(peer, since + ticks.election / 2);
  }

  onPeerLost(peer: ServerId): void {
    this.#silentFrom.delete(peer);
  }

  onNotification(peer: ServerId): void {
    this.#silentFrom.set(peer, this.#ctx.now + this.#ctx.ticks.election);
  }

  /**
   * Returns the peers that are not silent. One that has just reconnected may be in a crash loop,
   * and would win after every restart. It is left out too if the others can do without it.
   *
   * @param takesPart - Whether a peer is looking, and its vote for this server would count.
   */
  included(takesPart: (peer: ServerId) => boolean): ReadonlySet<ServerId> {
    const { id, now, quorums, standing, currentEpoch } = this.#ctx;
    const heard = new Set(this.#silentFrom.keys().filter((peer) => now < this.#silentFrom.get(peer)!));
    // Only a quorum of voters with a history has every commit. Empty servers must hear everybody.
    if (standing !== 'voter' || currentEpoch === 0) return heard;
    const steady = new Set(heard.values().filter((peer) => this.#isSteady(peer)));
    const canVote = (peer: ServerId): boolean => steady.has(peer) && (now < this.#awaitsDisksUntil || takesPart(peer));
    return quorums.isQuorum((peer) => peer === id || canVote(peer)) ? steady : heard;
  }

  #isSteady(peer: ServerId): boolean {
    const { now, ticks, lostAt, lostAgain } = this.#ctx;
    if (now >= this.#patientUntil && !lostAgain.has(peer)) return true;
    // That is long enough for a server with a slow disk to stand and win.
    return now - (lostAt.get(peer) ?? -Infinity) >= ticks.sync + 2 * ticks.election;
  }
}
