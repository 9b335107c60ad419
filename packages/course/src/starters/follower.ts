// Exercise 4: docs/course/4-copy-a-write.md
import { compareZxid, endOf, prevOf, type Block, type Zxid } from '@zkl/consensus';

export interface Follower {
  /** Where the log ends in memory. The disk may be behind. */
  readonly last: Zxid;
  /** Adds a block to the end of the log: moves `last` at once, and starts a disk write. */
  append(block: Block): void;
  /** Commits up to a zxid that the log has. Does nothing if that is already committed. */
  commitTo(zxid: Zxid): void;
  /** Acknowledges the whole log up to a zxid, at once. */
  send(message: { ack: Zxid }): void;
  /** The same, but only when all that this turn and earlier turns store is on disk. */
  sendWhenDurable(message: { ack: Zxid }): void;
  /** Leaves this leader, and starts over. The reason goes to the server's log output. */
  leave(reason: string): void;
}

/** A message with one or more blocks has arrived from the leader. */
export function onBlocks(follower: Follower, blocks: readonly Block[]): void {
  // YOUR TURN: this follower appends whatever arrives, and acknowledges it at once.
  for (const block of blocks) follower.append(block);
  follower.send({ ack: follower.last });
}

/** The leader reports that it has committed up to this zxid. */
export function onCommit(follower: Follower, committed: Zxid): void {
  // YOUR TURN: this follower commits all that it has.
  follower.commitTo(follower.last);
}
