/**
 * A write that was given up can still be in transit, in a stalled connection or in a follower. An
 * *exclusion* makes the cluster refuse it: an empty write with its client id and number. Whichever
 * of the two arrives second counts as a retry, and every lower number is then out of order.
 *
 * An exclusion is unordered and reports nothing as answered, so the cluster also accepts it for an
 * id that it does not know, on any stream, and any number of times. It has no caller, and is sent
 * only for a write that must follow it, so it never keeps a read from working without a quorum.
 *
 * Without a stream, a handover is lost if the request with its exclusion gets no response.
 */
import type { ErrorResult, RefusedReply, Reply } from '@zkl/wire';
import { backgroundTimeout } from '../../../base/runtime/keep-process-alive.ts';
import { controlOperation, type Exclusion, type Operation } from '../../shared/pipeline-operation.ts';
import type { AbandonedWrites } from './abandoned-writes.ts';
import type { OperationQueue } from '../operation-queue.ts';
import type { WriteIdentity } from './write-identity.ts';

type FailureReply = ErrorResult | RefusedReply;

/**
 * While a session has this many exclusions in flight, the others wait for their turn. After an
 * outage, each of a thousand sessions would otherwise exclude the writes of all the others.
 */
const TURN_EXCLUSIONS_MIN = 8;
/** A turn ends after this long without a reply, so that a stalled stream does not block others. */
const TURN_SILENCE_MS = 200;

/** How a handover waits for the exclusions of other pipelines. */
export interface ExclusionWait {
  /** The writes after this `Operation.position` wait. */
  readonly position: number;
  readonly includesReads?: boolean;
  /** Called if they are sent because the cluster has refused an exclusion for good. */
  readonly onUnconfirmed: () => void;
}

interface Requirement {
  readonly wait: ExclusionWait;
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
  readonly #takesTurns: boolean;
  readonly #flush: () => void;
  /** The unanswered exclusions of other pipelines' writes. */
  readonly #required = new Map<Exclusion, Requirement>();
  /** A wait whose exclusions are chosen when its handover is next, so that few or none are left. */
  #deferred: ExclusionWait | undefined;
  /** Set while this pipeline has the turn. */
  #turnTimer: ReturnType<typeof setTimeout> | undefined;
  /** The exclusions of other pipelines' writes that are in flight. */
  readonly #sent = new Set<Exclusion>();
  #isExiting = false;
  #isOwnSent = false;
  /** Why the cluster may not know the client id yet, if another attempt can change that. */
  #obstacle: RefusedReply | undefined;

  /**
   * @param takesTurns - True for sessions. Other pipelines are few, and must not depend on the
   *   connection of the sessions.
   * @param flush - Called when another pipeline's turn ends, and at an exit.
   */
  constructor(abandoned: AbandonedWrites, identity: WriteIdentity, takesTurns: boolean, flush: () => void) {
    this.#takesTurns = takesTurns;
    this.#abandoned = abandoned;
    this.#identity = identity;
    this.#flush = flush;
  }

  /** Whether another pipeline has given up a write that a handover must follow. */
  get areNeeded(): boolean {
    return this.#abandoned.delayHandovers(this.#identity.clientId);
  }

  /** Makes the next writes follow the abandoned writes of all other pipelines. */
  require(wait: ExclusionWait): void {
    // An earlier wait also holds the writes behind this one.
    this.#deferred ??= wait;
  }

  /** From now on nothing waits for a reply or is reported, because the process is exiting. */
  onExit(): void {
    this.#isExiting = true;
    this.#flush();
    this.#endTurn();
  }

  /** Like `OperationQueue.nextToSend`, with the exclusions that must precede an operation. */
  nextToSend(queue: OperationQueue): Operation | undefined {
    const next = queue.nextToSend();
    if (next === undefined || this.#awaitsTurn(next)) return undefined;
    if (this.#required.size > 0) {
      for (const [exclusion, requirement] of this.#required) {
        if (requirement.isSent) continue;
        // Its own pipeline may have excluded the write in the meantime.
        if (this.#abandoned.exclusionOf(exclusion.clientId) === undefined) this.#required.delete(exclusion);
        else if (precedes(requirement.wait, next)) {
          requirement.isSent = true;
          this.#onSent(exclusion);
          return this.#putFirst(exclusion, queue);
        }
      }
      if (!this.#isExiting && [...this.#required.values()].some(({ wait }) => precedes(wait, next))) return undefined;
    }
    const own = this.#isOwnSent || !next.isWrite ? undefined : this.#identity.exclusion;
    if (own === undefined) return next;
    this.#isOwnSent = true;
    return this.#putFirst(own, queue);
  }

  /** Returns true if the stream must be replaced, so that the exclusion is sent again. */
  onFailure(exclusion: Exclusion, reply: FailureReply, isRetryable: boolean): boolean {
    const requirement = this.#required.get(exclusion);
    this.#onAnswered(exclusion);
    // This is the stored result of the abandoned write, or the id is past that write.
    if (reply.kind === 'error' && !isRetryable && reply.code !== 'CLIENT_FORGOTTEN') {
      this.#onExcluded(exclusion, reply);
    } else if (requirement === undefined) {
      // The write behind it gets its own reply, which gives its caller the exact outcome.
      this.#obstacle = isRetryable ? retryableRefusal(reply) : undefined;
    } else if (isRetryable) {
      // Even a full table of client ids may have space again when the abandoned write arrives.
      return true;
    } else {
      this.#required.delete(exclusion);
      // The id belongs to another caller, so no later handover can exclude its writes either.
      if (reply.code === 'CLIENT_FORGOTTEN') this.#abandoned.forget(exclusion.clientId);
      requirement.wait.onUnconfirmed();
    }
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
    this.#sent.clear();
    this.#endTurn();
    // The latest exclusion of an id covers the earlier ones, which would pile up in an outage. It
    // therefore precedes all writes, also the handovers that waited for an earlier one.
    const latest = new Map([...this.#required].map((entry) => [entry[0].clientId, entry]));
    this.#required.clear();
    for (const [exclusion, { wait }] of latest.values()) {
      this.#required.set(exclusion, { wait: { ...wait, position: 0 }, isSent: false });
    }
  }

  #requireNow(wait: ExclusionWait): void {
    const awaited = new Set([...this.#required.keys()].map(keyOf));
    for (const exclusion of this.#abandoned.forHandover()) {
      if (exclusion.clientId !== this.#identity.clientId && !awaited.has(keyOf(exclusion)))
        this.#required.set(exclusion, { wait, isSent: false });
    }
  }

  /** Whether `next` must wait for the exclusions that another pipeline has in flight. */
  #awaitsTurn(next: Operation): boolean {
    const wait = this.#deferred;
    if (wait === undefined || !precedes(wait, next)) return false;
    const { waitingForTurn } = this.#abandoned;
    if (waitingForTurn === undefined || !this.#takesTurns || this.#turnTimer !== undefined) {
      this.#requireNow(wait);
    } else if (!this.#isExiting) {
      waitingForTurn.add(this.#flush);
      return true;
    }
    this.#deferred = undefined;
    return false;
  }

  #onSent(exclusion: Exclusion): void {
    if (!this.#takesTurns || this.#sent.add(exclusion).size < TURN_EXCLUSIONS_MIN) return;
    if (this.#abandoned.waitingForTurn !== undefined) return;
    this.#abandoned.waitingForTurn = new Set();
    this.#extendTurn();
  }

  #onAnswered(exclusion: Exclusion): void {
    if (!this.#sent.delete(exclusion) || this.#turnTimer === undefined) return;
    if (this.#sent.size === 0) this.#endTurn();
    else this.#extendTurn();
  }

  #extendTurn(): void {
    clearTimeout(this.#turnTimer);
    this.#turnTimer = backgroundTimeout(() => this.#endTurn(), TURN_SILENCE_MS);
  }

  #endTurn(): void {
    if (this.#turnTimer === undefined) return;
    clearTimeout(this.#turnTimer);
    this.#turnTimer = undefined;
    const waiting = this.#abandoned.waitingForTurn ?? [];
    this.#abandoned.waitingForTurn = undefined;
    for (const flush of waiting) flush();
  }

  #putFirst(exclusion: Exclusion, queue: OperationQueue): Operation {
    const operation = controlOperation(exclusion, (reply) => this.#onExcluded(exclusion, reply));
    queue.addFirst(() => queue.add(operation));
    return operation;
  }

  #onExcluded(exclusion: Exclusion, { zxid }: Reply): void {
    this.#abandoned.onExcluded(exclusion.clientId, exclusion.requestId);
    this.#onAnswered(exclusion);
    if (!this.#required.delete(exclusion)) this.#obstacle = retryableRefusal({ zxid, code: 'OUT_OF_ORDER' });
  }
}

function keyOf({ clientId, requestId }: Exclusion): string {
  return `${clientId} ${requestId}`;
}

/** Whether an exclusion with this wait is sent before `next`. */
function precedes(wait: ExclusionWait, next: Operation): boolean {
  return (next.isWrite || wait.includesReads === true) && wait.position < next.position;
}

function retryableRefusal({ zxid, code }: Pick<FailureReply, 'zxid' | 'code'>): RefusedReply {
  return { kind: 'refused', zxid, code, outcome: 'rejected', retryable: true, path: undefined, leaderId: 0 };
}
