// Exercise 5: docs/course/5-is-anyone-there.md

export interface Clock {
  /** The current time, in whole ticks since this server started. */
  readonly now: number;
  readonly heartbeatTicks: number;
  readonly electionTicks: number;
  /** A number from 0 to just below 1, which is the same when a run is replayed. */
  random(): number;
}

/** Whether the leader pings its followers now. Asked at every tick. */
export function isPingDue(clock: Clock, lastPingAt: number): boolean {
  // YOUR TURN: this leader sends no heartbeats.
  return false;
}

/** A follower has just heard from its leader. Returns the tick at which it will give up. */
export function nextDeadline(clock: Clock): number {
  // YOUR TURN: this follower waits forever.
  return Infinity;
}

/**
 * Whether the leader steps down now. Asked at every tick.
 *
 * @param heardAt - For each connected follower, in any order, the tick of its last message.
 * @param size - The number of all servers, including the leader and dead ones.
 */
export function mustStepDown(clock: Clock, heardAt: number[], size: number): boolean {
  // YOUR TURN: this leader never steps down.
  return false;
}
