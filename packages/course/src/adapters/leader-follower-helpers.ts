/** What several adapters need of a leader or a follower. */
import type { Message, ServerId } from '@zkl/consensus';
import type { CoreContext } from '../../../consensus/src/core/core-context.ts';

/** Whether a quorum is what the course teaches: a majority of one set that includes this server. */
export function hasPlainQuorum({ id, quorums }: CoreContext): boolean {
  return !quorums.isJoint && quorums.isVoter(id);
}

/** Leaves out observers, which the course does not teach. */
export function votersAmong<T>({ quorums }: CoreContext, peers: ReadonlyMap<ServerId, T>): Map<ServerId, T> {
  return new Map([...peers].filter(([id]) => quorums.isVoter(id)));
}

interface Sender<T> {
  send(content: T): void;
  sendWhenDurable(content: T): void;
}

export function senderTo<T>({ outbox }: CoreContext, to: ServerId, messageOf: (content: T) => Message): Sender<T> {
  return {
    send: (content) => outbox.send(to, messageOf(content)),
    sendWhenDurable: (content) => outbox.release(to, messageOf(content)),
  };
}
