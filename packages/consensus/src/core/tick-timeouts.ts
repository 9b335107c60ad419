/**
 * The core's timeouts, in ticks, because the core has no clock. The driver converts them from the
 * milliseconds in `TimingOptions`.
 */
export interface Ticks {
  /** The interval between a leader's heartbeats. */
  readonly heartbeat: number;
  /**
   * The election timeout. A follower whose leader is silent for this long joins another server's
   * election, and a leader without a quorum steps down.
   */
  readonly election: number;
  /**
   * The longest random delay that a follower adds to `election` before it starts an election
   * itself. Default: `election`.
   */
  readonly electionJitter?: number | undefined;
  /**
   * The synchronization timeout. A learner that makes no progress for this long starts an election,
   * and a new leader without a synchronized quorum steps down. `AttemptTimeouts` extends it for
   * slow disks.
   */
  readonly sync: number;
  /**
   * The shortest time without a finished write after which a disk counts as failed, if a quorum can
   * write. Never less than its default, 2.4 times `election`.
   */
  readonly stall?: number | undefined;
  /**
   * A leader's link counts as slow if a full Append takes longer than this. Never less than its
   * default, 1.2 times the longer of `election` and `sync`.
   */
  readonly slowAppend?: number | undefined;
  /**
   * How long an election waits for a better vote after a quorum agrees, if a reachable server has
   * not voted yet.
   */
  readonly settle: number;
  /**
   * The initial and the maximum interval at which a server resends its vote. It never exceeds a
   * quarter of `election` either.
   */
  readonly resendMin: number;
  readonly resendMax: number;
}

/** The current tick, and the timeouts. */
export interface TickClock {
  readonly now: number;
  readonly ticks: Ticks;
}

/** The value of `Ticks.stall` that is in effect. */
export function stallTicksOf({ election, stall = 0 }: Ticks): number {
  return Math.max(stall, 2.4 * election);
}

/** The value of `Ticks.slowAppend` that is in effect. */
export function slowAppendTicksOf({ election, sync, slowAppend = 0 }: Ticks): number {
  return Math.max(slowAppend, 1.2 * Math.max(election, sync));
}

/**
 * For how long arriving bytes excuse a missing heartbeat. Reads and session heartbeats wait
 * meanwhile, so a slower leader must be replaced while sessions can still survive the election.
 */
export function transferTicksMaxOf({ election, sync }: Ticks): number {
  return 2 * Math.max(election, sync);
}

/** How long a request to the leader may take, with a transfer ahead of it in each direction. */
export function roundTripTicksMaxOf(ticks: Ticks): number {
  return 2 * transferTicksMaxOf(ticks);
}

export const DEFAULT_TICKS: Ticks = {
  heartbeat: 4,
  election: 20,
  sync: 80,
  settle: 2,
  resendMin: 2,
  resendMax: 16,
};
