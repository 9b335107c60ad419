import type { ClientCommand, Query, Reply, StreamOperation, Zxid } from '@zkl/wire';

/** The server that responded. */
export interface Origin {
  readonly serverId: number;
  /** The leader that the server knows of; 0 when none. */
  readonly leaderId: number;
}

/** Makes the cluster refuse the writes of a client id up to a number: see `exclusions.ts`. */
export interface Exclusion {
  readonly kind: 'exclusion';
  readonly clientId: string;
  readonly requestId: number;
}

/** What a control operation sends. */
export type Control = StreamOperation | Exclusion;

/** The request that an operation sends on the stream. */
export type OperationBody =
  | { readonly kind: 'write'; readonly command: ClientCommand }
  | { readonly kind: 'read'; readonly query: Query; readonly linearizable: boolean; readonly atLeast: Zxid | undefined }
  /** Controls the stream itself. It is dropped with the stream, and never resent on another. */
  | { readonly kind: 'control'; readonly operation: Control };

/**
 * Converts a reply into the caller's result.
 *
 * @throws MalformedReply if it does not match the request.
 */
export type ToResult = (reply: Reply, origin: Origin) => unknown;

/** Receives the progress of an operation, for telemetry. */
export interface ObservedOperation {
  /** An attempt received a reply. */
  onReply(reply: Reply, origin: Origin): void;
  /** The call has settled. @param error - Undefined on success. */
  onEnd(attempts: number, error: unknown): void;
}

/**
 * One operation of a pipeline, from its call to its result. It is a node of two intrusive linked
 * lists, one in call order and one in deadline order, so it can be removed in constant time.
 */
export class Operation {
  readonly body: OperationBody;
  readonly path: string | undefined;
  /** The size of the operation's data, in bytes. */
  readonly bytes: number;
  readonly toResult: ToResult;
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
  timeoutMs = 0;
  deadlineAtMs = 0;
  /** Unsubscribes from the call's signal, if it has one. */
  leaveSignal: (() => void) | undefined;
  observed: ObservedOperation | undefined;
  /** The operation's position among all calls of its pipeline, from 1. */
  position = 0;
  /** It is a write of the application: see `handover.ts`. */
  delaysHandovers = false;
  /** The write number, assigned at the first send and kept for retries. 0 if never sent. */
  requestId = 0;
  /** The number of times that the operation was sent. */
  attempts = 0;
  /** How often this write had to be resent because an earlier write was refused. */
  holds = 0;
  /** Whether it was refused too, the last time that this happened. */
  wasRefused = false;
  /** Some attempt may have been applied, or may still be. */
  mayBeApplied = false;
  /** Like `mayBeApplied`, but only for the attempts before the current one. */
  mayBeAppliedBefore = false;
  /**
   * The caller's promise has settled. A write that was sent stays in the queue regardless, to keep
   * the writes behind it in order.
   */
  isCallDone = false;
  /** The operation was sent on the current stream, and awaits its reply there. */
  inFlight = false;
  /** `previous` and `next` link the call order; `earlier` and `later` link the deadline order. */
  previous: Operation | undefined;
  next: Operation | undefined;
  earlier: Operation | undefined;
  later: Operation | undefined;

  constructor(
    body: OperationBody,
    path: string | undefined,
    bytes: number,
    toResult: ToResult,
    resolve: (value: never) => void,
    reject: (error: unknown) => void,
  ) {
    this.body = body;
    this.path = path;
    this.bytes = bytes;
    this.toResult = toResult;
    this.resolve = resolve;
    this.reject = reject;
  }

  get isWrite(): boolean {
    return this.body.kind === 'write';
  }

  get isExclusion(): boolean {
    return this.body.kind === 'control' && this.body.operation.kind === 'exclusion';
  }
}

/** Creates a control operation, which has no caller. */
export function controlOperation(operation: Control, onReply: (reply: Reply) => void = nothing): Operation {
  return new Operation({ kind: 'control', operation }, undefined, 0, onReply, nothing, nothing);
}

/** A placeholder for building an error that concerns no particular operation. */
export function noOperation(): Operation {
  return controlOperation({ kind: 'sync' });
}

function nothing(): void {
  // A control operation has no promise to settle.
}

/** A FIFO list of operations, from which any element can be removed. */
export class OperationList {
  first: Operation | undefined;
  last: Operation | undefined;

  append(operation: Operation): void {
    operation.previous = this.last;
    operation.next = undefined;
    if (this.last === undefined) this.first = operation;
    else this.last.next = operation;
    this.last = operation;
  }

  remove(operation: Operation): void {
    const { previous, next } = operation;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.last = previous;
    else next.previous = previous;
    operation.previous = undefined;
    operation.next = undefined;
  }

  /** Moves all operations of another list to the front of this one. */
  prependAll(list: OperationList): void {
    if (list.last === undefined) return;
    list.last.next = this.first;
    if (this.first === undefined) this.last = list.last;
    else this.first.previous = list.last;
    this.first = list.first;
    list.first = undefined;
    list.last = undefined;
  }

  *[Symbol.iterator](): Generator<Operation, void, undefined> {
    for (let at = this.first; at !== undefined;) {
      const { next } = at;
      yield at;
      at = next;
    }
  }
}
