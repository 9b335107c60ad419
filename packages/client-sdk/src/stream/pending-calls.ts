import type { Reply } from '@zkl/wire';
import { GarbledReply } from '../cluster/question.js';
import { onAbort } from '../signals/on-abort.js';
import { Deadlines } from './deadlines.js';
import { historyOf } from './operation-errors.js';
import type { Operation, Origin } from './operation.js';
import { garbledError } from '../errors/call-failure.js';

/** Whom the callers of a pipeline tell what happens to them. */
export interface PendingCallsEvents {
  /** The operation's deadline has passed. */
  onDue(operation: Operation): void;
  /** The operation's signal was aborted. */
  onAborted(operation: Operation, signal: AbortSignal): void;
  /** The first one waits, or none any more. */
  onNeed(): void;
}

/**
 * Those who wait for the operations of a pipeline, each until the first of these: the operation's
 * end, its deadline, its signal. An operation whose caller has been told is `settled`.
 */
export class PendingCalls {
  readonly #events: PendingCallsEvents;
  readonly #deadlines: Deadlines;
  /** How an operation that has a signal lets go of it. */
  readonly #leaveSignal = new Map<Operation, () => void>();
  /** How many wait. */
  count = 0;

  constructor(events: PendingCallsEvents) {
    this.#events = events;
    this.#deadlines = new Deadlines((operation) => events.onDue(operation));
  }

  add(operation: Operation, signal: AbortSignal | undefined): void {
    if (signal !== undefined) {
      operation.signal = signal;
      this.#leaveSignal.set(
        operation,
        onAbort(signal, () => this.#events.onAborted(operation, signal)),
      );
    }
    this.#deadlines.add(operation, performance.now());
    this.count += 1;
    if (this.count === 1) this.#events.onNeed();
  }

  /** Tells the end of an operation that never came to wait. */
  refuse(operation: Operation, error: unknown): void {
    operation.settled = true;
    operation.observed?.onEnd(operation.attempts, error);
    operation.reject(error);
  }

  /** Tells what came of an operation, if its caller waits still. */
  deliver(operation: Operation, reply: Reply, origin: Origin): void {
    if (operation.settled) return;
    if (operation.body.kind === 'control') {
      operation.toResult(reply, origin);
      return;
    }
    let result: unknown;
    try {
      result = operation.toResult(reply, origin);
    } catch (error) {
      if (!(error instanceof GarbledReply)) return this.reject(operation, error);
      const failure = { kind: 'garbled', reason: error.message, cause: undefined } as const;
      return this.reject(operation, garbledError(historyOf(operation), failure, String(origin.serverId)));
    }
    this.#settle(operation);
    operation.resolve(result as never);
  }

  /** Tells the end of an operation without an answer. */
  reject(operation: Operation, error: unknown): void {
    this.#settle(operation, error);
    operation.reject(error);
  }

  close(): void {
    this.#deadlines.close();
  }

  #settle(operation: Operation, error?: unknown): void {
    operation.settled = true;
    operation.observed?.onEnd(operation.attempts, error);
    this.#deadlines.remove(operation);
    if (operation.signal !== undefined) {
      this.#leaveSignal.get(operation)?.();
      this.#leaveSignal.delete(operation);
    }
    if (operation.body.kind === 'control') return;
    this.count -= 1;
    if (this.count === 0) this.#events.onNeed();
  }
}
