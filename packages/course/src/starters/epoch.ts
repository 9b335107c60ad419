// Exercise 6: docs/course/6-a-new-epoch.md

export interface Epochs {
  /** The highest epoch that this server has promised. */
  readonly acceptedEpoch: number;
  /** The epoch of the last leader whose history this server has adopted. */
  readonly currentEpoch: number;
}

export interface Follower extends Epochs {
  /** Raises `acceptedEpoch` at once, and starts a disk write. The epoch must be higher. */
  promise(epoch: number): void;
  /** Joins the leader, at once. The leader adds the reply to its quorum only if it `counts`. */
  send(reply: { counts: boolean }): void;
  /** The same, but only when all that this turn and earlier turns store is on disk. */
  sendWhenDurable(reply: { counts: boolean }): void;
  /** Leaves this leader, and starts over. The reason goes to the server's log output. */
  leave(reason: string): void;
}

/**
 * This server is elected, and a quorum has asked to follow it. Returns its epoch, an integer.
 *
 * @param promised - The epochs that other servers have promised, in any order. It may be empty.
 */
export function chooseEpoch(leader: Epochs, promised: number[]): number {
  // YOUR TURN: this leader asks nobody.
  return leader.acceptedEpoch + 1;
}

/** An elected server has announced its epoch. Either reply once, or leave. */
export function onEpoch(follower: Follower, epoch: number): void {
  // YOUR TURN: this follower agrees to every epoch, and remembers none.
  follower.send({ counts: true });
}
