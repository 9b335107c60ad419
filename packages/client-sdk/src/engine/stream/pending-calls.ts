import type { Reply } from '@zkl/wire';
import { MalformedReply } from '../cluster/unary-request.ts';
import { onAbort } from '../../base/signals/on-abort.ts';
import { Deadlines } from './deadlines.ts';
import { attemptsOf } from './operation-errors.ts';
import type { Operation, Origin } from '../shared/pipeline-operation.ts';
import { malformedReplyError } from '../../transport/errors/call-failure.ts';
import { recaptureStack } from '../../base/api/zkl-error.ts';

/** The events that {@link PendingCalls} reports to its pipeline. */
export interface PendingCallsEvents {
  /** The operation's deadline has passed. */
  onDue(operation: Operation): void;
  /** The operation's signal was aborted. */
  onAborted(operation: Operation, signal: AbortSignal): void;
}

/**
 * The calls that await an operation of a pipeline. Each waits until the reply, its deadline or its
 * abort signal, whichever comes first. That sets `isCallDone`.
 */
export class PendingCalls {
  readonly #events: PendingCallsEvents;
  readonly #deadlines: Deadlines;
  /** The number of pending calls. */
  count = 0;
  /** The number of errors that are waiting for their stack trace. */
  #rejecting = 0;
  #isClosed = false;

  constructor(events: PendingCallsEvents, isBackground = false) {
    this.#events = events;
    this.#deadlines = new Deadlines((operation) => events.onDue(operation), isBackground);
  }

  add(operation: Operation, signal: AbortSignal | undefined): void {
    if (signal !== undefined) operation.leaveSignal = onAbort(signal, () => this.#events.onAborted(operation, signal));
    this.#deadlines.add(operation, performance.now());
    this.count += 1;
  }

  /** Rejects an operation that was never added. */
  refuse(operation: Operation, error: unknown): void {
    operation.isCallDone = true;
    operation.observed?.onEnd(operation.attempts, error);
    this.#reject(operation, error);
  }

  /** Resolves an operation with its reply, unless it has already settled. */
  deliver(operation: Operation, reply: Reply, origin: Origin): void {
    if (operation.isCallDone) return;
    if (operation.body.kind === 'control') {
      operation.toResult(reply, origin);
      return;
    }
    let result: unknown;
    try {
      result = operation.toResult(reply, origin);
    } catch (error) {
      if (!(error instanceof MalformedReply)) return this.reject(operation, error);
      const failure = { kind: 'garbled', reason: error.message, cause: undefined } as const;
      return this.reject(operation, malformedReplyError(attemptsOf(operation), failure, String(origin.serverId)));
    }
    this.#settle(operation);
    // Calls settle in order, so a result must not overtake a delayed error.
    operation.resolve((this.#rejecting === 0 ? result : whenAdopted(() => result)) as never);
  }

  /** Rejects a pending operation. */
  reject(operation: Operation, error: unknown): void {
    this.#settle(operation, error);
    this.#reject(operation, error);
  }

  close(): void {
    this.#isClosed = true;
    this.#deadlines.close();
  }

  /**
   * Rejects with the stack of the code that awaits the call. The error was created in a socket
   * handler or a timer. V8 finds awaiting functions only from inside a promise reaction, so the
   * stack is captured again in a reaction that the call's promise depends on.
   */
  #reject(operation: Operation, error: unknown): void {
    // The error that ended a pipeline is shared by its calls, and by the session's signal.
    if (this.#isClosed) return operation.reject(error);
    this.#rejecting += 1;
    const rethrow = (): never => {
      this.#rejecting -= 1;
      recaptureStack(error, rethrow);
      throw error;
    };
    operation.resolve(whenAdopted(rethrow) as never);
  }

  #settle(operation: Operation, error?: unknown): void {
    operation.isCallDone = true;
    operation.observed?.onEnd(operation.attempts, error);
    this.#deadlines.remove(operation);
    operation.leaveSignal?.();
    if (operation.body.kind === 'control') return;
    this.count -= 1;
  }
}

/**
 * Resolve a promise with this, and `step` settles it from a reaction that it already depends on.
 * All steps take this one path, so they keep their order.
 */
function whenAdopted<T>(step: () => T): PromiseLike<T> {
  return { then: (resolve, reject) => Promise.resolve().then(step).then(resolve, reject) };
}
