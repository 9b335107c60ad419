import type { ResolvedOptions } from '../shared/resolve-options.ts';
import { isTooLate } from '../cluster/too-late-to-retry.ts';
import { OperationList, type Operation } from '../shared/pipeline-operation.ts';
import { ResendPacer } from './resend-pacer.ts';

/** The maximum total size of the writes queued in the client, in bytes. */
const WRITE_BYTES_QUEUED_MAX = 268_435_456;

/** The limits on queued operations and on operations in flight. */
export type QueueLimits = Pick<
  ResolvedOptions,
  'writesInFlightMax' | 'writesQueuedMax' | 'readsInFlightMax' | 'readsQueuedMax' | 'bounds'
>;

/**
 * What an operation other than a write counts against the limits on reads. An `awaitTurn` belongs
 * to the write before it: held back, it would come too late, and delay the writes behind it. An
 * exclusion belongs to the write behind it.
 */
function readsOf({ body, isExclusion }: Operation): number {
  return isExclusion || (body.kind === 'control' && body.operation.kind === 'awaitTurn') ? 0 : 1;
}

/**
 * The operations of a pipeline in call order: first those in flight on the current stream, then
 * those waiting to be sent. Enforces the limits on both.
 */
export class OperationQueue {
  /**
   * Not yet sent on the current stream. Operations that were sent on an earlier stream come first,
   * in the order of their numbers.
   */
  readonly waiting = new OperationList();
  /** Sent on the current stream. Replies arrive in this order. */
  readonly inFlight = new OperationList();
  readonly pacer = new ResendPacer();
  readonly #limits: QueueLimits;
  #writesInFlight = 0;
  #readsInFlight = 0;
  #bytesInFlight = 0;
  #writesWaiting = 0;
  #readsWaiting = 0;
  #bytesWaiting = 0;

  constructor(limits: QueueLimits) {
    this.#limits = limits;
  }

  /** Whether the queue has space for this operation. */
  mayAdd(operation: Operation): boolean {
    const { writesInFlightMax, writesQueuedMax, readsInFlightMax, readsQueuedMax } = this.#limits;
    if (!operation.isWrite) return this.#readsWaiting + 1 - (readsInFlightMax - this.#readsInFlight) <= readsQueuedMax;
    const waiting = this.#writesWaiting + 1 - (writesInFlightMax - this.#writesInFlight);
    return waiting <= writesQueuedMax && this.#bytesWaiting + operation.bytes <= WRITE_BYTES_QUEUED_MAX;
  }

  add(operation: Operation): void {
    this.waiting.append(operation);
    this.#countWaiting(operation, 1);
  }

  /** Removes a waiting operation. */
  remove(operation: Operation): void {
    this.waiting.remove(operation);
    this.#countWaiting(operation, -1);
  }

  /** Removes and returns all operations, in order. */
  takeAll(): Operation[] {
    const all = [...this.inFlight, ...this.waiting];
    for (const list of [this.inFlight, this.waiting]) for (const operation of list) list.remove(operation);
    return all;
  }

  /** Runs `addAll`, and puts the operations that it adds ahead of those already waiting. */
  addFirst(addAll: () => void): void {
    const { waiting } = this;
    const later = new OperationList();
    later.prependAll(waiting);
    addAll();
    later.prependAll(waiting);
    waiting.prependAll(later);
  }

  /** The next operation to send, unless the limit on operations in flight is reached. */
  nextToSend(): Operation | undefined {
    const { first } = this.waiting;
    return first !== undefined && this.#hasRoomFor(first) ? first : undefined;
  }

  /** Moves the first waiting operation to the in-flight list. */
  onSent(operation: Operation): void {
    this.remove(operation);
    this.inFlight.append(operation);
    operation.inFlight = true;
    if (operation.isWrite) {
      this.pacer.onSent(operation);
      this.#writesInFlight += 1;
      this.#bytesInFlight += operation.bytes;
    } else this.#readsInFlight += readsOf(operation);
  }

  /** Removes an operation in flight that has received its reply. */
  onAnswered(operation: Operation): void {
    this.inFlight.remove(operation);
    operation.inFlight = false;
    if (operation.isWrite) {
      this.#writesInFlight -= 1;
      this.#bytesInFlight -= operation.bytes;
    } else this.#readsInFlight -= readsOf(operation);
  }

  /** After the stream is lost: moves the operations in flight back to the front of the queue. */
  onDown(): void {
    for (const operation of this.inFlight) {
      // Drop control operations, and reads whose caller has given up.
      operation.inFlight = false;
      const isOver = operation.body.kind === 'control' || (operation.isCallDone && !operation.isWrite);
      if (isOver) this.inFlight.remove(operation);
      else this.#countWaiting(operation, 1);
    }
    for (const operation of this.waiting) if (operation.body.kind === 'control') this.remove(operation);
    this.waiting.prependAll(this.inFlight);
    this.#writesInFlight = 0;
    this.#readsInFlight = 0;
    this.#bytesInFlight = 0;
  }

  /** The server has guaranteed that no attempt on the current stream was or will be applied. */
  onNothingApplied(): void {
    for (const operation of this.inFlight) operation.mayBeApplied = operation.mayBeAppliedBefore;
  }

  /** The writes whose every attempt was refused, and that have no time left for another. */
  tooLate(nowMs: number): Operation[] {
    const late: Operation[] = [];
    for (const operation of this.waiting) {
      if (!operation.isWrite) continue;
      // Writes that were already sent come first.
      if (operation.requestId === 0) break;
      const { mayBeApplied, isCallDone, deadlineAtMs, timeoutMs } = operation;
      if (!mayBeApplied && !isCallDone && isTooLate(deadlineAtMs - nowMs, timeoutMs)) late.push(operation);
    }
    return late;
  }

  /** Removes and returns the writes that may have reached the cluster on an earlier stream. */
  takeUnknownOutcomes(): Operation[] {
    const doubtful: Operation[] = [];
    for (const list of [this.inFlight, this.waiting]) {
      for (const operation of list) {
        const isDoubtful = operation.inFlight ? operation.mayBeAppliedBefore : operation.mayBeApplied;
        if (!operation.isWrite || !isDoubtful) continue;
        if (operation.inFlight) this.onAnswered(operation);
        else this.remove(operation);
        doubtful.push(operation);
      }
    }
    return doubtful;
  }

  /**
   * Clears the write numbers so that new ones are assigned. Call it only if none of the numbered
   * writes was or will be applied.
   */
  forgetNumbers(): void {
    for (const operation of this.waiting) {
      operation.requestId = 0;
      operation.mayBeApplied = operation.mayBeAppliedBefore = false;
      if (operation.isCallDone) this.remove(operation);
    }
  }

  /**
   * Drops abandoned writes if no other numbered write is pending, because only those would need
   * them to be resent. Returns those that it dropped, whose numbers the pipeline must give up. It
   * does nothing while a write is in flight: that write's reply would be credited to a new
   * numbering, and a retry would apply it twice (found by the world simulation, seed 3024).
   */
  removeGivenUp(): Operation[] {
    if (this.#writesInFlight > 0) return [];
    const given: Operation[] = [];
    for (const operation of this.waiting) {
      // Reads are mixed in with the writes, and have no numbers.
      if (!operation.isWrite) continue;
      if (operation.requestId === 0) break;
      if (!operation.isCallDone) return [];
      given.push(operation);
    }
    for (const operation of given) this.remove(operation);
    return given;
  }

  /** The oldest operation that has no reply yet. An exclusion stands for the write behind it. */
  get oldest(): Operation | undefined {
    for (const operation of this.inFlight) if (!operation.isExclusion) return operation;
    return this.waiting.first;
  }

  /** Whether any waiting write has a number, that is, was sent before and is unanswered. */
  get hasNumbers(): boolean {
    for (const { requestId } of this.waiting) if (requestId !== 0) return true;
    return false;
  }

  /**
   * Removes and returns the waiting operations that depend on data the caller has seen: writes, and
   * reads with `atLeast`.
   */
  takeBuilding(): Operation[] {
    const building: Operation[] = [];
    for (const operation of this.waiting) {
      const { body } = operation;
      if (body.kind === 'control' || (body.kind === 'read' && body.atLeast === undefined)) continue;
      this.remove(operation);
      building.push(operation);
    }
    return building;
  }

  #countWaiting(operation: Operation, by: 1 | -1): void {
    if (operation.isWrite) this.#writesWaiting += by;
    else this.#readsWaiting += by * readsOf(operation);
    this.#bytesWaiting += by * operation.bytes;
  }

  #hasRoomFor(operation: Operation): boolean {
    const { writesInFlightMax, readsInFlightMax, bounds } = this.#limits;
    if (!operation.isWrite) return this.#readsInFlight + readsOf(operation) <= readsInFlightMax;
    if (this.#writesInFlight === 0) return true;
    if (!this.pacer.admits(operation, this.#writesInFlight)) return false;
    return (
      this.#writesInFlight < writesInFlightMax && this.#bytesInFlight + operation.bytes <= bounds.streamBytesInFlightMax
    );
  }
}
