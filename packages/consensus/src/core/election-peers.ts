import type { CoreContext } from './core-context.js';
import type { ServerId } from './server-id.js';

/**
 * Rule 3 of the election: decides which peers a looking server includes, and which it leaves out.
 * It exchanges votes with all of them, but neither counts on one that is left out nor votes for it.
 */
export class ElectionPeers {
  readonly #ctx: CoreContext;
  /** The tick from which each connected peer counts as silent. */
  readonly #silentFrom = new Map<ServerId, number>();
  /** If the others have elected nobody by this tick, they need the reconnected peers after all. */
  readonly #includesAllFrom: number;

  /**
   * @param silent - A peer that is connected, but already known to be silent.
   * @param deferTicks - How long this server waits before it stands. The others may wait as long.
   */
  constructor(ctx: CoreContext, silent: ServerId | undefined, deferTicks: number) {
    this.#ctx = ctx;
    this.#includesAllFrom = ctx.now + deferTicks + 2 * ctx.ticks.election;
    for (const peer of ctx.reachable) if (peer !== silent) this.onPeerUp(peer);
  }

  /** A peer responds to the first vote at once, so it gets less time than between later votes. */
  onPeerUp(peer: ServerId): void {
    this.#silentFrom.set(peer, this.#ctx.now + this.#ctx.ticks.election / 2);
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
   * @param canElect - Whether this server and these peers are a quorum that has every commit.
   */
  included(canElect: (peers: ReadonlySet<ServerId>) => boolean): ReadonlySet<ServerId> {
    const { now, ticks, lostAt } = this.#ctx;
    // That is long enough for a server with a slow disk to stand and win.
    const steadyTicks = ticks.sync + 2 * ticks.election;
    const heard = new Set<ServerId>();
    const steady = new Set<ServerId>();
    for (const [peer, silentFrom] of this.#silentFrom) {
      if (now >= silentFrom) continue;
      heard.add(peer);
      if (now - (lostAt.get(peer) ?? -Infinity) >= steadyTicks) steady.add(peer);
    }
    return now < this.#includesAllFrom && canElect(steady) ? steady : heard;
  }
}
