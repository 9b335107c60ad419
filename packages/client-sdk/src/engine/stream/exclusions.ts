/**
 * A write that was given up can still be in transit, in a stalled connection or in a follower. An
 * *exclusion* makes the cluster refuse it: an empty write with its client id and number. Whichever
 * of the two arrives second counts as a retry, and every lower number is then out of order.
 *
 * An exclusion is unordered and reports nothing as answered, so the cluster also accepts it for an
 * id that it does not know, on any stream, and any number of times. It has no caller, and is sent
 * only for a write that must follow it, so it never keeps a read from working without a quorum.
 */
import type { ErrorResult, RefusedReply, Reply } from '@zkl/wire';
import { controlOperation, type Exclusion, type Operation } from '../shared/operation.js';
import type { AbandonedWrites } from './abandoned-writes.js';
import type { OperationQueue } from './operation-queue.js';
import type { WriteIdentity } from './write-identity.js';

type FailureReply = ErrorResult | RefusedReply;

/** These concern only the excluded client id, so they must not delay the writes of another. */
const CODES_OF_ID: ReadonlySet<string> = new Set(['TOO_MANY_CLIENTS', 'TOO_MANY_REQUESTS']);

interface Requirement {
  /** The calls after this `Operation.position` must follow it. */
  readonly position: number;
  /** It was sent on the current stream. */
  isSent: boolean;
}

/**
 * Sends the exclusions of one pipeline.
 *
 * - That of its own writes is sent together with its next write. Waiting for the reply would add a
 *   round trip, after which a client with a short timeout would give up every write.
 * - Those of other pipelines must be answered before a handover is sent, because a server keeps
 *   the order only among the writes of one client id.
 */
export class Exclusions {
  readonly #abandoned: AbandonedWrites;
  readonly #identity: WriteIdentity;
  /** The unanswered exclusions of other pipelines' writes. */
  readonly #required = new Map<Exclusion, Requirement>();
  #holds: 'writes' | 'calls' | 'nothing' = 'writes';
  #isOwnSent = false;
  /** Why the cluster may not know the client id yet, if another attempt can change that. */
  #obstacle: RefusedReply | undefined;

  constructor(abandoned: AbandonedWrites, identity: WriteIdentity) {
    this.#abandoned = abandoned;
    this.#identity = identity;
  }

  /** Makes the writes after `position` follow the abandoned writes of all other pipelines. */
  require(position: number, holds: 'writes' | 'calls'): void {
    if (this.#holds === 'writes') this.#holds = holds;
    for (const exclusion of this.#abandoned.exclusions()) {
      if (exclusion.clientId === this.#identity.clientId) continue;
      const isSame = ({ clientId, requestId }: Exclusion): boolean =>
        clientId === exclusion.clientId && requestId === exclusion.requestId;
      if (![...this.#required.keys()].some(isSame)) this.#required.set(exclusion, { position, isSent: false });
    }
  }

  /** From now on nothing waits for a reply, because the process is exiting. */
  onExit(): void {
    this.#holds = 'nothing';
  }

  /** Like `OperationQueue.nextToSend`, with the exclusions that must precede an operation. */
  nextToSend(queue: OperationQueue): Operation | undefined {
    const next = queue.nextToSend();
    if (next === undefined || !(next.isWrite || this.#holds === 'calls')) return next;
    if (this.#required.size > 0) {
      const before = [...this.#required].filter(([, { position }]) => position < next.position);
      for (const [exclusion, requirement] of before) {
        if (requirement.isSent) continue;
        requirement.isSent = true;
        return this.#putFirst(exclusion, queue);
      }
      if (before.length > 0 && this.#holds !== 'nothing') return undefined;
    }
    const own = this.#isOwnSent ? undefined : this.#identity.exclusion;
    if (own === undefined) return next;
    this.#isOwnSent = true;
    return this.#putFirst(own, queue);
  }

  /** Returns true if the stream must be replaced, so that the exclusion is sent again. */
  onRefused(exclusion: Exclusion, reply: FailureReply, isRetryable: boolean): boolean {
    if (!this.#required.has(exclusion)) {
      // The write behind it gets its own reply, which gives its caller the exact outcome.
      this.#obstacle = isRetryable ? retryableRefusal(reply) : undefined;
      return false;
    }
    if (isRetryable && !CODES_OF_ID.has(reply.code)) return true;
    this.#required.delete(exclusion);
    return false;
  }

  /**
   * Replaces a write's CLIENT_FORGOTTEN if its exclusion was refused for now, or has reached the
   * log after it. A new client id would let the abandoned write take effect later.
   */
  explain(reply: FailureReply): FailureReply {
    return (reply.code === 'CLIENT_FORGOTTEN' ? this.#obstacle : undefined) ?? reply;
  }

  onWriteAnswered(isInLog: boolean): void {
    this.#isOwnSent = false;
    if (isInLog) this.#obstacle = undefined;
  }

  onDown(): void {
    this.#isOwnSent = false;
    this.#obstacle = undefined;
    // The latest exclusion of an id covers the earlier ones, which would pile up in an outage.
    const latest = new Map([...this.#required.keys()].map((exclusion) => [exclusion.clientId, exclusion]));
    this.#required.clear();
    for (const exclusion of latest.values()) this.#required.set(exclusion, { position: 0, isSent: false });
  }

  #putFirst(exclusion: Exclusion, queue: OperationQueue): Operation {
    const operation = controlOperation(exclusion, (reply) => this.#onExcluded(exclusion, reply));
    queue.addFirst(() => queue.add(operation));
    return operation;
  }

  #onExcluded(exclusion: Exclusion, { zxid }: Reply): void {
    this.#abandoned.onExcluded(exclusion.clientId, exclusion.requestId);
    if (this.#required.delete(exclusion)) return;
    this.#obstacle = retryableRefusal({ zxid, code: 'OUT_OF_ORDER' });
  }
}

function retryableRefusal({ zxid, code }: Pick<FailureReply, 'zxid' | 'code'>): RefusedReply {
  return { kind: 'refused', zxid, code, outcome: 'rejected', retryable: true, path: undefined, leaderId: 0 };
}
