import { CLASS_READ, CLASS_WATCH, type ErrorCode } from '@zkl/wire';
import type { Failure } from '../../base/errors/request-failure.ts';
import type { Owner } from '../client-limits/per-owner-accounting.ts';
import type { SessionStreamDependencies } from './stream-dependencies.ts';
import { queuedBytes } from './stream-limits.ts';
import type { StreamOperation } from './stream-operation.ts';
import type { OperationsTicket } from './stream-write.ts';

type Dependencies = Pick<SessionStreamDependencies, 'admission' | 'assert' | 'counts' | 'streamLimits'>;

/**
 * The operations of one stream that have no reply yet, in request order. It also accounts for their
 * memory, against the limits of the stream and of the server.
 */
export class OperationQueue {
  readonly #dependencies: Dependencies;
  /** Slots before `#head` are completed and cleared. */
  #operations: (StreamOperation | undefined)[] = [];
  #head = 0;
  /** Total size of the client messages that still have an operation in the queue. */
  #bytes = 0;
  /** The number of those messages, and the memory of their operations. */
  #messages = 0;
  #queuedBytes = 0;

  constructor(dependencies: Dependencies) {
    this.#dependencies = dependencies;
  }

  /** The oldest operation. */
  get first(): StreamOperation | undefined {
    return this.#operations[this.#head];
  }

  /** Whether the oldest operation other than a watch request is a read that needs no leader. */
  get isLocalReadNext(): boolean {
    const next = this.#operations.find((one) => one && (one.kind !== 'other' || one.operationClass !== CLASS_WATCH));
    return next?.kind === 'other' && next.operationClass === CLASS_READ && next.barrier === 0;
  }

  get hasWrite(): boolean {
    return this.#operations.some((one) => one?.kind === 'write');
  }

  /** The number of client messages that have an operation in the queue. */
  get messages(): number {
    return this.#messages;
  }

  /** The memory of those messages and their operations. */
  get bytes(): number {
    return this.#bytes + this.#queuedBytes;
  }

  get hasSpace(): boolean {
    const { operationsMax, operationBytesMax } = this.#dependencies.streamLimits;
    return this.#operations.length - this.#head < operationsMax && this.#bytes < operationBytesMax;
  }

  /**
   * Starts an admitted client message: `push` its operations, then call `endMessage`. The ticket
   * starts at 1, so that it is not released in between.
   */
  beginMessage(bytes: number, owner: Owner): OperationsTicket {
    return { bytes, owner, arrivedAtMs: performance.now(), left: 1, queuedBytes: 0 };
  }

  push(operation: StreamOperation): void {
    operation.ticket.left += 1;
    this.#operations.push(operation);
  }

  endMessage(ticket: OperationsTicket): void {
    ticket.queuedBytes += queuedBytes(ticket.left - 1);
    this.#messages += 1;
    this.#bytes += ticket.bytes;
    this.#queuedBytes += ticket.queuedBytes;
    ticket.owner.add('requestBytes', ticket.queuedBytes);
    this.#dependencies.counts.operations += ticket.left - 1;
    this.#releaseTicket(ticket);
  }

  /** Removes the oldest operation, whose reply had the error `code` or none. */
  shift(code: ErrorCode | undefined): void {
    const { counted, ticket } = this.#operations[this.#head]!;
    this.#operations[this.#head++] = undefined;
    this.#dependencies.counts.ended?.onEnd(counted, code, ticket.arrivedAtMs);
    ticket.owner.counts.add(code !== undefined, ticket.arrivedAtMs);
    this.#releaseTicket(ticket);
  }

  /** Frees the slots of removed operations. Call it after a series of `shift` calls. */
  compact(): void {
    if (this.#head === this.#operations.length) {
      this.#operations = [];
      this.#head = 0;
    } else if (this.#head > 1_024) {
      this.#operations = this.#operations.slice(this.#head);
      this.#head = 0;
    }
  }

  /**
   * Removes all operations because the stream closes, and returns the failure for its goodbye. The
   * outcome is `unknown` if any of them is a write that may have reached the leader. Otherwise the
   * client can be sure that none of them took effect or ever will.
   */
  abandon(failure: Failure | undefined): Failure | undefined {
    const { admission, counts } = this.#dependencies;
    let isUnknown = false;
    for (const operation of this.#operations.slice(this.#head) as StreamOperation[]) {
      const { ticket } = operation;
      ticket.left -= 1;
      if (ticket.left === 0) admission.leave(ticket.bytes + ticket.queuedBytes, ticket.owner);
      counts.ended?.onEnd(operation.counted, failure?.code ?? 'CANCELLED', ticket.arrivedAtMs);
      if (operation.kind !== 'write') continue;
      operation.audit();
      isUnknown ||= operation.state !== 'waiting' || operation.mayBeApplied;
    }
    this.#operations = [];
    this.#head = 0;
    return failure !== undefined && isUnknown ? { ...failure, outcome: 'unknown' } : failure;
  }

  /**
   * Counts one operation of a client message as complete. The last one frees the message's bytes.
   */
  #releaseTicket(ticket: OperationsTicket): void {
    ticket.left -= 1;
    if (ticket.left > 0) return;
    this.#bytes -= ticket.bytes;
    this.#messages -= 1;
    this.#queuedBytes -= ticket.queuedBytes;
    this.#dependencies.assert(this.#messages > 0 || this.bytes === 0, 'a stream without operations holds no memory');
    this.#dependencies.admission.leave(ticket.bytes + ticket.queuedBytes, ticket.owner);
  }
}
